import PhiAccrual
import PhiHeartbeatProtocol

/// One suspicion of a node. Instants are nanoseconds, and durations are seconds.
struct PastSuspicion: Sendable {
    enum Ending: Sendable {
        /// The same process was heard again.
        case returned(wasSentInTime: Bool)
        case restarted
        case closed
    }
    let start: Int64
    let sender: SuspicionChange.Sender
    /// Nil if a longer timeout would not have delayed it.
    let timeout: Float?
    /// Nil while it lasts.
    var end: (duration: Float, ending: Ending)?

    /// For how long the node would have been suspected if its timeout had been at least `minimum`; nil if not at all.
    func duration(underMinimum minimum: Double, at now: Int64) -> Double? {
        let actual = end.map { Double($0.duration) } ?? max(0, now.subtractingSaturated(start).seconds)
        guard let timeout, minimum > Double(timeout) else { return actual }
        let rest = actual - (minimum - Double(timeout))
        return rest > 0 ? rest : nil
    }

    /// Nil unless the node outlasted its timeout, and came back by itself.
    var stall: Stall? {
        guard let timeout, let end, case .returned(let wasSentInTime) = end.ending else { return nil }
        return Stall(
            start: start.seconds - Double(timeout), length: Double(timeout + end.duration), wasSentInTime: wasSentInTime
        )
    }

    var isRestart: Bool { if case .restarted? = end?.ending { true } else { false } }
}

/// A process that was suspected, and never heard again.
package struct Death: Sendable {
    package var node: String
    package let suspectedAt: Int64  // ns
    /// Whether another process has taken its name.
    package let wasRestarted: Bool
}

/// A silence of a living node, in seconds.
struct Stall {
    let start: Double
    let length: Double
    let wasSentInTime: Bool
}

/// The suspicions of one level, by node. A detector keeps it from its history, and a replay from its events.
package struct SuspicionLog: Sendable {
    /// How long a suspicion must last to alert, unless the setting `incidents.after` says otherwise.
    package static let usualAlertDelay = Duration.seconds(10)

    private(set) var nodes: [NodeIdentity: [PastSuspicion]] = [:]
    /// Suspicions that began before this instant may have been dropped.
    package private(set) var completeSince = Int64.min
    /// What the dropped ones cost, with the usual delay of alerts.
    private var dropped: [NodeIdentity: PolicyCosts] = [:]
    private var additions = 0
    private let capacity: Int

    /// - Parameter capacity: Beyond so many suspicions, the oldest are dropped. Each takes 32 bytes.
    package init(capacity: Int = 500_000) { self.capacity = capacity }

    package mutating func apply(_ change: SuspicionChange, of node: NodeIdentity, at time: Int64) {
        let open = nodes[node]?.last.flatMap { $0.end == nil ? $0 : nil }
        var ending = PastSuspicion.Ending.closed
        switch change {
        case .began(let sender, let timeout):
            // A detector that has lost its events repeats its verdicts.
            guard open == nil else { return }
            nodes[node, default: []].append(PastSuspicion(start: time, sender: sender, timeout: timeout))
            additions += 1
            if additions > capacity / 4 { dropExcess() }
            return
        case .heard(let sender, let wasSentInTime):
            let hasLosses = Int64(sender.missing) - Int64(open?.sender.missing ?? 0) > 1
            ending =
                sender.life == open?.sender.life ? .returned(wasSentInTime: wasSentInTime ?? hasLosses) : .restarted
        case .closed: break
        }
        guard let open, let last = nodes[node]?.indices.last else { return }
        nodes[node]?[last].end = (Float(max(0, time.subtractingSaturated(open.start).seconds)), ending)
    }

    /// Applies an event of a detector whose instants differ from those of the log by `offset`.
    package mutating func apply(_ event: Event, level: Int, offset: Int64 = 0) {
        switch event {
        case .transition(let transition) where transition.level == level:
            guard let change = SuspicionChange(transition) else { return }
            apply(change, of: transition.node, at: transition.at.nanoseconds.addingSaturated(offset))
        case .notice(let notice) where notice.code == .paused:
            if let node = notice.node { apply(.closed, of: node, at: notice.at.nanoseconds.addingSaturated(offset)) }
        default: break
        }
    }

    package mutating func forget(_ node: NodeIdentity) {
        nodes[node] = nil
        dropped[node] = nil
    }

    /// Ends all suspicions, because their true ends will not be known.
    package mutating func closeAll(at time: Int64) {
        for node in Array(nodes.keys) { apply(.closed, of: node, at: time) }
    }

    /// Drops the suspicions that began before this instant, unless they last.
    package mutating func drop(before time: Int64) {
        completeSince = max(completeSince, time)
        for (node, all) in nodes {
            let old = all.prefix { $0.start < time && $0.end != nil }
            guard !old.isEmpty else { continue }
            dropped[node, default: PolicyCosts()].add(old, alertDelay: Self.usualAlertDelay, at: time)
            nodes[node] = Array(all[old.endIndex...])
        }
    }

    private mutating func dropExcess() {
        additions = 0
        let starts = nodes.values.joined().map(\.start)
        if starts.count > capacity { drop(before: starts.sorted()[starts.count - capacity]) }
    }

    /// - Parameter alertDelay: Nil if this level causes no alerts.
    package func costs(alertDelay: Duration?, at now: Int64, where isCounted: (NodeIdentity) -> Bool) -> PolicyCosts {
        var costs = PolicyCosts(alerts: 0)
        for (node, earlier) in dropped where isCounted(node) {
            costs.suspicions += earlier.suspicions
            costs.alerts? += earlier.alerts ?? 0
        }
        costs.add(nodes.filter { isCounted($0.key) }.values.joined(), alertDelay: alertDelay, at: now)
        return costs
    }

    /// The suspicions after which the same process was never heard again, in the order of time.
    /// - Parameter isKnown: Whether the detector still watches the node.
    package func deaths(where isCounted: (NodeIdentity) -> Bool, isKnown: (NodeIdentity) -> Bool) -> [Death] {
        var deaths: [Death] = []
        for (node, all) in nodes where isCounted(node) {
            deaths += all.filter(\.isRestart).map {
                Death(node: node.description, suspectedAt: $0.start, wasRestarted: true)
            }
            guard let last = all.last else { continue }
            let isForgotten = if case .closed? = last.end?.ending { !isKnown(node) } else { false }
            if last.end == nil || isForgotten {
                deaths.append(Death(node: node.description, suspectedAt: last.start, wasRestarted: false))
            }
        }
        return deaths.sorted { ($0.suspectedAt, $0.node) < ($1.suspectedAt, $1.node) }
    }

    /// The nodes with the most suspicions, in descending order, and then by name.
    package func worstNodes(limit: Int, where isCounted: (NodeIdentity) -> Bool) -> [(node: String, suspicions: Int)] {
        let all = nodes.filter { isCounted($0.key) }.map {
            (node: $0.key.description, suspicions: $0.value.count + (dropped[$0.key]?.suspicions ?? 0))
        }
        return Array(all.sorted { ($1.suspicions, $0.node) < ($0.suspicions, $1.node) }.prefix(limit))
    }
}

extension PolicyCosts {
    mutating func add(
        _ past: some Sequence<PastSuspicion>, underMinimum minimum: Double = 0, alertDelay: Duration?, at now: Int64
    ) {
        let durations = past.compactMap { $0.duration(underMinimum: minimum, at: now) }
        suspicions += durations.count
        alerts = alertDelay.map { delay in (alerts ?? 0) + durations.count { $0 >= delay.nanoseconds.seconds } }
    }
}
