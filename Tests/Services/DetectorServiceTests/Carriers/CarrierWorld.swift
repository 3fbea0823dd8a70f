import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiTestSupport

@testable import WholeServiceTests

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
    /// For each node, when the first level has last suspected it.
    private var suspicions: [String: Int64] = [:]
    private let service: SimulatedService
    /// Nil while the detector runs.
    private var nextStart: Int64?
    private var random: SplitMix64

    init(_ links: [CarrierLink], hold: HoldRule?, seed: UInt64) throws {
        var configuration = ServiceConfiguration()
        configuration.model = .adaptive()
        configuration.suspicion.hold = hold
        self.links = links
        service = try SimulatedService(
            configuration, clock: SimulatedClock(at: Instant(nanoseconds: now)), isPrompt: true)
        random = SplitMix64(seed: seed)
        service.machine.onIncident = { [unowned self] in changes.append($0) }
        service.machine.onEvent = { [unowned self] event in
            guard case .transition(let change) = event, change.level == "suspect", change.to == .suspected else {
                return
            }
            suspicions["\(change.group)/\(change.node)"] = service.now.nanoseconds
        }
    }

    var openIncidents: [Incident] { service.run?.openIncidents ?? [] }

    func lastSuspicion(of node: CarriedNode) -> Int64? { suspicions[node.name] }

    func restartDetector(after time: Int64) {
        service.stop()
        nextStart = now + time
        for link in links { link.noteEndOfDetector() }
    }

    func run(for time: Int64) throws {
        let end = now + time
        while now < end {
            now += Self.step
            service.run(until: Instant(nanoseconds: now))
            if now >= nextStart ?? .max {
                nextStart = nil
                try service.start()
            }
            turn()
        }
    }

    private func turn() {
        for link in links {
            let declaration: CarrierDeclaration? = link.role == .program ? nil : link.isRelay ? .relay : .prober
            let (deliveries, closed) = link.step(at: now, random: &random) {
                service.connect(from: link.address, as: declaration)
            }
            closed.forEach(service.close)
            guard let connection = link.connection else { continue }
            for delivery in deliveries { send(delivery, through: connection) }
            if !deliveries.isEmpty { lastDeliveries[link.address] = now }
        }
        service.turn()
        for node in openIncidents.lazy.flatMap(\.nodes) { lastInIncident[node] = now }
        for (address, time) in lastDeliveries where now - time == Self.step {
            let blames = openIncidents.map(\.summary).filter { $0.contains("at \(address) is silent") }
            blamesOfHeardCarriers.formUnion(blames)
        }
    }

    private func send(_ delivery: CarrierLink.Delivery, through connection: SimulatedConnection) {
        switch delivery.frame {
        case .heartbeat(let heartbeat, let announces):
            service.send(heartbeat, of: announces ? delivery.node.announcement : nil, through: connection)
        case .ping(let ping):
            for frame in ping.frames { service.send(frame, through: connection) }
            if ping.report == .failed { receivedFailures[delivery.node.name, default: 0] += 1 }
        case .error(let reason): service.send(reason.frame, through: connection)
        }
    }
}
