import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiDetectorCluster
import PhiDurableFiles
import PhiEventLoop
import PhiPlatform
import PhiWatching

struct LeadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lead",
        abstract: "Print the leader of a group (needs etcd), and run a command on the leader.",
        discussion: """
            The leader is the node of the group that has been trusted longest without a restart. Each leader has a higher \
            fencing token than all before it. A former leader may wake up after a freeze, so make your database refuse lower tokens.

            The command of --exec starts for each leader, with the variables PHI_LEADER and PHI_LEADER_TOKEN. With --node, it \
            starts only when that node leads, after --start-delay. The command and all processes that it started get SIGTERM when \
            the lead ends, when etcd has not answered for five seconds, or when 'phi lead' ends or is killed. SIGKILL follows two \
            seconds later. If the command fails before that, 'phi lead' exits with status 1.

            With --node, 'phi lead' claims the token in etcd, or warns that it may not. A claimed token belongs to one start \
            of the command, so a second 'phi lead' for the same node and job waits. To run several commands on the leader, give each \
            its own --job. If the leader's last 'phi lead' ends, or loses etcd for ten seconds, another node leads.

            If you stop 'phi lead' while it holds its claim, SIGKILL waits for up to --stop-timeout, as long as the node still \
            leads and reaches etcd. The next leader then starts its command at once.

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
    @Option(
        help: ArgumentHelp(
            "With --node: a name for this command, which is the same on all nodes. "
                + "Commands with different names run side by side, and each has its own tokens.",
            valueName: "name"))
    var job: String?
    @Option(
        help: ArgumentHelp(
            "With --node: how long the node must lead before the command starts. "
                + "With less than the default of 8s, the command of a former leader may still run.",
            valueName: "duration"), transform: { text in try Parsing.explained { try Duration(parsing: text) } })
    var startDelay: Duration?
    @Option(
        help: ArgumentHelp(
            "With --node: how long the command may take to finish when 'phi lead' is stopped (default 30s).",
            valueName: "duration"), transform: Parsing.duration)
    var stopTimeout: Duration?
    @Flag(help: "With --node: when the command ends by itself, give up the lead and exit.")
    var resign = false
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
        let optionsOfNode = [
            ("--resign", resign), ("--start-delay", startDelay != nil), ("--stop-timeout", stopTimeout != nil),
            ("--job", job != nil),
        ]
        if node == nil, let (option, _) = optionsOfNode.first(where: \.1) {
            throw ValidationError("\(option) is about the command of one node: add --node and --exec")
        }
        if let job, let reason = NodeIdentity.invalidity(ofName: job) {
            throw ValidationError(InvalidName(part: "job", text: job, reason: reason).description)
        }
    }

    func run() async throws {
        guard let (name, etcd) = try cluster.access(isInsecure: KeyOptions.isInsecure(flag: insecure)) else {
            throw ValidationError("leaders need a cluster: add --cluster and --etcd")
        }
        let signals = await trapStopSignals()
        if command != nil { Console.neverBlock() }  // the job must start and stop although nobody reads the output
        let (inputs, mailbox) = AsyncStream<LeadRun.Input>.makeStream()
        let candidate = node.map { node in
            Candidate(
                id: String(UInt64.random(in: 0 ... .max), radix: 16), node: node, host: Machine.name, pid: getpid(),
                job: job, command: fingerprint([command ?? ""]))
        }
        var run = LeadRun(self, as: candidate, mailbox: mailbox)
        let thread = try SubscriberThread { [group, jobState = run.jobState] stop in
            defer { mailbox.yield(.stop) }
            try LeaderFeed(group: group, cluster: name, etcd: etcd, stop: stop).run(
                for: candidate, job: { jobState.value.withLock { $0 } }, deliver: { mailbox.yield(.feed($0)) })
        }
        let stopping = Task { [time] in
            await untilStopped(by: signals) { try? await Task.sleep(for: time ?? .forever) }
            mailbox.yield(.stop)
        }
        let ending = await run.follow(inputs)
        if resign, let leader = ending?.leader {
            do {
                try LeaderFeed(group: group, cluster: name, etcd: etcd, stop: try WakeUp()).resign(leader)
            } catch {
                let sentence =
                    "\(leader.node) leads until its heartbeats end, because it cannot resign in etcd: \(error)"
                if ending?.wasClaimed != true { Console.note(sentence) }
            }
        }
        stopping.cancel()
        try thread.stop()
        if ending?.isFailure == true { throw ExitCode(1) }
    }
}
