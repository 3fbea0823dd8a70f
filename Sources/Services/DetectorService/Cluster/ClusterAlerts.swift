import EventLoop
import HeartbeatProtocol
import Incidents
import Notifications
import PhiAccrual
import PhiConfiguration
import Synchronization

/// Connects `ClusterIncidents` with the threads of a service.
package final class ClusterAlerts: Sendable {
    /// Those of the loop of incidents.
    let inputs: Mailbox<IncidentLoop.Input>
    let nodes: CommonNodes
    package let standing: Mutex<ClusterStanding>
    /// What this detector, as the sender, has yet to leave in etcd.
    package let unshared = Mutex<[UInt8]?>(nil)
    private let hasReceivers: Atomic<Bool>
    private let hasReadFeed = Atomic(false)
    /// Outputs are passed on while this is locked, so that they keep their order.
    private let incidents: Mutex<ClusterIncidents>
    private let links: ServiceLinks

    init(_ status: ClusterStatus, _ configuration: ServiceConfiguration, _ links: ServiceLinks) throws {
        let levels = configuration.levels.map(\.name)
        let nodes = CommonNodes(levels: levels)
        inputs = try Mailbox()
        self.nodes = nodes
        self.links = links
        standing = Mutex(ClusterStanding(at: links.now))
        hasReceivers = Atomic(!configuration.notify.isEmpty)
        incidents = Mutex(
            ClusterIncidents(
                cluster: status.name, detector: status.detector, levels: levels, configuration.incidents, nodes,
                at: links.now))
    }

    package var knowsVerdicts: Bool { hasReadFeed.load(ordering: .acquiring) }
    package var canSend: Bool { hasReceivers.load(ordering: .relaxed) }

    package func receive(_ item: CommonFeedItem) {
        if case .past(let event) = item { links.publisher.put(.common(.past(event))) }
        if case .incompletePast = item { return links.publisher.put(.common(.incompletePast)) }
        change { $0.receive(item, at: $1, time: $2) }
        if case .live = item, !hasReadFeed.exchange(true, ordering: .releasing) {
            links.publisher.put(.common(.stateComplete))
        }
    }

    func reload(_ configuration: ServiceConfiguration) {
        hasReceivers.store(!configuration.notify.isEmpty, ordering: .relaxed)
        change { incidents, _, _ in incidents.change(configuration.incidents) }
    }

    func change(_ body: (inout ClusterIncidents, Instant, Timestamp) -> Void) {
        incidents.withLock { incidents in
            let now = links.now
            body(&incidents, now, links.clocks.civilTime(of: now))
            let output = incidents.dequeueOutput()
            if !output.events.isEmpty { links.publisher.put(.common(.events(output.events))) }
            for input in output.inputs { inputs.put(.tracker(input)) }
        }
    }
}
