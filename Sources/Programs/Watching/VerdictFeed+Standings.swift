import PhiAccrual
import PhiClient
import PhiDetectorCluster
import PhiDetectorService
import PhiEventHooks
import PhiEvents
import PhiRequests
import PhiZeroMQ

// What the source of a feed says about suspicions that are about to get their command.

extension VerdictFeed {
    /// A suspicion is suspended if most of the detectors that answer have paused its node.
    /// - Parameter others: The other detectors of the cluster, if the feed may turn to them.
    package func standings(of suspicions: [TransitionMessage], others: [Endpoint]) -> [Standing] {
        let nodes = suspicions.map { try? NodeIdentity(group: $0.group, name: $0.node) }
        let unknown = suspicions.map { _ in Standing.unknown }
        // The detectors of a cluster share their pauses, so any of them will do.
        var sources = [others.isEmpty ? controls : others]
        var required = 1
        var isOnlyJudge = false
        switch self {
        case .cluster(let name, let etcd):
            guard let pauses = try? ClusterPauses(cluster: name, etcd: etcd).read() else { return unknown }
            return zip(nodes, suspicions).map { node, suspicion in
                guard let node, pauses.covers(node, labels: suspicion.labels) else { return .holds }
                return .suspended
            }
        case .quorum(let quorum):
            sources = controls.map { [$0] }
            required = quorum.required
        case .detector: isOnlyJudge = others.isEmpty
        case .journal: break
        }
        let answers = sources.compactMap { endpoints -> [NodesAnswer.Node?]? in
            for endpoint in endpoints {
                if let found = try? Self.describe(nodes, at: endpoint) { return found }
            }
            return nil
        }
        guard answers.count >= required else { return unknown }
        return suspicions.indices.map { index in
            let opinions = answers.compactMap { $0[index] }
            let verdict = opinions.first?.levels[suspicions[index].level]?.verdict.flatMap(Verdict.init(rawValue:))
            // The events do not show a recovery at a detector that has lost its state.
            if isOnlyJudge, verdict?.isUp == true { return .over }
            return 2 * opinions.count { $0.pause != nil } > opinions.count ? .suspended : .holds
        }
    }

    /// - Returns: Nil if the detector has just started, and may not have heard its nodes yet. A node is nil if the detector does not know it.
    private static func describe(_ nodes: [NodeIdentity?], at endpoint: Endpoint) throws -> [NodesAnswer.Node?]? {
        var client = try ControlClient(endpoint: endpoint)
        do {
            let uptime = try client.status(within: .seconds(2)).uptimeSeconds
            guard uptime > SelfObservation.reconnectionTime.nanoseconds.seconds else { return nil }
        } catch is ControlError {
            // A key for some nodes may not read the status.
        }
        var found: [NodesAnswer.Node?] = []
        for node in nodes {
            do {
                var answer: NodesAnswer?
                if let node { answer = try client.request(.node(node), within: .seconds(2)) as NodesAnswer }
                found.append(answer?.nodes.first)
            } catch is ControlError {
                found.append(nil)
            }
        }
        return found
    }
}
