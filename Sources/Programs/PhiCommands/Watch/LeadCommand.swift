import ArgumentParser
import ChildProcesses
import CommandSupport
import DetectorCluster
import Foundation
import HeartbeatProtocol
import PhiAccrual
import Platform
import Synchronization

struct LeadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lead",
        abstract: "Print the leader of a group (needs etcd), and run a command on the leader.",
        discussion: """
            The leader is the node of the group that has been trusted longest without a restart. Each leader has a higher \
            fencing token than all before it. A former leader may still be running, so make your database refuse lower tokens.

            The command of --exec starts for each leader, with the variables PHI_LEADER and PHI_LEADER_TOKEN. With --node, it \
            starts only when that node leads. It gets SIGTERM when the lead ends or etcd has not answered for about five seconds, \
            and SIGKILL two seconds later. If it fails before that, 'phi lead' exits with status 1.

            Example: phi lead --cluster shop --etcd http://127.0.0.1:2379 --group cron --node cron-1 --exec ./scheduler
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: "Group whose leader to follow.")
    var group: String
    @Option(help: "Run the command only while this node of the group leads.")
    var node: String?
    @Option(
        name: .customLong("exec"), help: ArgumentHelp("Run this shell command for each leader.", valueName: "command"))
    var command: String?
    @Flag(help: "Print one JSON object per line, as in a pipe.")
    var json = false
    @Option(
        name: .customLong("for"), help: ArgumentHelp("Stop after this time.", valueName: "duration"),
        transform: Parsing.duration)
    var time: Duration?
    @Flag(help: "Allow http:// to etcd on other machines.")
    var insecure = false

    func validate() throws {
        _ = try Parsing.explained { try NodeIdentity(group: group, name: node ?? "any") }
        if node != nil, command == nil { throw ValidationError("--node says where the command runs: add --exec") }
    }

    func run() async throws {
        guard let (name, etcd) = try cluster.access(isInsecure: KeyOptions.isInsecure(flag: insecure)) else {
            throw ValidationError("leaders need a cluster: add --cluster and --etcd")
        }
        let signals = await trapStopSignals()
        if command != nil { Console.neverBlock() }  // the job must stop although nobody reads the output
        let (items, feed) = AsyncStream<LeaderFeed.Item>.makeStream()
        let thread = try SubscriberThread { [group] stop in
            defer { feed.finish() }
            try LeaderFeed(group: group, cluster: name, etcd: etcd, stop: stop).run { feed.yield($0) }
        }
        let first = FirstProblem()
        await untilStopped(by: signals) { [self] in
            await withTaskGroup { tasks in
                tasks.addTask { try? await Task.sleep(for: time ?? .forever) }
                tasks.addTask {
                    await follow(items) {
                        first.note(ExitCode(1))
                        feed.finish()
                    }
                }
                await tasks.next()
                tasks.cancelAll()
            }
        }
        try thread.stop()
        if let error = first.error { throw error }
    }

    private func follow(_ items: AsyncStream<LeaderFeed.Item>, fail: @escaping @Sendable () -> Void) async {
        var (job, problems) = (LeaderJob?.none, ReportedProblems())
        for await item in items {
            switch item {
            case .problem(let problem): if problems.note(problem) { Console.note(problem) }
            case .unknown:
                Console.note("the leader is unknown until etcd answers")
                await job.take()?.stop()
            case .leader(let leader):
                problems = ReportedProblems()
                await job.take()?.stop()
                Console.print(line(for: leader))
                guard let leader, let command, node.map({ $0.utf8.elementsEqual(leader.node.utf8) }) ?? true else {
                    continue
                }
                job = LeaderJob(command, for: leader, fail: fail)
            }
        }
        await job?.stop()
    }

    private func line(for leader: Leader?) -> [UInt8] {
        struct Line: Encodable { let group: String, node: String?, token: Int64?, labels: [String: String]? }
        if json || !Console.isTerminal {
            return
                (try? WireJSON.encode(
                    Line(group: group, node: leader?.node, token: leader?.token, labels: leader?.labels))) ?? []
        }
        let text = leader.map { "\($0.node) leads \(group), with token \($0.token)" } ?? "\(group) has no leader"
        return Array(text.escapingControls.utf8)
    }
}

/// The command for one leader.
private final class LeaderJob: Sendable {
    private let running = RunningCommands()
    private let isStopping = Atomic(false)
    private let ended = DispatchGroup()

    /// - Parameter fail: Called if the command fails before it is stopped.
    init(_ command: String, for leader: Leader, fail: @escaping @Sendable () -> Void) {
        ended.enter()
        // Waiting for a process blocks a thread, and the threads of Swift's pool must not block.
        Thread.detachNewThread { [self] in
            defer { ended.leave() }
            let ending = TimedCommand(line: command, timeLimit: .forever).run(
                environment: ["PHI_LEADER": leader.node, "PHI_LEADER_TOKEN": "\(leader.token)"], in: running)
            guard !ending.isGood, !isStopping.load(ordering: .sequentiallyConsistent) else { return }
            Console.error("the command of --exec \(ending)")
            fail()
        }
    }

    func stop() async {
        isStopping.store(true, ordering: .sequentiallyConsistent)
        running.endAll()
        DispatchQueue.global().asyncAfter(deadline: .now() + 2) { [running] in running.endAll() }  // now with SIGKILL
        await withCheckedContinuation { continuation in ended.notify(queue: .global()) { continuation.resume() } }
    }
}
