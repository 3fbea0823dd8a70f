import PhiAccrual
import PhiConfiguration
import PhiEvents

@testable import WholeServiceTests

/// Nodes that keep their intervals, and a detector that can be killed.
final class SteadyNodes {
    struct Node {
        let announcement: NodeAnnouncement
        var interval: Duration
        var isJob = false
        var isAlive = true
        /// Every so many heartbeats, one is lost.
        var lossPeriod = UInt32.max
        var next = Instant(nanoseconds: 0)
        var sequence: UInt32 = 0
        var identity: NodeIdentity { announcement.identity }
    }

    var nodes: [Node]
    let service: SimulatedService
    /// The nodes that were ever suspected.
    private(set) var suspected: Set<NodeIdentity> = []

    init(intervals: [Int]) throws {
        var configuration = ServiceConfiguration()
        configuration.model = .adaptive()
        configuration.suspicion.hold = nil
        nodes = try intervals.enumerated().map {
            Node(
                announcement: try NodeAnnouncement(identity: NodeIdentity(group: "g\($0)", name: "n")),
                interval: .seconds($1))
        }
        service = try SimulatedService(
            configuration, clock: SimulatedClock(at: Instant(nanoseconds: 0)), isPrompt: true)
        service.machine.onEvent = { [unowned self] event in
            if case .transition(let change) = event, change.to == .suspected, let node = event.node {
                suspected.insert(node)
            }
        }
    }

    /// How often the present run has written what it has learned about a node.
    var writes: Int { service.run?.learnedWrites ?? 0 }

    func timeout(of node: Int) -> Duration {
        .nanoseconds(service.status(of: nodes[node].identity)?.levels[0].timeout ?? 0)
    }

    func run(for time: Duration) {
        let end = service.now + time
        while let index = nodes.indices.filter({ nodes[$0].isAlive }).min(by: { nodes[$0].next < nodes[$1].next }),
            nodes[index].next <= end
        {
            service.run(until: nodes[index].next)
            beat(index)
        }
        service.run(until: end)
    }

    func kill(for downtime: Duration) throws {
        service.kill()
        run(for: downtime)
        try service.start()
    }

    private func beat(_ index: Int) {
        let node = nodes[index]
        var heartbeat = Heartbeat(
            key: node.announcement.key, sequence: node.sequence, announcedInterval: node.interval.nanoseconds)
        heartbeat.isPing = node.isJob
        if !(node.sequence + 1).isMultiple(of: node.lossPeriod) { service.send(heartbeat, of: node.announcement) }
        nodes[index].sequence += 1
        nodes[index].next = service.now + node.interval
    }
}
