import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiDetectorHTTP
import PhiDetectorService
import Synchronization

struct DemoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Show events, tuning, and a replay on this machine, in one terminal.",
        discussion: """
            The demo runs a detector, five steady nodes, and a jittery one, which communicate over real sockets. It kills a \
            node (SIGKILL), shows its alert, and restarts it. Then it tunes the jittery node and replays the recording. It prints the command for each \
            step. The exit status is 0 if the detector reported the crash and the recovery, suspected no other steady node, and \
            the replay gave the same verdicts. The first line is the address of the detector's live page.
            """)

    @Option(
        help: ArgumentHelp("Time between heartbeats (default 200ms).", valueName: "duration"),
        transform: Parsing.duration)
    var every: Duration = .milliseconds(200)

    @Flag(help: "Repeat the crash and the restart until you press Ctrl-C, so that you can look at the page.")
    var keepRunning = false

    private static let minTimeLimit: Duration = .seconds(60)

    func run() async throws {
        var configuration = ServiceConfiguration()
        configuration.heartbeats = ["tcp://127.0.0.1:*"]
        configuration.events = ["tcp://127.0.0.1:*"]
        configuration.control = ["tcp://127.0.0.1:*"]
        // Of the default levels the first: the second one would suspect the killed node after its restart.
        configuration.policies = PolicyTable(levels: Array(configuration.levels.prefix(1)))
        let folder = try DemoFolder()
        defer { folder.remove() }
        if !keepRunning { configuration.record = RecordingBounds(folder: folder.recording) }
        configuration.notify = [try folder.receiver()]
        configuration.incidents.after = .seconds(1)
        let http = try await HTTPServer(at: .anyPort, access: .localOnly)
        defer { http.stop() }
        let detector = try DetectorService(
            configuration, http: .bound(address: http.address.description),
            logger: LogFormat.logfmt.logger(label: "phi.demo", level: .warning))
        http.show(yaml: [
            "# The demo has the default settings, with free ports, only the first level, and alerts after 1 s."
        ])
        http.serve(detector.monitor)
        Console.note("live page at http://\(http.address)/" + (keepRunning ? "" : " (--keep-running keeps it open)"))
        let play = try DemoScenario(endpoints: detector.endpoints, every: every, folder: folder)
        let outcome = Outcome()
        await untilStopped {
            await withTaskGroup { group in
                group.addTask {
                    do {
                        outcome.set(.success(try await play.perform(repeating: keepRunning)))
                    } catch is CancellationError {
                        // The outcome stays nil: a signal arrived, or the time is over.
                    } catch { outcome.set(.failure(error)) }
                }
                group.addTask { try? await Task.sleep(for: keepRunning ? .forever : Self.minTimeLimit + every * 60) }
                await group.next()
                group.cancelAll()
            }
        }
        await play.clear()
        detector.stop()
        guard let report = try outcome.get() else {
            if keepRunning { return }
            throw Unfinished()
        }
        let isSame = try folder.replay().map(DemoVerdict.init) == play.verdicts
        for line in report.summary { Console.print(line) }
        Console.print(
            "replay           \(isSame ? "the same" : "differs from the") \(counted(play.verdicts.count, "verdict"))")
        if !report.isGood || !isSame { throw ExitCode(1) }
    }

    private struct Unfinished: Error, CustomStringConvertible {
        var description: String { "the demo did not finish: it was interrupted, or the machine is too busy" }
    }

    private final class Outcome: Sendable {
        private let result = Mutex<Result<DemoScenario.Report, any Error>?>(nil)
        func set(_ value: Result<DemoScenario.Report, any Error>) { result.withLock { $0 = value } }
        func get() throws -> DemoScenario.Report? { try result.withLock { $0 }?.get() }
    }
}
