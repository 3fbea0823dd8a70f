import PhiAccrual

/// Answer to `overview` with `review`.
package struct ReviewAnswer: Codable, Hashable, Sendable {
    /// Nil from a detector that ignores this field of the request.
    package var review: FleetReview?
    package init(_ review: FleetReview) { self.review = review }
}

/// What `phi status` says about a selection, and only a look at other nodes can show.
package struct FleetReview: Codable, Hashable, Sendable {
    /// Those of the selection, the worst first.
    package var degraded: [DegradedNode]
    /// Sentences about the parts of filters that match no node: those of receivers, of maintenance windows, and of the selection.
    package var unmatched: [String]
    /// The names of the receivers that select none of the selected nodes.
    package var unconcerned: [String]

    package init(degraded: [DegradedNode], unmatched: [String], unconcerned: [String]) {
        self.degraded = degraded
        self.unmatched = unmatched
        self.unconcerned = unconcerned
    }
}

/// A trusted node whose timeout has grown far beyond that of its group. The detector has learned that it hangs, and no longer
/// suspects it for that.
package struct DegradedNode: Codable, Hashable, Sendable {
    /// A trusted node that has no policy of its own.
    package struct Peer: Sendable {
        let identity: NodeIdentity
        /// In seconds. The timeout is that of the first level.
        let timeout, interval: Double
        /// A selection must not change what is usual in a group, so the other nodes count too.
        let isSelected: Bool

        /// Nil if too little is known of the node.
        package init?(_ identity: NodeIdentity, timeout: Double, interval: Double, samples: Int, isSelected: Bool) {
            guard samples >= DegradedNode.minSamples, interval > 0 else { return nil }
            self.identity = identity
            self.timeout = timeout
            self.interval = interval
            self.isSelected = isSelected
        }
    }

    private static let factor = 3.0
    /// With fewer gaps, a long timeout means that little is known.
    private static let minSamples = 30

    package let group, node: String
    /// In seconds, at the first level. The usual one is the median of the group, for the interval of this node if that is longer.
    let timeout, usualTimeout: Double

    private enum CodingKeys: String, CodingKey {
        case group, node
        case timeout = "threshold_seconds"
        case usualTimeout = "usual_threshold_seconds"
    }

    var name: String { "\(group)/\(node)" }
    package var sentence: String {
        "\(name.escapingControls) is degraded: its timeout has grown to \(timeout.formattedDuration), "
            + "and \(usualTimeout.formattedDuration) is usual in its group"
    }

    /// The worst first.
    package static func all(among nodes: [Peer]) -> [Self] {
        let degraded = Dictionary(grouping: nodes, by: \.identity.group).values.flatMap { peers in
            func median(_ values: [Double]) -> Double { values.sorted()[(values.count - 1) / 2] }
            let (timeout, intervals) = (median(peers.map(\.timeout)), median(peers.map { $0.timeout / $0.interval }))
            return peers.filter(\.isSelected).map {
                Self(
                    group: $0.identity.group, node: $0.identity.name, timeout: $0.timeout,
                    usualTimeout: max(timeout, intervals * $0.interval))
            }.filter { $0.timeout >= factor * $0.usualTimeout }
        }
        return degraded.sorted { ($1.timeout / $1.usualTimeout, $0.name) < ($0.timeout / $0.usualTimeout, $1.name) }
    }
}
