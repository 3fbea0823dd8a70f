import PhiAccrual
import PhiChildProcesses
import PhiCommandSupport
import PhiDetectorCluster
import PhiEventLoop
import PhiEvents
import Synchronization

/// Carries out what `Leadership` decides: prints the leaders, and starts and stops the job.
struct LeadRun {
    enum Input: Sendable {
        case feed(LeaderFeed.Item)
        case jobEnded(GuardedJob.Ending)
        case tick, stop
    }
    /// The job has ended by itself, and that ends the program.
    struct Ending {
        let leader: Leader
        let isFailure: Bool
        /// If so, the detectors pass the lead on when the program ends.
        let wasClaimed: Bool
    }
    final class SharedState: Sendable { let value = Mutex(LeaderFeed.JobState()) }

    /// For the thread that talks to etcd.
    let jobState = SharedState()
    private let options: LeadCommand
    /// Nil without `--node`.
    private let candidate: Candidate?
    private let mailbox: AsyncStream<Input>.Continuation
    private var leadership: Leadership
    private var job: (processes: GuardedJob, leader: Leader)?
    private var problems = ReportedProblems()
    private var ending: Ending?

    init(_ options: LeadCommand, as candidate: Candidate?, mailbox: AsyncStream<Input>.Continuation) {
        self.candidate = candidate
        (self.options, self.mailbox) = (options, mailbox)
        leadership = Leadership(
            hasJob: options.command != nil, node: options.node,
            startDelay: options.startDelay ?? Leadership.safeStartDelay)
    }

    /// Returns when the job is gone. Nil after `stop`.
    mutating func follow(_ inputs: AsyncStream<Input>) async -> Ending? {
        var (isStopping, nextTick) = (false, tick())
        defer { nextTick.cancel() }
        for await input in inputs {
            switch input {
            case .stop:
                isStopping = true
                apply(
                    leadership.beginPlannedStop(
                        within: options.stopTimeout ?? Leadership.timeToFinish, at: BootClock.now))
            case .jobEnded(let how):
                if let leader = job.take()?.leader { noteEnd(isStopping ? .stopped : how, of: leader) }
            case .feed(.answer(let leader, let claim, let asked)):
                problems = ReportedProblems()
                apply(leadership.receive(leader, claim: claim, asked: asked, at: BootClock.now))
            case .feed(.problem(let problem)): if problems.note(problem) { Console.note(problem) }
            case .feed(.note(let sentence)): Console.note(sentence)
            case .tick:
                apply(leadership.advance(to: BootClock.now))
                nextTick = tick()
            }
            jobState.value.withLock {
                $0.spentToken = leadership.spentToken
                $0.endedToken = leadership.endedToken
                $0.hasFailed = ending?.isFailure == true
            }
            if job == nil, isStopping || ending != nil { break }
        }
        return ending
    }

    private func tick() -> Task<Void, Never> {
        Task { [mailbox] in
            try? await Task.sleep(for: .milliseconds(100))
            mailbox.yield(.tick)
        }
    }

    private mutating func apply(_ actions: [Leadership.Action]) {
        for action in actions {
            switch action {
            case .announce(let leader): Console.print(line(for: leader))
            case .announceUnknown: Console.note("the leader is unknown until etcd answers")
            case .refuse(let leader, let highest):
                Console.note(
                    "ignoring the leader \(leader.node.escapingControls) with token \(leader.token), which is not above "
                        + "\(highest): etcd has lost data. If no higher token follows, restart 'phi lead'")
            case .wait(let time):
                Console.note(
                    "the command starts in \(time.nanoseconds.seconds.formattedDuration), "
                        + "so that a former leader can stop first")
            case .giveWay(let other): Console.note(reason(toWaitFor: other).escapingControls)
            case .start(let leader, let deadline): start(for: leader, until: deadline)
            case .extend(let deadline): job?.processes.extend(to: deadline)
            case .askToFinish: job?.processes.askToFinish()
            case .stop: job?.processes.stop()
            }
        }
    }

    private func reason(toWaitFor other: Candidate) -> String {
        let remedy =
            candidate?.differsInCommand(from: other) == true
            ? "That process has another command. " + Candidate.adviceOnOtherCommand
            : "Unless that process has just ended, give each machine its own --node"
        return
            "the command waits, because process \(other.pid) on \(other.host) also runs as \(other.node), and has claimed "
            + "the job. \(remedy)"
    }

    private mutating func start(for leader: Leader, until deadline: Instant) {
        do {
            let processes = try GuardedJob(
                options.command ?? "", environment: ["PHI_LEADER": leader.node, "PHI_LEADER_TOKEN": "\(leader.token)"],
                until: deadline, stopTimeout: Leadership.stopTimeout
            ) { [mailbox] in mailbox.yield(.jobEnded($0)) }
            job = (processes, leader)
        } catch {
            fail("could not be started: \(error.reason)", leader)
        }
    }

    private mutating func noteEnd(_ how: GuardedJob.Ending, of leader: Leader) {
        guard leadership.noteEndOfJob(wasStopped: how == .stopped) else { return }
        switch how {
        case .exited(0):
            let keeps = options.node == nil ? "" : "; the node keeps the lead without it (--resign gives it up)"
            Console.note("the command of --exec ended with exit status 0" + (options.resign ? "" : keeps))
            if options.resign { end(under: leader, isFailure: false) }
        case .exited(let status): fail("ended with exit status \(status)", leader)
        case .guardKilled(let signal): fail("was killed, because signal \(signal) ended its parent process", leader)
        case .stopped: break
        }
    }

    private mutating func fail(_ reason: String, _ leader: Leader) {
        Console.error("the command of --exec \(reason)")
        end(under: leader, isFailure: true)
    }

    /// The leader's own token may differ from that of the job.
    private mutating func end(under leader: Leader, isFailure: Bool) {
        ending = Ending(leader: leadership.leader ?? leader, isFailure: isFailure, wasClaimed: leadership.hasClaim)
    }

    private func line(for leader: Leader?) -> [UInt8] {
        struct Line: Encodable { let group: String, node: String?, token: Int64?, labels: [String: String]? }
        let group = options.group
        if options.json || !Console.isTerminal {
            let line = Line(group: group, node: leader?.node, token: leader?.token, labels: leader?.labels)
            return (try? WireJSON.encode(line)) ?? []
        }
        let text = leader.map { "\($0.node) leads \(group), with token \($0.token)" } ?? "\(group) has no leader"
        return Array(text.escapingControls.utf8)
    }
}
