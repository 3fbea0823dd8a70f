import Foundation
import PhiAccrual
import PhiConfiguration
import PhiDurableFiles
import PhiEvents
import PhiRequests
import PhiStateStore
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster
@testable import PhiDetectorService

/// A detector on its machine, from the bytes of a heartbeat to the ledgers of its receivers, in virtual time.
///
/// It runs the code that ships: `Detection`, `Feed`, `Alerting`, the `Reconciler`, the `ClusterPart`, the recovery at a start, and a
/// real state store. Only threads and sockets are replaced, by `ServiceRun`. So it decides nothing itself. A crash drops the run in
/// the middle of a step, and leaves the state folder as a killed process would. Those beside the same etcd form a cluster.
final class SimulatedService: SimulatedProcess {
    let machine: SimulatedMachine
    private(set) var configuration: ServiceConfiguration
    /// Nil while the detector is down.
    private(set) var run: ServiceRun?
    /// Why its cluster has refused its last run.
    private(set) var refusal: String?
    /// While this is set, the process takes no step, and what arrives waits in the system's queues.
    var isFrozen = false
    private let folder = temporaryPath()
    private var random: SplitMix64
    private var lastDescriptor: Int32 = 0

    /// Starts the detector, with a new state folder.
    init(_ configuration: ServiceConfiguration, on machine: SimulatedMachine, seed: UInt64 = 1) throws {
        self.configuration = configuration
        self.configuration.state = folder
        self.configuration.cluster.name = machine.etcd == nil ? nil : "c"
        self.machine = machine
        random = SplitMix64(seed: seed)
        try start()
    }

    /// - Parameter isPrompt: Whether the queues between its values delay nothing.
    convenience init(
        _ configuration: ServiceConfiguration, clock: SimulatedClock, seed: UInt64 = 1, isPrompt: Bool = false
    ) throws {
        try self.init(configuration, on: SimulatedMachine(clock: clock, isPrompt: isPrompt), seed: seed)
    }

    deinit { loseState() }

    var now: Instant { machine.clock.now }
    var name: String { configuration.cluster.detectorName }
    /// Nil while it is down, and outside a cluster.
    var cluster: ClusterThreads? { run?.cluster }

    // MARK: Its life

    func start() throws {
        guard run == nil else { return }
        isFrozen = false
        run = try ServiceRun(configuration, on: machine, seed: random.next())
    }

    func kill() { run = nil }

    /// The process dies within its next steps, such as between a commit and its publication.
    func crash() { run?.fuse.actionsLeft = .random(in: 0..<8, using: &random) }

    /// As at SIGTERM.
    func stop() { run.take()?.stop() }

    /// Kills the detector, and removes its state folder.
    func loseState() {
        run = nil
        machine.promises.forgetEarlierRuns()
        machine.passedTokens = [:]
        try? FileManager.default.removeItem(atPath: folder)
    }

    /// As `phi backup`.
    func backUp() throws -> [UInt8] {
        let file = try Backup.make(of: try #require(run?.stores.own?.store), journal: run?.stores.ofJournal?.store)
        return try #require(file.bytes(upTo: file.size))
    }

    /// Kills the detector, and runs `phi restore`.
    func restore(_ backup: [UInt8]) throws {
        run = nil
        machine.promises.forgetEarlierRuns()
        let path = temporaryPath()
        defer { try? FileManager.default.removeItem(atPath: path) }
        try Data(backup).write(to: URL(fileURLWithPath: path))
        _ = try Backup.restore(path, into: folder, at: UInt64(machine.clocks.wall() / 1_000_000))
    }

    func reload(_ change: (inout ServiceConfiguration) -> Void) {
        let former = configuration
        change(&configuration)
        run?.reload(configuration.changes(from: former))
    }

    // MARK: Time

    var nextStep: Instant { isFrozen ? .never : run?.nextStep ?? .never }

    func turn() {
        while nextStep <= now, let run {
            do { try run.turn() } catch {
                refusal = run.cluster?.refusal?.description
                self.run = nil
            }
        }
    }

    /// Moves the clock, which it must have to itself.
    func run(until end: Instant) { machine.clock.run([self], until: end) }

    // MARK: Its doors

    /// Nil while nodes do not reach it.
    private var reachedRun: ServiceRun? { machine.isCutFromNodes ? nil : run }

    /// Nil while nodes do not reach it.
    func connect(from address: String, as declaration: CarrierDeclaration? = nil) -> SimulatedConnection? {
        guard let run = reachedRun else { return nil }
        lastDescriptor += 1
        let connection = SimulatedConnection(descriptor: lastDescriptor, address: address, declaration: declaration)
        run.sockets.open(connection)
        return connection
    }

    /// Connections end with the run that has accepted them.
    func isOpen(_ connection: SimulatedConnection?) -> Bool {
        connection.flatMap { run?.sockets.connections.contains($0) } == true
    }

    func close(_ connection: SimulatedConnection?) { if let connection { reachedRun?.sockets.close(connection) } }

    /// - Parameter connection: Nil for a thread of the detector's process.
    func send(_ frame: [UInt8], through connection: SimulatedConnection?) {
        reachedRun?.sockets.receive(SimulatedFrame(bytes: frame, connection: connection))
    }

    /// - Parameter node: Nil for the compact form.
    func send(_ heartbeat: Heartbeat, of node: NodeAnnouncement?, through connection: SimulatedConnection? = nil) {
        send(HeartbeatFrame.encode(heartbeat, announcing: node), through: connection)
    }

    /// From a node that has a machine and a connection to itself. The connection stays open.
    func send(_ heartbeat: Heartbeat, from node: NodeAnnouncement) {
        guard let run = reachedRun else { return }
        if run.sockets.ownConnections[node.key] == nil {
            let number = node.identity.description.utf8.reduce(0) { ($0 * 251 + Int($1)) % 0xFF_FFFF }
            let connection = connect(from: "10.\(number >> 16).\(number >> 8 & 255).\(number & 255)")
            run.sockets.ownConnections[node.key] = connection
        }
        send(heartbeat, of: node, through: run.sockets.ownConnections[node.key])
    }

    /// By HTTP.
    func send(_ call: HeartbeatCall) {
        reachedRun?.sockets.calls.append(CallInbox.Entry(call: call))
        reachedRun?.sockets.isCalled = true
    }

    /// By HTTP.
    /// - Parameter answer: It is not called if the detector dies first.
    func send(_ ping: Ping, answer: @escaping @Sendable (PingOutcome) -> Void = { _ in }) {
        reachedRun?.receive(ping, answer)
    }

    /// By ZeroMQ, by which it may reach other detectors too.
    func broadcast(_ ping: Ping) { for frame in ping.frames { send(frame, through: nil) } }

    /// At the control socket.
    @discardableResult
    func ask(_ request: ControlRequest) -> Inbox {
        let inbox = Inbox()
        run?.sockets.requests.append(
            ReceivedRequest(request: .success(request), sink: inbox.sink, address: nil, sender: nil))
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
