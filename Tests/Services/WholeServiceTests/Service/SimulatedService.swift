import Foundation
import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService
@testable import PhiNotifications

/// A detector on its machine, from the bytes of a heartbeat to the ledgers of its receivers, in virtual time.
///
/// It runs the code that ships: `Detection`, `Feed`, `Alerting`, the `Reconciler`, the recovery at a start, and a real state store.
/// Only threads and sockets are replaced, by `ServiceRun`. So it decides nothing itself. A crash drops the run in the middle of a
/// step, and leaves the state folder as a killed process would.
final class SimulatedService {
    let clock: SimulatedClock
    private(set) var configuration: ServiceConfiguration
    /// Nil while the detector is down.
    private(set) var run: ServiceRun?
    /// While this is set, the process takes no step, and what arrives waits in the system's queues.
    var isFrozen = false
    /// What the receivers make of a delivery.
    var deliver: (Delivery) -> Outcome = { _ in .accepted }
    /// Gets each event when it is published.
    var onEvent: ((EventMessage) -> Void)?
    var onIncident: (IncidentChange) -> Void = { _ in }
    private let isPrompt: Bool
    private var random: SplitMix64
    private var promises = ServicePromises()
    private var lastDescriptor: Int32 = 0

    /// Starts the detector, with a new state folder.
    /// - Parameter isPrompt: Whether the queues between its values delay nothing.
    init(_ configuration: ServiceConfiguration, clock: SimulatedClock, seed: UInt64 = 1, isPrompt: Bool = false) throws
    {
        self.configuration = configuration
        self.configuration.state = temporaryPath()
        self.clock = clock
        self.isPrompt = isPrompt
        random = SplitMix64(seed: seed)
        try start()
    }

    deinit { loseState() }

    var now: Instant { clock.now }

    // MARK: Its life

    func start() throws {
        guard run == nil else { return }
        isFrozen = false
        run = try ServiceRun(configuration, clock: clock, seed: random.next(), isPrompt: isPrompt, promises: promises)
        run?.onIncident = { [unowned self] in onIncident($0) }
        run?.deliver = { [unowned self] in deliver($0) }
        run?.onEvent = { [unowned self] json in
            if let onEvent, let event = try? EventMessage(json: json) { onEvent(event) }
        }
    }

    func kill() { run = nil }

    /// The process dies within its next steps, such as between a commit and its publication.
    func crash() { run?.actionsToLive = .random(in: 0..<8, using: &random) }

    /// As at SIGTERM.
    func stop() { run.take()?.stop() }

    /// Kills the detector, and removes its state folder.
    func loseState() {
        run = nil
        promises = ServicePromises()
        if let folder = configuration.state { try? FileManager.default.removeItem(atPath: folder) }
    }

    func reload(_ change: (inout ServiceConfiguration) -> Void) {
        let former = configuration
        change(&configuration)
        run?.reload(configuration.changes(from: former))
    }

    // MARK: Time

    /// When it has something to do.
    var nextStep: Instant { isFrozen ? .never : run?.nextStep ?? .never }

    /// Takes all steps that are due now.
    func turn() {
        while nextStep <= now, let run {
            do { try run.turn() } catch { self.run = nil }
        }
    }

    /// Moves the clock, which it must have to itself.
    func run(until end: Instant) {
        while nextStep <= end {
            clock.advance(to: nextStep)
            turn()
        }
        clock.advance(to: end)
    }

    // MARK: Its doors

    /// Nil while the detector is down.
    func connect(from address: String, as declaration: CarrierDeclaration? = nil) -> SimulatedConnection? {
        guard let run else { return nil }
        lastDescriptor += 1
        let connection = SimulatedConnection(descriptor: lastDescriptor, address: address, declaration: declaration)
        run.open(connection)
        return connection
    }

    /// Connections end with the run that has accepted them.
    func isOpen(_ connection: SimulatedConnection?) -> Bool { connection.flatMap { run?.isOpen($0) } == true }

    func close(_ connection: SimulatedConnection?) { if let connection, isOpen(connection) { run?.close(connection) } }

    /// - Parameter connection: Nil for a thread of the detector's process.
    func send(_ frame: [UInt8], through connection: SimulatedConnection?) {
        guard connection == nil || isOpen(connection) else { return }
        run?.receive(SimulatedFrame(bytes: frame, connection: connection))
    }

    /// - Parameter node: Nil for the compact form.
    func send(_ heartbeat: Heartbeat, of node: NodeAnnouncement?, through connection: SimulatedConnection? = nil) {
        send(HeartbeatFrame.encode(heartbeat, announcing: node), through: connection)
    }

    /// By HTTP.
    /// - Parameter answer: It is not called if the detector dies first.
    func send(_ ping: Ping, answer: @escaping @Sendable (PingOutcome) -> Void = { _ in }) { run?.receive(ping, answer) }

    /// At the control socket.
    @discardableResult
    func ask(_ request: ControlRequest) -> Inbox {
        let inbox = Inbox()
        run?.receive(ReceivedRequest(request: .success(request), sink: inbox.sink, address: nil, sender: nil))
        return inbox
    }

    /// Waits for the reply, which takes no time if the queues are prompt.
    /// - Throws: The refusal.
    func command(_ request: DetectorRequest) throws {
        let inbox = ask(.detector(request))
        while inbox.reply == nil, nextStep < .never { run(until: nextStep) }
        _ = try #require(inbox.reply).get()
    }

    /// Nil if the detector is down, or does not know the node.
    func status(of node: NodeIdentity) -> NodeStatus? {
        run?.detection.fleet.detector.status(of: NodeKey(of: node), at: now)
    }
}
