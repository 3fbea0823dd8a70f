import ArgumentParser
import PhiAccrual
import PhiChildProcesses
import PhiClient
import PhiCommandSupport
import PhiDetectorService
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiPlatformFoundation
import PhiRequests
import PhiWatching
import PhiZeroMQ
import Synchronization

/// The demo: nodes join, one is killed and restarted, a jittery one is tuned, and all leave.
final class DemoScenario: Sendable {
    struct Report: Sendable {
        var killedAt: Timestamp
        var suspicion: TransitionMessage
        var seenAt: Timestamp
        var restartedAt: Timestamp
        var recovery: TransitionMessage
        var otherSuspicions = 0
        var goodbyes = 0

        var isGood: Bool { otherSuspicions == 0 && goodbyes == DemoScenario.names.count }
        var summary: [String] {
            let detection = seconds(from: killedAt, to: suspicion.place.at)
            let event = seconds(from: suspicion.place.at, to: seenAt)
            let recovery = seconds(from: restartedAt, to: recovery.place.at)
            return [
                "",
                "detection time   \(detection.formattedDuration) from SIGKILL to suspicion "
                    + "(\(reason))",
                "event            received \(event.formattedDuration) after the suspicion",
                "recovery         \(recovery.formattedDuration) from restart to trust",
                "steady nodes     \(counted(otherSuspicions, "false suspicion"))",
                "goodbyes         \(goodbyes) of \(DemoScenario.names.count) nodes left without being suspected",
            ]
        }
        private var reason: String {
            suspicion.cause == "connection-closed"
                ? "its connection closed"
                : "its timeout was \((suspicion.threshold.seconds ?? 0).formattedDuration)"
        }
        private func seconds(from: Timestamp, to: Timestamp) -> Double {
            Double(to.unixNanoseconds - from.unixNanoseconds) / 1e9
        }
    }

    static let names = (1...5).map { "node-\($0)" }
    private static let victim = "node-3"

    /// It is the only node of its group, so that the steady nodes learn nothing from it.
    private static let jitteryGroup = "jittery"
    private static let jittery = "\(jitteryGroup)/node-1"

    private let heartbeats: String
    private let control: Endpoint
    private let allVerdicts = Mutex<[DemoVerdict]>([])
    /// Those of a scenario that has ended.
    var verdicts: [DemoVerdict] { allVerdicts.withLock { $0 } }
    private let every: Duration
    private let program: String
    private let folder: DemoFolder
    private let subscriber: SubscriberThread
    private let seen: AsyncStream<SeenTransition>
    private let processes = Mutex<[String: ChildProcess]>([:])

    init(endpoints: ServiceEndpoints, every: Duration, folder: DemoFolder) throws {
        self.folder = folder
        heartbeats = endpoints.heartbeats.joined()
        control = endpoints.control[0]
        Console.note("detector at \(endpoints.heartbeats.joined()), events at \(endpoints.events.joined())")
        Self.announce(
            "1. Subscribe: events arrive as they happen.", "watch --from \(endpoints.events[0]) --control \(control)")
        (self.every, program) = (every, try ChildProcess.ownProgram)
        let text = EventText(times: TimeText(isUTC: false, today: .now))
        let (seen, sight) = AsyncStream<SeenTransition>.makeStream()
        self.seen = seen
        subscriber = try SubscriberThread(
            events: endpoints.events[0], control: endpoints.control[0], from: .beginning
        ) { item in
            guard case .event(let message, _) = item else { return }
            Console.print(text.line(message))
            guard case .transition(let transition) = message else { return }
            sight.yield(SeenTransition(message: transition, at: Timestamp(unixNanoseconds: WallClock.now)))
        }
    }

    static func announce(_ step: String?, _ command: String) {
        Console.print((step.map { "\n\($0)" } ?? "") + "\n$ phi \(command)")
    }

    /// - Parameter repeating: Whether to go on until the task is cancelled.
    func perform(repeating: Bool) async throws -> Report {
        var audience = TransitionWaiter(seen)
        for name in Self.names { try start(name) }
        if !repeating { try startJittery() }
        for name in Self.names { _ = try await audience.sees(name, becoming: .trusted) }
        while repeating {
            _ = try await crash(&audience, slowly: true)
        }
        var report = try await crash(&audience, slowly: false)
        _ = try await audience.sees("node-1", of: Self.jitteryGroup, becoming: .trusted)
        try await tune()

        Console.note("-- stopping the nodes of the demo")
        for name in Self.names { process(name)?.terminate() }
        for name in Self.names { _ = try await audience.sees(name, becoming: .left) }
        process(Self.jittery)?.terminate()
        _ = try await audience.sees("node-1", of: Self.jitteryGroup, becoming: .left)
        allVerdicts.withLock { [all = audience.all] in $0 = all.map { DemoVerdict($0.message) } }
        (report.otherSuspicions, report.goodbyes) = (audience.count(of: .suspected) - 1, audience.count(of: .left))
        return report
    }

    /// Shows the timeouts of a steady node and of the jittery one, and gives the jittery one a longer timeout.
    private func tune() async throws {
        let client = try DetectorClient(at: control)
        var step: String? = "2. Tune: each node has learned its own threshold of φ, and so its own timeout."
        for name in ["demo/node-1", Self.jittery] {
            Self.announce(step.take(), "explain \(name) --control \(control)")
            for sentence in try await client.explain(NodeIdentity(writtenAs: name)).sentences {
                Console.print(sentence)
            }
        }
        let setting = "after=\(TimeoutBound.time((every * 20).nanoseconds))"
        let arguments = [setting, "--node", Self.jittery, "--control", control.description]
        Self.announce(nil, "tune " + arguments.joined(separator: " "))
        let request = TuneRequest(
            level: Level.suspect().name, edit: try PolicyEdit(parsing: setting),
            scope: .node(try NodeIdentity(writtenAs: Self.jittery)))
        Console.print((try await client.request(.tune(request), within: .seconds(60)) as TuneAnswer).sentence + "\n")
    }

    /// Kills a node, and restarts it.
    private func crash(_ audience: inout TransitionWaiter, slowly: Bool) async throws -> Report {
        let pause = every * (slowly ? 40 : 10)
        try await Task.sleep(for: every * 15)
        Console.note("-- killing \(Self.victim) with SIGKILL")
        let killedAt = Timestamp(unixNanoseconds: WallClock.now)
        process(Self.victim)?.crash()
        let suspicion = try await audience.sees(Self.victim, becoming: .suspected)
        if slowly {
            try await Task.sleep(for: pause)
        } else {
            let alert = try await folder.alert().map { "  | \($0)\n" }.joined()
            Console.print("\nWith 'phi detect --notify slack=URL', you would get this alert:\n\(alert)")
        }

        Console.note("-- restarting \(Self.victim)")
        let restartedAt = Timestamp(unixNanoseconds: WallClock.now)
        try start(Self.victim)
        let recovery = try await audience.sees(Self.victim, becoming: .trusted)
        try await Task.sleep(for: pause)
        return Report(
            killedAt: killedAt, suspicion: suspicion.message, seenAt: suspicion.at, restartedAt: restartedAt,
            recovery: recovery.message)
    }

    /// Terminates the processes that are still running.
    func clear() async {
        for process in processes.withLock({ Array($0.values) }) {
            process.terminate()
            await process.end()
        }
        try? subscriber.stop()  // the demo is over, so an earlier error no longer matters
    }

    private func start(_ name: String) throws {
        // The node ends by itself if this process is killed.
        let process = try ChildProcess(
            program,
            [
                "beat", "--to", heartbeats, "--group", "demo", "--node", name, "--every", "\(every.nanoseconds)ns",
                "--while", "while kill -0 \(getpid()) 2>/dev/null; do sleep 1; done",
            ])
        processes.withLock { $0[name] = process }
    }

    private func startJittery() throws {
        let interval = "\(every.nanoseconds)ns"
        // The time limit ends it if this process is killed.
        let limit = "\((every * 60 + .seconds(60)).nanoseconds)ns"
        let options = [
            "--group", Self.jitteryGroup, "--nodes", "1", "--every", interval, "--jitter", interval, "--loss", "0.3",
        ]
        // What the swarm says about itself would seem to describe the whole demo.
        let nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC)
        defer { close(nowhere) }
        let process = try ChildProcess(
            program, ["swarm", "--to", heartbeats, "--for", limit] + options, output: nowhere)
        processes.withLock { $0[Self.jittery] = process }
    }

    private func process(_ name: String) -> ChildProcess? { processes.withLock { $0[name] } }
}

struct SeenTransition: Sendable {
    var message: TransitionMessage
    var at: Timestamp
}

/// Waits for the transitions that the demo needs. It keeps transitions that arrive before they are waited for.
private struct TransitionWaiter {
    private var sights: AsyncStream<SeenTransition>.Iterator
    private(set) var all: [SeenTransition] = []
    private var isTaken: [Bool] = []

    init(_ seen: AsyncStream<SeenTransition>) { sights = seen.makeAsyncIterator() }

    /// Among the steady nodes.
    func count(of verdict: Verdict) -> Int { all.count { $0.message.to == verdict && $0.message.group == "demo" } }

    /// The first unused transition of a node to `verdict`.
    /// - Throws: If the task is cancelled before the transition arrives.
    mutating func sees(_ node: String, of group: String = "demo", becoming verdict: Verdict) async throws
        -> SeenTransition
    {
        var index = 0
        while true {
            if index == all.count {
                guard let next = await sights.next() else { throw CancellationError() }
                all.append(next)
                isTaken.append(false)
            }
            if !isTaken[index], all[index].message.group == group, all[index].message.node == node,
                all[index].message.to == verdict
            {
                isTaken[index] = true
                return all[index]
            }
            index += 1
        }
    }
}
