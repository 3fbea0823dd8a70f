import ChildProcesses
import CommandSupport
import DetectorService
import EventLoop
import HeartbeatProtocol
import PhiAccrual
import PhiClient
import Platform
import PlatformFoundation
import Synchronization
import Watching
import ZeroMQ

/// The demo: five nodes join, one is killed and restarted, and all leave.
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
                "mistakes         \(counted(otherSuspicions, "false suspicion"))",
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

    private let heartbeats: String
    private let every: Duration
    private let program: String
    private let subscriber: SubscriberThread
    private let seen: AsyncStream<SeenTransition>
    private let processes = Mutex<[String: ChildProcess]>([:])

    init(endpoints: ServiceEndpoints, every: Duration) throws {
        heartbeats = endpoints.heartbeats.joined()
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
        Console.note("detector at \(endpoints.heartbeats.joined()), events at \(endpoints.events.joined())")
    }

    /// - Parameter repeating: Whether to go on until the task is cancelled.
    func perform(repeating: Bool) async throws -> Report {
        var audience = TransitionWaiter(seen)
        for name in Self.names { try start(name) }
        for name in Self.names { _ = try await audience.sees(name, becoming: .trusted) }
        while repeating {
            _ = try await crash(&audience, slowly: true)
        }
        var report = try await crash(&audience, slowly: false)

        Console.note("-- stopping the nodes of the demo")
        for name in Self.names { process(name)?.terminate() }
        for name in Self.names { _ = try await audience.sees(name, becoming: .left) }
        (report.otherSuspicions, report.goodbyes) = (audience.count(of: .suspected) - 1, audience.count(of: .left))
        return report
    }

    /// Kills a node, and restarts it.
    private func crash(_ audience: inout TransitionWaiter, slowly: Bool) async throws -> Report {
        let pause = every * (slowly ? 40 : 10)
        try await Task.sleep(for: every * 15)
        Console.note("-- killing \(Self.victim) with SIGKILL")
        let killedAt = Timestamp(unixNanoseconds: WallClock.now)
        process(Self.victim)?.crash()
        let suspicion = try await audience.sees(Self.victim, becoming: .suspected)
        try await Task.sleep(for: pause)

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

    private func process(_ name: String) -> ChildProcess? { processes.withLock { $0[name] } }
}

struct SeenTransition: Sendable {
    var message: TransitionMessage
    var at: Timestamp
}

/// Waits for the transitions that the demo needs. It keeps transitions that arrive before they are waited for.
private struct TransitionWaiter {
    private var sights: AsyncStream<SeenTransition>.Iterator
    private var all: [SeenTransition] = []
    private var isTaken: [Bool] = []

    init(_ seen: AsyncStream<SeenTransition>) { sights = seen.makeAsyncIterator() }

    func count(of verdict: Verdict) -> Int { all.count { $0.message.to == verdict } }

    /// The first unused transition of a node to `verdict`.
    /// - Throws: If the task is cancelled before the transition arrives.
    mutating func sees(_ node: String, becoming verdict: Verdict) async throws -> SeenTransition {
        var index = 0
        while true {
            if index == all.count {
                guard let next = await sights.next() else { throw CancellationError() }
                all.append(next)
                isTaken.append(false)
            }
            if !isTaken[index], all[index].message.node == node, all[index].message.to == verdict {
                isTaken[index] = true
                return all[index]
            }
            index += 1
        }
    }
}
