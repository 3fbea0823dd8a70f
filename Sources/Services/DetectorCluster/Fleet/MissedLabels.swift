import PhiAccrual
import PhiDetectorService
import PhiEvents

/// Finds the nodes whose new labels only the other detectors have heard. Pure.
struct MissedLabels: Sendable {
    /// How long this detector waits to hear the labels itself.
    private static let timeToHear = Duration.seconds(3)

    /// When the cluster has told of labels that this detector did not have.
    private var nodes: [NodeIdentity: Instant] = [:]

    mutating func note(common event: EventMessage, in rows: FleetRows, at now: Instant) {
        guard let node = event.node, let own = rows[node]?.own, own.labels != event.labels else { return }
        if event.kind == .transition || PresentLife(event) != nil { nodes[node] = now }
    }

    /// The detector has restored a node, perhaps from an old backup. The cluster's verdicts may have come before that.
    mutating func note(restored node: NodeIdentity, in rows: FleetRows, at now: Instant) {
        if rows[node]?.labels != rows[node]?.own?.labels { nodes[node] = now }
    }

    /// The requests with which the detector adopts the labels that it has missed.
    mutating func dequeueRequests(for rows: FleetRows, at now: Instant) -> [ClusterLink.Request] {
        let due = nodes.filter { now - $0.value >= Self.timeToHear }
        for node in due.keys { nodes[node] = nil }
        return due.filter { rows[$0.key]?.labels != rows[$0.key]?.own?.labels }.sortedByName().map {
            .adoptLabels(of: $0, unlessHeardAfter: $1)
        }
    }
}
