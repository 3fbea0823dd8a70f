import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiTestSupport

@testable import PhiDetectorService

/// Relays, probers, and programs with their own nodes, and a detector with its incidents, in virtual time. Times are nanoseconds.
final class CarrierWorld {
    static let step = Int64.milliseconds(500)

    let links: [CarrierLink]
    private(set) var now = Int64.hours(1)
    /// The incidents that have opened or changed.
    private(set) var changes: [IncidentChange] = []
    /// When each node was last in an open incident. An incident that only grows gets its notice half a minute later.
    private(set) var lastInIncident: [String: Int64] = [:]
    /// By job, how many failed runs the detector has learned of.
    private(set) var receivedFailures: [String: Int] = [:]
    /// The summaries that have called a carrier silent, although something had just come through it.
    private(set) var blamesOfHeardCarriers: Set<String> = []

    private var lastDeliveries: [String: Int64] = [:]
    private var service: ProbedService
    private var connections = Connections()
    /// When the detector stopped, and when it starts again.
    private var downtime: Range<Int64>?
    private var lastDescriptor: Int32 = 0
    private var random: SplitMix64

    init(_ links: [CarrierLink], hold: HoldRule?, seed: UInt64) {
        var rules = RuleTable()
        rules.all.hold = hold
        self.links = links
        service = ProbedService(IncidentSettings(), rules: rules, at: Instant(nanoseconds: now))
        random = SplitMix64(seed: seed)
    }

    var openIncidents: [Incident] { service.tracker.open }

    func lastSuspicion(of node: CarriedNode) -> Int64? { service.suspicions[node.name]?.nanoseconds }

    func restartDetector(after time: Int64) {
        downtime = now..<now + time
        connections = Connections()
        for link in links { link.noteEndOfDetector() }
    }

    func run(for time: Int64) throws {
        let end = now + time
        while now < end {
            now += Self.step
            if let downtime, now >= downtime.upperBound {
                self.downtime = nil
                try service.restart(
                    after: Instant(nanoseconds: downtime.lowerBound), at: Instant(nanoseconds: now), restoresNodes: true
                )
            }
            turn()
        }
    }

    private func turn() {
        let instant = Instant(nanoseconds: now)
        var events: [Connections.Change] = []
        for link in links {
            let (deliveries, closed) = link.step(at: now, random: &random) {
                guard downtime == nil else { return nil }
                lastDescriptor += 1
                let id = Connections.ConnectionID(socket: 0, descriptor: lastDescriptor)
                events.append(.opened(id))
                return id
            }
            events += closed.map(Connections.Change.closed)
            guard let id = link.connection else { continue }
            let sender = Connections.Sender(address: link.address, isCarrier: link.role != .program)
            for delivery in deliveries { receive(delivery, at: id, from: sender) }
            if !deliveries.isEmpty { lastDeliveries[link.address] = now }
        }
        guard downtime == nil else { return }
        service.advance(to: instant)
        service.update(&connections, after: events, at: instant)
        changes += service.dequeueChanges()
        _ = service.dequeueVerdicts()
        for node in openIncidents.lazy.flatMap(\.nodes) { lastInIncident[node] = now }
        for (address, time) in lastDeliveries where now - time == Self.step {
            let blames = openIncidents.map(\.summary).filter { $0.contains("at \(address) is silent") }
            blamesOfHeardCarriers.formUnion(blames)
        }
    }

    /// As `HeartbeatIntake` does it.
    private func receive(
        _ delivery: CarrierLink.Delivery, at id: Connections.ConnectionID, from sender: Connections.Sender
    ) {
        let instant = Instant(nanoseconds: now)
        let node = delivery.node.announcement
        if service.hasStalledCarriers { connections.carriers.noteFrame(at: id) }
        switch delivery.frame {
        case .heartbeat(let heartbeat, let announces):
            guard announces else { return service.receive(heartbeat, at: instant) }
            service.receive(heartbeat, of: node, at: instant)
        case .ping(let ping):
            service.receive(ping, at: instant)
            if ping.report == .failed { receivedFailures[delivery.node.name, default: 0] += 1 }
            return connections.note(pingOf: node.key, at: id, from: sender)
        case .error(let reason): service.receive(sideFrame: reason.frame, at: instant)
        }
        connections.carriers.noteFrame(at: id)
        if !connections.isKnown(node.key, at: id) { connections.note(node.key, at: id, from: sender) }
    }
}
