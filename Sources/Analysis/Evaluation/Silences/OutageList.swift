import PhiAccrual

/// A silence that was no false suspicion. Instants are nanoseconds.
package struct ReplayedOutage: Hashable, Sendable {
    package var node: String
    package var lastHeard: Int64
    /// Nil if the node was not heard again.
    package var end: Int64?
    /// Whether it stands for a silence of all nodes. `node` is then the first one that came back.
    package var isShared = false

    package init(node: String, lastHeard: Int64, end: Int64? = nil) {
        self.node = node
        self.lastHeard = lastHeard
        self.end = end
    }

    /// In seconds. An outage without an end lasts at least until the input ends.
    package func length(until endOfInput: Int64) -> Double {
        max(0, (end ?? endOfInput).subtractingSaturated(lastHeard)).seconds
    }
}

/// The longest outages of a replay, and the suspicions that last until its end.
struct OutageList: Sendable {
    private var open: [NodeIdentity: ReplayedOutage] = [:]
    private var ended: [ReplayedOutage] = []

    private static let capacity = 1000

    /// In order of time.
    /// - Parameter isCertain: Whether the suspicion of a node that is still silent is known to be an outage.
    func all(isCertain: (NodeIdentity) -> Bool) -> [ReplayedOutage] {
        let lasting = open.filter { isCertain($0.key) }.values
        return Self.longest(ended + lasting).sorted { ($0.lastHeard, $0.node) < ($1.lastHeard, $1.node) }
    }

    /// - Parameters:
    ///   - ending: What the suspicion was that the transition ends; nil if it began in an earlier run of the detector.
    ///   - offset: From the detector's instants to those of the list.
    mutating func apply(_ change: Transition, ending: SuspicionEnding?, offset: Int64) {
        if change.to == .suspected {
            guard open[change.node] == nil else { return }
            let lastHeard = Silence(of: change).start.addingSaturated(offset)
            open[change.node] = ReplayedOutage(node: change.node.description, lastHeard: lastHeard)
        } else if ending == nil || ending == .outage {
            end(of: change.node, at: change.to == .forgotten ? nil : change.at.nanoseconds.addingSaturated(offset))
        } else {
            discardSuspicion(of: change.node)
        }
    }

    mutating func end(of node: NodeIdentity, at time: Int64?) {
        guard var outage = open.removeValue(forKey: node) else { return }
        outage.end = time
        add(outage)
    }

    mutating func discardSuspicion(of node: NodeIdentity) { open[node] = nil }

    mutating func add(_ outage: ReplayedOutage) {
        ended.append(outage)
        if ended.count > 2 * Self.capacity { ended = Self.longest(ended) }
    }

    private static func longest(_ outages: [ReplayedOutage]) -> [ReplayedOutage] {
        func length(_ outage: ReplayedOutage) -> Int64 { outage.end?.subtractingSaturated(outage.lastHeard) ?? .max }
        return Array(outages.sorted { (length($0), $1.node) > (length($1), $0.node) }.prefix(capacity))
    }
}
