import BinaryCoding

// How levels choose among the candidates for a timeout.

extension AdaptiveModel {
    package typealias Threshold = TimeoutRule

    /// Users choose a profile apart from the detector, so it has no name here.
    package struct Parameters: DetectorParameters {
        /// The profile that every group starts with; nil for none.
        package var profile: LatenessProfile?
        package init() {}
        package init(profile: LatenessProfile?) { self.profile = profile }

        package typealias Model = AdaptiveModel
        package static let detectorName = "adaptive"
        package static let named: [NamedParameter<Self>] = []
    }

    /// State that one node keeps per level.
    package struct LevelState: Sendable {
        /// Timeout in nanoseconds after the last arrival; nil while no interval is known.
        var timeout: Int64?
        var choice = TimeoutChoice()
        /// Lateness at which φ last reached the threshold, in scales after the centre. The next search starts there.
        var lateness: Float = 4
        var controller: BudgetController
        var basis = TimeoutBasis.rule

        fileprivate init(_ rule: TimeoutRule) { controller = BudgetController(initially: rule.initially != nil) }
    }

    /// Statistics that the nodes of one group share.
    package struct GroupState: SharedStatistics {
        var tables: GroupHistograms
        /// One record per level.
        var mistakes = InlineArray<8, MistakeRecord>(repeating: MistakeRecord())
        package init(profile: LatenessProfile? = nil) { tables = GroupHistograms(profile) }

        /// What the group has learned so far, including its initial profile; nil if it has learned nothing.
        package var profile: LatenessProfile? { LatenessProfile(tables) }
        package var nodeCount: Int32 {
            get { tables.nodeCount }
            set { tables.nodeCount = newValue }
        }
    }

    /// Whether the levels should choose again. With n gaps observed: after 4 + n/16 heartbeats, and after 128 from the
    /// 1,024th on. The choices of young nodes must not lag behind what they learn, and those of grown nodes cost time.
    /// Choosing only every 250 heartbeats saves little, and exceeds budgets on links that change.
    var isChoiceDue: Bool {
        flags.needsChoice || observed < 4
            || UInt32(heartbeatsSinceChoice) >= (observed < 1024 ? 4 + observed / 16 : 128)
    }
    /// The same while heartbeats wait. A choice takes as long as a hundred heartbeats, so that a million nodes that begin at once
    /// would keep a detector busy for minutes.
    var isChoiceOverdue: Bool { heartbeatsSinceChoice >= 128 }

    /// Whether the node or its group has any data to choose from.
    @inline(__always) func hasCandidates(_ group: borrowing GroupState) -> Bool {
        TimeoutCandidates.isKnown(tables, group.tables)
    }
    @inline(__always) func candidates(_ group: borrowing GroupState) -> TimeoutCandidates {
        TimeoutCandidates(
            tables, group.tables, nextCentre: Float(drift.expectedGap) / unit, scale: scale / unit,
            lendable: group.tables.lendable(toNodeWith: observed))
    }
    /// How many of the gaps that count were about two intervals or longer.
    var longGaps: (count: Int, among: Int) {
        (Int(tables.count(from: Family.last.bucket(of: 0.9, inState: 0))), Int(tables.total))
    }

    /// Number of heartbeats that a budget can rely on: the node's own, and those that its group lends.
    func evidence(_ group: borrowing GroupState) -> Float {
        Float(observed) + group.tables.evidence(forNodeWith: observed)
    }
    var hasGap: Bool { observed > 0 }
    /// Whether a gap exceeds the maximum timeout of both `last` and the choice's family, so that no edge avoids the
    /// mistake.
    @inline(__always) func isOutage(_ gap: Int64, for choice: TimeoutChoice) -> Bool {
        guard inIntervals(gap) > Family.maxTimeout else { return false }
        return gap > timeout(TimeoutChoice(choice.family, edge: UInt8(choice.family.edgeCount - 1)))
    }
    @inline(__always) func inIntervals(_ timeout: Int64) -> Float { Float(timeout) / unit }

    @inline(__always) func centre(of family: Family) -> Double {
        family == .schedule ? drift.expectedGap : Double(unit)
    }

    @inline(__always) package var latenessOfLast: Int64 { Int64(saturating: Double(max(0, drift.lateness))) }

    package static func refusal(of policy: Policy) -> String? { nil }

    package static func threshold(for policy: Policy) -> TimeoutRule { TimeoutRule(policy) }
    package static func thresholds(for policies: [Policy]) -> [TimeoutRule] { TimeoutRule.rules(of: policies) }

    package static func levelState(of threshold: TimeoutRule) -> LevelState { LevelState(threshold) }
    package static func makeGroupState(_ parameters: Parameters = .init()) -> GroupState {
        GroupState(profile: parameters.profile)
    }

    package mutating func updateLevels(
        _ thresholds: Span<Threshold>, _ levelStates: inout MutableSpan<LevelState>, after arrival: Arrival?,
        timestampUncertainty: Int64, hasBacklog: Bool, in group: inout GroupState
    ) {
        if arrival == nil { join(group.tables) }
        guard isExpecting else { return setTimeoutsWithoutInterval(thresholds, &levelStates) }
        guard !thresholds.isEmpty else { return }
        if takeNewStart() { Self.reset(&levelStates, under: thresholds) }
        if let arrival, Float(arrival.gap) >= 2 * unit { noteStall(arrival.gap, under: thresholds) }
        // A gap that was not learned is no evidence about the predictions.
        if let arrival, !flags.isWithheld { account(arrival, thresholds, &levelStates, in: &group) }
        // Without an observation there is nothing new to base a choice on. After an overload this applies to every
        // heartbeat, and a detector that chose each time would never catch up.
        let lacksChoice = arrival == nil && Self.lacksChoice(thresholds, levelStates)
        if hasBacklog ? isChoiceOverdue : arrival == nil ? lacksChoice : isChoiceDue {
            choose(thresholds, &levelStates, group)
            choiceIsMade()
        } else if lacksChoice {
            postponeChoice()
        }
        setTimeouts(thresholds, &levelStates, timestampUncertainty: timestampUncertainty)
    }

    @inline(never) private static func reset(
        _ levelStates: inout MutableSpan<LevelState>, under thresholds: Span<Threshold>
    ) {
        for level in thresholds.indices { levelStates[level] = LevelState(thresholds[level]) }
    }

    /// Whether a level that needs a choice has none.
    private static func lacksChoice(
        _ thresholds: Span<Threshold>, _ levelStates: borrowing MutableSpan<LevelState>
    ) -> Bool {
        for level in thresholds.indices where thresholds[level].needsChoice {
            if levelStates[level].timeout == nil || levelStates[level].choice.isInitial { return true }
        }
        return false
    }

    // Mutating or inlined: otherwise each call would copy the model, and some the group state.

    @inline(__always) private mutating func account(
        _ arrival: Arrival, _ thresholds: Span<Threshold>, _ levelStates: inout MutableSpan<LevelState>,
        in group: inout GroupState
    ) {
        for level in thresholds.indices {
            guard thresholds[level].isBudget || levelStates[level].controller.isYoung else { continue }
            // Predictions apply to the choice's own timeout and exclude outages that no choice avoids.
            // These are two conditions because one condition with `&&` would be a closure, which copies the model.
            switch levelStates[level].basis {
            case .rule, .maximum: break
            case .minimum, .previous, .habit, .recentGaps, .start, .shortfall: continue
            }
            if isOutage(arrival.gap, for: levelStates[level].choice) { continue }
            levelStates[level].controller.account(
                wasMistake: arrival.gap > levelStates[level].timeout ?? .max, in: &group.mistakes[min(7, level)])
        }
    }

    @inline(never) private mutating func choose(
        _ thresholds: Span<Threshold>, _ levelStates: inout MutableSpan<LevelState>, _ group: borrowing GroupState
    ) {
        guard thresholds.contains(where: { $0.needsChoice }), hasCandidates(group) else { return }
        let candidates = candidates(group)
        var maximum: Int64 = 0
        for level in thresholds.indices {
            maximum = maximumTimeout(under: thresholds[level], previous: maximum)
            switch thresholds[level].rule {
            case .phi, .timeout: break
            case .price(let price, _):
                levelStates[level].choice = choice(
                    at: price, from: candidates, thresholds[level], maximum: maximum, &levelStates[level].controller,
                    level, group)
            case .mistakes(let budget):
                var budget = controlled(budget.rate, thresholds[level], maximum, group)
                // With several levels, a dropout outlasts the last one and is an outage. A long minimum may cover it.
                budget.countsDropouts =
                    thresholds.count == 1 && inIntervals(levelStates[level].timeout ?? 0) <= 1.01 * Family.maxTimeout
                levelStates[level].choice = levelStates[level].controller.choose(
                    from: candidates, budget,
                    heartbeats: heartbeatsSinceChoice, samples: UInt32(clamping: samples),
                    group: group.mistakes[min(7, level)])
            }
        }
    }

    /// A young node follows its budget until that allows one mistake in as many heartbeats as the price has intervals.
    private func choice(
        at price: Double, from candidates: borrowing TimeoutCandidates, _ rule: TimeoutRule, maximum: Int64,
        _ controller: inout BudgetController, _ level: Int, _ group: borrowing GroupState
    ) -> TimeoutChoice {
        let budget = controller.isYoung ? controlled(.perHeartbeat(1 / price), rule, .max, group) : nil
        guard let budget, controller.staysYoung(under: budget) else {
            return candidates.minimumCost(at: Float(price), within: inIntervals(maximum))
        }
        return controller.choose(
            from: candidates, budget, heartbeats: heartbeatsSinceChoice, samples: UInt32(clamping: samples),
            group: group.mistakes[min(7, level)])
    }

    private func controlled(
        _ rate: MistakeBudget.Rate, _ rule: TimeoutRule, _ maximum: Int64, _ group: borrowing GroupState
    ) -> BudgetController.Budget {
        BudgetController.Budget(
            stated: Float(rate.perHeartbeat(interval: expectedInterval)),
            initially: rule.initially.map { Float($0.perHeartbeat(interval: expectedInterval)) },
            evidence: evidence(group), limit: maximum == .max ? .infinity : inIntervals(maximum),
            isPromised: rule.isBudget)
    }

    package func timeout(until threshold: Threshold, in levelState: LevelState) -> Int64? { levelState.timeout }

    package func timeoutBasis(in levelState: LevelState) -> TimeoutBasis { levelState.basis }

    package func isBudgetInfeasible(in levelState: LevelState) -> Bool { levelState.controller.isInfeasible }

    package func shortfall(
        of threshold: Threshold, at level: Int, in levelState: LevelState, within maximum: Int64?,
        _ group: borrowing GroupState
    ) -> BudgetShortfall? {
        guard case .mistakes(let budget) = threshold.rule, isExpecting, hasCandidates(group) else { return nil }
        return levelState.controller.shortfall(
            from: candidates(group), controlled(budget.rate, threshold, maximum ?? .max, group),
            group: group.mistakes[min(7, level)],
            unit: Double(unit))
    }

    package func provisionalBudget(of threshold: Threshold, in levelState: LevelState) -> ProvisionalBudget? {
        guard isExpecting, let inForce = levelState.controller.budgetOfYoung else { return nil }
        let stated: Double
        switch threshold.rule {
        case .mistakes(let budget): stated = budget.rate.perHeartbeat(interval: expectedInterval)
        case .price(let price, _): stated = 1 / price
        case .phi, .timeout: return nil
        }
        return ProvisionalBudget(
            // Before the first choice, the controller has not computed the budget yet.
            mistakesPerHeartbeat: min(
                Double(inForce), threshold.initially?.perHeartbeat(interval: expectedInterval) ?? 1),
            heartbeats: Int64(saturating: 1 / (Double(BudgetController.heartbeatsPerEvidence) * stated)))
    }
}

extension Span {
    func contains(where isWanted: (Element) -> Bool) -> Bool {
        for index in indices where isWanted(self[index]) { return true }
        return false
    }
}

// MARK: Stored state

extension AdaptiveModel.LevelState: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(timeout)
        writer.write(choice)
        writer.write(lateness)
        writer.write(controller)
        writer.write(basis.rawValue)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        timeout = try reader.optional { reader throws(CorruptData) in try reader.integer(in: 0...(.max)) }
        choice = try reader.state()
        lateness = try reader.float()
        controller = try reader.state()
        // Layouts 1 and 2 have a Bool here: whether timestamp uncertainty lengthened the timeout. It reads as `rule` or `minimum`.
        let basis = try reader.integer(UInt8.self)
        guard let basis = TimeoutBasis(rawValue: basis) else { throw CorruptData("unknown basis of a timeout") }
        self.basis = basis
    }
}

extension AdaptiveModel.GroupState: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(tables)
        for level in mistakes.indices { writer.write(mistakes[level]) }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        tables = try reader.state()
        for level in mistakes.indices { mistakes[level] = try reader.state() }
    }
}
