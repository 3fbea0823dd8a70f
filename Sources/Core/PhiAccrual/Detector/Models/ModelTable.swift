import PhiBinaryCoding

/// The models of all nodes, in dense arrays. It is the only part of a detector that is generic over the kind of model.
///
/// The table guarantees that each slot has a model and one state for each level, that each plan has one rule for each level, and that
/// slots, plans, and groups are numbered without holes. `Models` describes the methods, and a `CompiledTable` offers them to the detector.
struct ModelTable<Model: ArrivalModel>: Sendable {
    let levelCount: Int
    /// By slot.
    private var models = PackableArray<Model>()
    /// A row for each slot.
    private var levels: LevelTable<Model.LevelState>
    /// A row for each plan.
    private var rules: LevelTable<Model.LevelRule>
    /// By the number of the group.
    private var groups: [Model.GroupState]
    /// The parameters of a new model, and the state of a new group. They are large, and a call may copy the table. So they are the
    /// only element of an array.
    private var initial: [(model: Model.Parameters, group: Model.GroupState)]

    var parameters: Model.Parameters { initial[0].model }
    private var initialGroup: Model.GroupState { initial[0].group }

    init(_ parameters: Model.Parameters, levels levelCount: Int) {
        precondition((1...UInt8.bitWidth).contains(levelCount), "each level has one bit in a byte")
        self.levelCount = levelCount
        levels = LevelTable(levels: levelCount)
        rules = LevelTable(levels: levelCount)
        groups = [Model.makeGroupState(parameters)]
        initial = [(parameters, groups[0])]
    }

    // MARK: Learning

    mutating func learn(_ arrival: Arrival, at place: ModelPlace, timestampUncertainty: Nanoseconds) -> Outlook {
        let row = models.unpack(place.slot)
        models[row: row].observe(arrival, in: &groups[Int(place.group)])
        updateLevels(inRow: row, at: place, after: arrival, timestampUncertainty: timestampUncertainty)
        return outlook(of: models[row: row], at: place)
    }

    mutating func apply(_ step: ModelStep, at place: ModelPlace) -> Outlook {
        if case .reset = step { reset(at: place) }
        let row = models.unpack(place.slot)
        let group = Int(place.group)
        switch step {
        case .reset: break
        case .resetLevel(let level): levels[place.slot, level] = initialState(ofLevel: level, at: place)
        case .beginLife(let interval): models[row: row].beginLife(interval: interval)
        case .begin(let interval): models[row: row].begin(announcedInterval: interval)
        case .announce(let interval): models[row: row].announce(interval)
        case .observe(let arrival): models[row: row].observe(arrival, in: &groups[group])
        case .skip(let arrival): models[row: row].skip(arrival)
        case .noteSharedSilence(let arrival): models[row: row].noteSharedSilence(arrival, in: &groups[group])
        case .updateLevels(let arrival, let uncertainty):
            updateLevels(inRow: row, at: place, after: arrival, timestampUncertainty: uncertainty)
        }
        return outlook(of: models[row: row], at: place)
    }

    @inline(always) private mutating func updateLevels(
        inRow row: Int, at place: ModelPlace, after arrival: Arrival?, timestampUncertainty: Nanoseconds
    ) {
        // The rules do not change. But a row that is only read would be retained and released, which takes longer.
        rules.withMutableRow(Int(place.plan)) { rules in
            levels.withMutableRow(place.slot) { levels in
                models[row: row].updateLevels(
                    rules.span, &levels, after: arrival, timestampUncertainty: timestampUncertainty,
                    in: &groups[Int(place.group)])
            }
        }
    }

    @inline(always) func prefetch(_ slot: Int) {
        models.prefetch(slot)
        levels.prefetch(slot)
    }

    // MARK: Plans, groups, and slots

    mutating func setPolicies(_ policies: [Policy], ofPlan number: UInt32) {
        let plan = Int(number)
        precondition(plan <= rules.rowCount, "plans are numbered without holes")
        precondition(policies.count == levelCount, "a plan has one policy for each level")
        let row = Model.levelRules(for: policies)
        if plan == rules.rowCount {
            rules.appendRow { row[$0] }
        } else {
            rules.setRow(plan) { row[$0] }
        }
    }

    mutating func resetGroup(_ number: UInt16) {
        precondition(Int(number) <= groups.count, "groups are numbered without holes")
        if Int(number) == groups.count {
            groups.append(initialGroup)
        } else {
            groups[Int(number)] = initialGroup
        }
    }

    private mutating func reset(at place: ModelPlace) {
        precondition(place.slot <= models.count, "slots are numbered without holes")
        precondition(Int(place.plan) < rules.rowCount, "a plan has its policies before a node has the plan")
        if place.slot == models.count {
            models.append(Model(parameters))
            levels.appendRow { [rules] in Model.levelState(of: rules[Int(place.plan), $0]) }
        } else {
            models[row: models.unpack(place.slot)] = Model(parameters)
            for level in 0..<levelCount { levels[place.slot, level] = initialState(ofLevel: level, at: place) }
        }
        assert(levels.rowCount == models.count, "each slot has a model and its levels")
    }

    private func initialState(ofLevel level: Int, at place: ModelPlace) -> Model.LevelState {
        Model.levelState(of: rules[Int(place.plan), level])
    }

    mutating func pack(_ slot: Int) { models.pack(slot) }

    mutating func release(from slot: Int) {
        models.release(from: slot)
        levels.release(from: slot)
    }

    // MARK: Questions

    func outlook(at place: ModelPlace) -> Outlook { models.withElement(place.slot) { outlook(of: $0, at: place) } }

    @inline(always) private func outlook(of model: borrowing Model, at place: ModelPlace) -> Outlook {
        var infeasibleLevels: UInt8 = 0
        for level in 0..<levelCount where Model.isBudgetInfeasible(in: levels[place.slot, level]) {
            infeasibleLevels |= 1 &<< UInt8(truncatingIfNeeded: level)
        }
        // This repeats `timeout(ofLevel:at:)`, because a call of that method would make each heartbeat slower.
        return Outlook(
            expectedGap: model.expectedGap,
            firstTimeout: model.timeout(under: rules[Int(place.plan), 0], in: levels[place.slot, 0]),
            infeasibleLevels: infeasibleLevels)
    }

    func timeout(ofLevel level: Int, at place: ModelPlace) -> Nanoseconds? {
        assert(level < levelCount, "another level would read the row of another node")
        return models.withElement(place.slot) {
            $0.timeout(under: rules[Int(place.plan), level], in: levels[place.slot, level])
        }
    }

    func basis(ofLevel level: Int, at place: ModelPlace) -> TimeoutBasis { Model.basis(of: levels[place.slot, level]) }

    func limits(ofLevel level: Int, at place: ModelPlace) -> TimeoutLimits {
        rules.withRow(Int(place.plan)) { rules in
            models.withElement(place.slot) { $0.limits(ofLevel: level, under: rules, in: levels[place.slot, level]) }
        }
    }

    func history(_ slot: Int) -> (samples: Int, latenessOfLast: Nanoseconds) {
        models.withElement(slot) { ($0.samples, $0.latenessOfLast) }
    }

    func phi(_ slot: Int, after silence: Nanoseconds) -> Double? { models.withElement(slot) { $0.phi(after: silence) } }

    mutating func isPhiSurelyBelowOne(_ slot: Int, after silence: Nanoseconds) -> Bool {
        models[row: models.unpack(slot)].isPhiSurelyBelowOne(after: silence)
    }

    func adaptiveNode(at place: ModelPlace) -> AdaptiveNode? {
        models[place.slot].adaptiveNode(rules: rules.row(Int(place.plan)), levels: levels.row(place.slot))
    }

    // MARK: Stored state

    func write(at place: ModelPlace, under policies: [PolicyTable.EffectivePolicy], to writer: inout BinaryWriter) {
        models[place.slot].write(to: &writer)
        for level in 0..<levelCount {
            writer.write(policies[level].policy)
            writer.write(levels[place.slot, level])
        }
    }

    mutating func read(
        at place: ModelPlace, under policies: [PolicyTable.EffectivePolicy], from reader: inout BinaryReader
    ) throws(CorruptData) -> StoredLevels {
        let model = try Model(parameters, from: &reader)
        var states = (0..<levelCount).map { initialState(ofLevel: $0, at: place) }
        var stored = StoredLevels()
        for level in 0..<levelCount where !reader.isAtEnd {
            if reader.layout < StateLayout.silences { _ = try reader.instant() }  // `FormerLevels` reads it
            let policy: Policy = try reader.state()
            let state: Model.LevelState = try reader.state()
            stored.count += 1
            guard policy == policies[level].policy else { continue }
            states[level] = state
            stored.kept |= 1 << UInt8(level)
        }
        models[row: models.unpack(place.slot)] = model
        levels.setRow(place.slot) { states[$0] }
        return stored
    }

    func writeGroup(_ number: UInt16?, to writer: inout BinaryWriter) {
        writer.write(number.map { groups[Int($0)] } ?? initialGroup)
    }

    mutating func readGroup(_ number: UInt16?, from reader: inout BinaryReader) throws(CorruptData) {
        let state: Model.GroupState = try reader.state()
        guard let number else { return initial[0].group = state }
        resetGroup(number)
        groups[Int(number)] = state
    }
}
