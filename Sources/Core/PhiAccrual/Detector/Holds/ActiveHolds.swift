import PhiBinaryCoding

/// Active holds on suspicions.
struct ActiveHolds: Sendable {
    /// The nodes that a hold covers: a group or a carrier by its number, or all nodes if nil.
    typealias Scope = UInt16?

    struct ScopesOfNode {
        let group: UInt16
        let carrier: CarrierTable.Number?
    }

    /// A node whose silence is evidence for a hold.
    struct SampledNode: Hashable, Sendable {
        var slot: Int32
        var key: UInt64
    }
    struct Hold: Sendable {
        var scope: Scope
        var began: Int64  // ns
        var silentSince: Int64  // ns
        var until: Int64  // ns
        var nextCheck: Int64  // ns
        var heard: Int
        var sampledNodes: [SampledNode]
        /// The node whose silence is undecided, because the sample was too small; nil once the hold is published.
        var candidate: SampledNode?
        /// When enough of the sampled nodes were heard again to show that the path works; nil before.
        var recoveredAt: Int64?  // ns
        /// By which it began, which may be that of a group.
        var rule = HoldRule()
        /// As `HoldChange.closed`.
        var closed = 0
        /// Nil unless the scope is a carrier.
        var carrier: HeldCarrier?

        var reason: HeldSilence.Reason {
            if candidate != nil { return .undecided }
            if carrier != nil { return .carrier }
            return scope == nil ? .all : .group
        }

        /// Nil stands for all nodes.
        func groups(in nodes: NodeTable) -> [String?] { carrier?.groups ?? [nodes.name(of: scope)] }

        /// A carrier may have lost all its nodes, and its number with them.
        func hasValidScope(amongGroups count: Int) -> Bool {
            guard carrier != nil else { return Int(scope ?? 0) < count }
            return candidate == nil && CarrierTable.numbers.contains(scope ?? 0)
        }
    }
    /// Period of a hold.
    private struct Span {
        var began: Int64
        var until: Int64
        var isPublished: Bool
    }
    private(set) var active: [Hold] = []
    private var spans: [Scope: Span] = [:]
    /// When the next check of a hold is due; `Int64.max` if no check is due.
    private(set) var nextCheck: Int64 = .max  // ns
    /// Until when no further mass silence without a hold is reported, in nanoseconds.
    private var omissionsReportedUntil: [Scope: Int64] = [:]

    /// Whether no hold is active.
    @inline(__always) var isEmpty: Bool { active.isEmpty }

    /// Interval between two checks of a hold.
    static let checkInterval: Int64 = 250_000_000  // ns
    /// Interval between two checks of an undecided hold while no node is heard. An arrival causes a check at once.
    static let undecidedCheckInterval: Int64 = 50_000_000  // ns

    /// Until when the active holds that cover the node postpone its suspicion; `Int64.min` without one. Several holds
    /// together last no longer than the first of them may.
    func heldUntil(_ node: ScopesOfNode) -> Int64 { firstSpan(covering: node)?.until ?? .min }
    /// When the first of these holds began; nil without one.
    func heldSince(_ node: ScopesOfNode) -> Int64? { firstSpan(covering: node)?.began }

    private func firstSpan(covering node: ScopesOfNode, mustBePublished: Bool = false) -> Span? {
        var first: Span?
        func consider(_ scope: Scope) {
            guard let span = spans[scope], span.isPublished || !mustBePublished else { return }
            if span.began < first?.began ?? .max || first == nil { first = span }
        }
        if let carrier = node.carrier { consider(carrier) }
        consider(nil)
        consider(node.group)
        return first
    }

    /// Whether the node fell silent with those of an active, published hold that covers it, up to `time` before the last of them.
    func isSilent(_ node: WatchedNode, sinceTheBeginningOfOneWithin time: Int64) -> Bool {
        active.contains { hold in
            hold.candidate == nil && (hold.scope == nil || hold.scope == node.group)
                && node.lastArrival >= hold.silentSince.subtractingSaturated(time)
        }
    }
    func isActive(_ scope: Scope) -> Bool { spans[scope] != nil }
    /// When the active hold of a scope began; nil without one.
    func began(_ scope: Scope) -> Int64? { spans[scope]?.began }
    /// When the active, published hold that covers the node began; nil without one.
    func publishedSince(for node: ScopesOfNode) -> Int64? {
        active.isEmpty ? nil : firstSpan(covering: node, mustBePublished: true)?.began
    }

    /// Whether to report a mass silence that is not held. It is reported once, not for each of its nodes, and one of all nodes not
    /// for their groups again.
    mutating func mayReportOmission(in scope: Scope, at now: Int64, under rule: HoldRule) -> Bool {
        guard omissionsReportedUntil[scope, default: .min] <= now, omissionsReportedUntil[nil, default: .min] <= now
        else { return false }
        omissionsReportedUntil = omissionsReportedUntil.filter { $0.value > now }
        omissionsReportedUntil[scope] = now.addingSaturated(rule.maxDuration)
        return true
    }

    mutating func begin(_ hold: Hold) {
        active.append(hold)
        spans[hold.scope] = Span(began: hold.began, until: hold.until, isPublished: hold.candidate == nil)
        updateNextCheck()
    }
    /// Removes and returns the first active hold whose check is due.
    mutating func dequeueDue(at now: Int64) -> Hold? {
        dequeue { $0.nextCheck <= now }
    }
    mutating func dequeue(where isWanted: (Hold) -> Bool) -> Hold? {
        guard let index = active.firstIndex(where: isWanted) else { return nil }
        defer { updateNextCheck() }
        return active.remove(at: index)
    }
    mutating func reschedule(_ hold: Hold) {
        active.append(hold)
        updateNextCheck()
    }
    /// Schedules an immediate check of undecided holds, after a node was heard.
    mutating func recheckSoon(at now: Int64) {
        for index in active.indices where active[index].candidate != nil {
            active[index].nextCheck = max(now, active[index].began)
        }
        updateNextCheck()
    }
    /// - Precondition: The hold is dequeued.
    mutating func end(_ hold: Hold) { spans[hold.scope] = nil }
    /// Extends active holds by a pause of the observer: in that time it could not hear the silent nodes.
    mutating func lengthen(by time: Int64) {
        for index in active.indices {
            active[index].until = active[index].until.addingSaturated(time)
            active[index].nextCheck = active[index].nextCheck.addingSaturated(time)
            active[index].recoveredAt = active[index].recoveredAt?.addingSaturated(time)
            spans[active[index].scope]?.until = active[index].until
        }
        updateNextCheck()
    }

    private mutating func updateNextCheck() { nextCheck = active.reduce(.max) { min($0, $1.nextCheck) } }
}

extension ActiveHolds: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(active.count))
        for hold in active {
            writer.write(scope: hold.scope)
            for instant in [hold.began, hold.silentSince, hold.until, hold.nextCheck] { writer.write(instant) }
            writer.write(Int64(hold.heard))
            writer.write(UInt8(clamping: hold.sampledNodes.count))
            for node in hold.sampledNodes {
                writer.write(node)
            }
            writer.write(hold.candidate) { $0.write($1) }
            writer.write(hold.recoveredAt)
            writer.write(hold.rule)
            writer.write(Int64(hold.closed))
            writer.write(hold.carrier) { $0.write($1) }
        }
        writer.write(spans) { writer, span in
            writer.write(span.began)
            writer.write(span.until)
            writer.write(span.isPublished)
        }
        writer.write(omissionsReportedUntil) { $0.write($1) }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        let isRecent = reader.layout >= StateLayout.initialBudgets
        for _ in 0..<(try reader.count(ofBytes: 43)) {
            let scope = try reader.scope()
            var hold = Hold(
                scope: scope, began: try reader.integer(), silentSince: try reader.integer(),
                until: try reader.integer(), nextCheck: try reader.integer(),
                heard: Int(try reader.integer(Int64.self, in: 0...Int64(HoldRule.sampleSize))), sampledNodes: [])
            for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(HoldRule.sampleSize))) {
                hold.sampledNodes.append(try reader.state())
            }
            // Bounds the number of checks until the hold ends.
            guard hold.until.subtractingSaturated(hold.nextCheck) <= HoldRule.maxDurationLimit else {
                throw CorruptData("suspicions are held for longer than the maximum")
            }
            hold.candidate = try reader.optional { reader throws(CorruptData) in try reader.state() }
            if isRecent {
                hold.recoveredAt = try reader.optional { reader throws(CorruptData) in try reader.integer() }
            }
            if reader.layout >= StateLayout.lives { hold.rule = try reader.state() }
            if reader.layout >= StateLayout.countdowns { hold.closed = try reader.tally() }
            if reader.layout >= StateLayout.carriers, try reader.bool() {
                hold.carrier = try HeldCarrier(from: &reader)
            }
            active.append(hold)
        }
        for _ in 0..<(try reader.count(ofBytes: 18)) {
            let scope = try reader.scope()
            let (began, until): (Int64, Int64) = (try reader.integer(), try reader.integer())
            // Earlier layouts contain holds that ended, too.
            let isActive = isRecent ? true : try reader.bool()
            let span = Span(began: began, until: until, isPublished: try reader.bool())
            if isActive { spans[scope] = span }
        }
        // Each active hold has its own span.
        guard active.allSatisfy({ spans[$0.scope]?.until == $0.until }), spans.count == active.count else {
            throw CorruptData("the times of a hold on suspicions contradict each other")
        }
        if reader.layout >= StateLayout.lives {
            for _ in 0..<(try reader.count(ofBytes: 9)) {
                let scope = try reader.scope()
                omissionsReportedUntil[scope] = try reader.integer()
            }
        }
        updateNextCheck()
    }
}

extension ActiveHolds.SampledNode: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(slot)
        writer.write(key)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        slot = try reader.integer(in: 0...Int32.max)
        key = try reader.integer()
    }
}

extension HeldCarrier: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(carrier)
        writer.write(UInt32(groups.count))
        for group in groups { writer.write(group) }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(carrier: try reader.state(), groups: [])
        for _ in 0..<(try reader.count(ofBytes: 4)) { groups.append(try reader.text()) }
    }
}
