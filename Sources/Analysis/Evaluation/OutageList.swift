import PhiAccrual

/// A silence that was no false suspicion. Instants are nanoseconds.
package struct ReplayedOutage: Hashable, Sendable {
    package var node: String
    package let lastHeard: Int64
    /// Nil if the node was not heard again.
    package var end: Int64?

    package init(node: String, lastHeard: Int64, end: Int64? = nil) {
        self.node = node
        self.lastHeard = lastHeard
        self.end = end
    }
}

/// The longest outages of a replay, and the suspicions that last until its end.
struct OutageList: Sendable {
    private var open: [NodeIdentity: ReplayedOutage] = [:]
    private var ended: [ReplayedOutage] = []

    private static let capacity = 1000

    /// In order of time.
    var all: [ReplayedOutage] {
        Self.longest(ended + open.values).sorted { ($0.lastHeard, $0.node) < ($1.lastHeard, $1.node) }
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
            open[change.node] = nil
        }
    }

    mutating func end(of node: NodeIdentity, at time: Int64?) {
        guard var outage = open.removeValue(forKey: node) else { return }
        outage.end = time
        ended.append(outage)
        if ended.count > 2 * Self.capacity { ended = Self.longest(ended) }
    }

    private static func longest(_ outages: [ReplayedOutage]) -> [ReplayedOutage] {
        func length(_ outage: ReplayedOutage) -> Int64 { outage.end?.subtractingSaturated(outage.lastHeard) ?? .max }
        return Array(outages.sorted { (length($0), $1.node) > (length($1), $0.node) }.prefix(capacity))
    }
}
