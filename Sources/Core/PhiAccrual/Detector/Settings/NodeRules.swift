import PhiBinaryCoding

/// What applies to nodes apart from the policies of their levels. A group may have its own.
package struct NodeRules: Hashable, Sendable {
    /// Time from the suspicion at the last level until a node is forgotten, in nanoseconds; nil keeps nodes for ever.
    package var retention: Int64?
    /// When a suspected node is trusted again.
    package var recovery = RecoveryRule()
    /// When mass silence holds suspicions; nil disables holds.
    package var hold: HoldRule?
    /// How long a node may take to be heard again after its connection closed, at least a second. `never`: a closed
    /// connection has no consequences.
    package var onClose = TimeoutBound.never
    /// The interval of nodes that announce none, in nanoseconds; nil if unknown.
    package var interval: Int64?
    /// How many other observers must agree with a suspicion, up to `PeerEvidence.maxPeers`. It waits for them for at most one timeout.
    package var confirmations = 0
    /// How long an expected node may be away after its goodbye, in nanoseconds; nil: for ever.
    package var joinWithin: Int64?
    /// Whether `retention` and `joinWithin` are defaults, which last at least `stretchedIntervals` of a node.
    package var (stretchesRetention, stretchesJoinWithin) = (false, false)

    /// Whether each node that was ever heard is expected.
    package var isPermanent = false
    /// A job that is due within one interval may be late, and miss one run.
    private static let stretchedIntervals = 3.0

    package init() {}

    /// - Parameter known: The node's own interval in nanoseconds, if it is known.
    func retention(forInterval known: Int64?) -> Int64? {
        stretchesRetention ? stretched(retention, known) : retention
    }
    /// - Parameter known: The node's own interval in nanoseconds, if it is known.
    package func joinWithin(forInterval known: Int64?) -> Int64? {
        stretchesJoinWithin ? stretched(joinWithin, known) : joinWithin
    }
    /// The configured interval counts beside a node's own: the wrapper of a job announces only how often it reports during a run.
    private func stretched(_ time: Int64?, _ known: Int64?) -> Int64? {
        time.map { max($0, Int64(saturating: Self.stretchedIntervals * Double(max(known ?? 0, interval ?? 0)))) }
    }
}

extension NodeRules: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(retention)
        writer.write(recovery)
        writer.write(hold) { $0.write($1) }
        writer.write(onClose)
        writer.write(interval)
        writer.write(UInt8(clamping: confirmations))
        writer.write(joinWithin)
        for flag in [stretchesRetention, stretchesJoinWithin, isPermanent] { writer.write(flag) }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        retention = try reader.optionalTime()
        recovery = try reader.state()
        hold = try reader.optional { reader throws(CorruptData) in try reader.state() }
        onClose = try reader.state()
        interval = try reader.optionalTime()
        confirmations = Int(try reader.integer(in: 0...UInt8(PeerEvidence.maxPeers)))
        guard reader.layout >= StateLayout.countdowns else { return }
        joinWithin = try reader.optionalTime()
        (stretchesRetention, stretchesJoinWithin) = (try reader.bool(), try reader.bool())
        if reader.layout >= StateLayout.absences { isPermanent = try reader.bool() }
    }
}

/// The rules of all nodes, and those of groups that have their own.
package struct RuleTable: Hashable, Sendable {
    package var all: NodeRules
    /// By the name of the group.
    package var groups: [String: NodeRules]
    package var jobs = JobTable()

    package init(_ all: NodeRules = NodeRules(), groups: [String: NodeRules] = [:]) {
        (self.all, self.groups) = (all, groups)
    }

    /// The rules of the nodes of a group.
    package subscript(group: String) -> NodeRules { groups[group] ?? all }

    /// Whether some node has another value of a rule in the other table.
    func differs(from other: RuleTable, in rule: KeyPath<NodeRules, some Equatable>) -> Bool {
        let names = Set(groups.keys).union(other.groups.keys)
        return all[keyPath: rule] != other.all[keyPath: rule]
            || names.contains { self[$0][keyPath: rule] != other[$0][keyPath: rule] }
    }

    /// Whether some node may be away or be kept for another time under the other table.
    func differsInTimes(from other: RuleTable) -> Bool {
        [\NodeRules.retention, \.joinWithin, \.interval].contains { differs(from: other, in: $0) }
            || [\NodeRules.stretchesRetention, \.stretchesJoinWithin, \.isPermanent].contains {
                differs(from: other, in: $0)
            }
            || jobs != other.jobs
    }

    var usesHolds: Bool { all.hold != nil || groups.values.contains { $0.hold != nil } }
    /// Whether a closed connection has consequences for any node.
    var usesClosings: Bool { all.onClose != .never || groups.values.contains { $0.onClose != .never } }
}

extension RuleTable: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(all)
        writer.write(UInt32(groups.count))
        for (name, rules) in groups.sorted(by: { $0.key < $1.key }) {
            writer.write(name)
            writer.write(rules)
        }
        writer.write(jobs)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(try reader.state())
        for _ in 0..<(try reader.count(ofBytes: 8)) {
            let name = try reader.text()
            groups[name] = try reader.state()
        }
        if reader.layout > StateLayout.jobs { jobs = try reader.state() }
    }
}
