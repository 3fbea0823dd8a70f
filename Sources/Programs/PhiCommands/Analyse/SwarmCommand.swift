import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiLoadGenerator
import PhiPlainText
import PhiPlatform
import PhiZeroMQ
import Synchronization

struct SwarmCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "swarm",
        abstract: "Send the heartbeats of many simulated nodes, to test a detector.",
        discussion: """
            Some nodes can crash or pause. At the end, all nodes that did not crash send a goodbye. With --truth, the \
            command writes a CSV file with the times at which nodes started, crashed, and left, so that you can compare \
            them with the detector's events. Its header is 'node,event,at_unix_ns'.

            Example: phi swarm --nodes 1000 --every 1s --crash 10 --for 60s --seed 7 --truth truth.csv
            """)

    @Option(
        name: .customLong("to"),
        help: ArgumentHelp(
            "Endpoint of a detector to send heartbeats to (repeatable; default: PHI_HEARTBEATS, the invitation's, or tcp://127.0.0.1:7710).",
            valueName: "endpoint"))
    var toLists: [EndpointList] = []
    var to: [Endpoint] { toLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("bind"),
        help: ArgumentHelp(
            "Endpoint to bind; detectors connect to it with 'phi detect --connect' (repeatable).", valueName: "endpoint"
        ))
    var bindLists: [EndpointList] = []
    var bind: [Endpoint] { bindLists.flatMap(\.endpoints) }
    @Option(help: "Group of the nodes. They are called node-1, node-2, and so on.")
    var group = "swarm"
    @Option(help: ArgumentHelp("Number of nodes.", valueName: "number"))
    var nodes: Int
    @Option(help: ArgumentHelp("Number of connections to each detector; the nodes share them.", valueName: "number"))
    var connections = 1
    @Option(
        help: ArgumentHelp("Time between heartbeats (default 1s).", valueName: "duration"), transform: Parsing.duration)
    var every: Duration = .seconds(1)
    @Option(
        help: ArgumentHelp(
            "Time over which the starts of the nodes are spread (default: one interval).", valueName: "duration"),
        transform: Parsing.duration
    )
    var beginWithin: Duration?
    @Option(
        help: ArgumentHelp(
            "Seed for random choices: equal seeds give equal crashes, pauses, and jitter.", valueName: "number"))
    var seed: UInt64 = 1
    @Option(help: ArgumentHelp("Number of nodes that crash: they stop without a goodbye.", valueName: "number"))
    var crash = 0
    @Option(help: ArgumentHelp("Number of nodes that stop sending once, and then continue.", valueName: "number"))
    var pause = 0
    @Option(
        help: ArgumentHelp("Duration of each pause (default 2s).", valueName: "duration"), transform: Parsing.duration)
    var pauseFor: Duration = .seconds(2)
    @Option(
        help: ArgumentHelp(
            "Maximum random delay of a heartbeat; at most one interval (default: none).", valueName: "duration"),
        transform: Parsing.duration)
    var jitter: Duration?
    @Option(
        help: ArgumentHelp(
            "Share of heartbeats that are not sent, as if the network had lost them: 0 to 1.", valueName: "share"))
    var loss = 0.0
    @Option(
        name: .customLong("for"), help: ArgumentHelp("Stop after this time (default 60s).", valueName: "duration"),
        transform: Parsing.duration)
    var time: Duration = .seconds(60)
    @Option(help: ArgumentHelp("CSV file for the times at which nodes start, crash, and leave.", valueName: "file"))
    var truth: String?
    @OptionGroup(title: "Security") var keys: KeyOptions

    func validate() throws {
        _ = try Parsing.explained { try NodeIdentity(group: group, name: "node-1") }
        guard (1...10_000_000).contains(nodes) else {
            throw ValidationError("--nodes must be from 1 to 10000000, found \(nodes)")
        }
        guard (1...nodes).contains(connections) else {
            throw ValidationError("--connections must be from 1 to \(nodes), the number of nodes; found \(connections)")
        }
        guard connections == 1 || bind.isEmpty else {
            throw ValidationError(
                "--connections and --bind cannot be combined: each detector that connects opens one connection; "
                    + "use --to"
            )
        }
        guard (0...nodes).contains(crash) else {
            throw ValidationError("--crash must be from 0 to \(nodes), the number of nodes; found \(crash)")
        }
        guard (0...nodes).contains(pause) else {
            throw ValidationError("--pause must be from 0 to \(nodes), the number of nodes; found \(pause)")
        }
        guard (0...1).contains(loss) else { throw ValidationError("--loss must be from 0 to 1, found \(loss)") }
    }

    func run() async throws {
        var settings = SwarmPlan.Settings(nodes: nodes, interval: every, time: time)
        (settings.group, settings.crashes, settings.pauses, settings.seed) = (group, crash, pause, seed)
        (settings.pause, settings.jitter, settings.loss) = (pauseFor, jitter ?? .zero, loss)
        settings.beginWithin = beginWithin ?? .zero
        let plan = try SwarmPlan(settings)
        let (connect, bind) = try keys.secured(
            connect: to, bind: bind)
        try connect.reportSecurityProblems(as: .publish)
        let ledger = try Ledger(path: truth)
        let (ended, continuation) = AsyncStream<Void>.makeStream()
        raiseOpenFileLimit()
        let swarm = try Swarm(
            plan, connect: connect, bind: bind,
            connections: connections
        ) {
            ledger.write($0)
        } ended: {
            continuation.finish()
        }
        Console.note(
            "\(counted(nodes, "node")), each with a heartbeat every \(every.nanoseconds.seconds.formattedDuration), for "
                + "\(time.nanoseconds.seconds.formattedDuration); \(counted(crash, "crash", plural: "crashes")), seed \(seed)"
        )
        await untilStopped { for await _ in ended {} }
        swarm.leave()
        if let error = ledger.error { throw error }
    }

    /// The file with the ground truth. Each event is written immediately, so the file is complete up to a kill.
    private final class Ledger: Sendable {
        private struct Page: ~Copyable {
            var file: OutputFile?
            var error: CannotWrite?
        }
        private let page: Mutex<Page>

        init(path: String?) throws {
            var file = try path.map { try OutputFile(path: $0) }
            try file?.write("node,event,at_unix_ns\n")
            page = Mutex(Page(file: file, error: nil))
        }

        var error: CannotWrite? { page.withLock { $0.error } }

        func write(_ truth: Swarm.GroundTruth) {
            page.withLock { page in
                do throws(CannotWrite) {
                    try page.file?.write("\(CSVCell.written(truth.node.name)),\(truth.event.rawValue),\(truth.at)\n")
                    try page.file?.finish()
                } catch { page.error = page.error ?? error }
            }
        }
    }
}
