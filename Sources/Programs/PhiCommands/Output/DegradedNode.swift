import PhiAccrual
import PhiRequests

/// A trusted node whose timeout has grown far beyond that of its group. The detector has learned that it hangs, and no longer
/// suspects it for that.
struct DegradedNode: Encodable, Hashable {
    private static let factor = 3.0
    /// With fewer gaps, a long timeout means that little is known.
    private static let minSamples = 30

    let group, node: String
    /// In seconds, at the first level. The usual one is the median of the group, for the interval of this node if that is longer.
    let timeout, usualTimeout: Double

    private enum CodingKeys: String, CodingKey {
        case group, node
        case timeout = "threshold_seconds"
        case usualTimeout = "usual_threshold_seconds"
    }

    var name: String { "\(group)/\(node)" }
    var sentence: String {
        "\(name.escapingControls) is degraded: its timeout has grown to \(timeout.formattedDuration), "
            + "and \(usualTimeout.formattedDuration) is usual in its group"
    }

    /// The worst first.
    /// - Parameter exempt: Nodes with a policy of their own, as `group/name`.
    static func all(among nodes: [NodesAnswer.Node], at level: String, except exempt: Set<String> = []) -> [Self] {
        let measured = nodes.compactMap { node -> (group: String, name: String, timeout: Double, interval: Double)? in
            guard let group = node.group, let name = node.node, !exempt.contains("\(group)/\(name)"),
                node.state == NodeStatus.State.trusted.rawValue, node.samples >= minSamples,
                let timeout = node.levels[level]?.thresholdSeconds, let interval = node.expectedSeconds, interval > 0
            else { return nil }
            return (group, name, timeout, interval)
        }
        let degraded = Dictionary(grouping: measured, by: \.group).values.flatMap { peers in
            func median(_ values: [Double]) -> Double { values.sorted()[(values.count - 1) / 2] }
            let (timeout, intervals) = (median(peers.map(\.timeout)), median(peers.map { $0.timeout / $0.interval }))
            return peers.map {
                Self(
                    group: $0.group, node: $0.name, timeout: $0.timeout,
                    usualTimeout: max(timeout, intervals * $0.interval))
            }.filter { $0.timeout >= factor * $0.usualTimeout }
        }
        return degraded.sorted { ($1.timeout / $1.usualTimeout, $0.name) < ($0.timeout / $0.usualTimeout, $1.name) }
    }
}
