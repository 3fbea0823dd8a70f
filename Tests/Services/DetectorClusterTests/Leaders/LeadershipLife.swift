import PhiAccrual

@testable import PhiDetectorCluster

/// A random life of three machines that run `phi lead` without the right to claim, in virtual time.
///
/// The lead moves at any moment, also away from a machine that is well. Machines are cut off, answers are slow, `phi lead` is killed
/// or frozen, jobs end or ignore SIGTERM, and etcd is restored.
struct LeadershipLife {
    /// What a `JobGuard` does.
    private struct Job {
        var deadline: Instant
        /// Time from SIGTERM to its end.
        let slowness: Duration
        /// The run of `phi lead` that started it.
        let run: Int
        var isStopping = false
        var endsByItself = false
    }
    private struct Request {
        let asked: Instant
        let readAt: Instant
        let arrival: Instant
        var answer: Leader??
    }
    private struct Machine {
        let name: String
        var leadership: Leadership
        var run = 0
        var jobs: [Job] = []
        var request: Request?
        var nextRequest = Instant(nanoseconds: 0)
        var cutUntil = Instant(nanoseconds: 0)
        var frozenUntil = Instant(nanoseconds: 0)
        /// Whether each job that has ended was stopped, until `phi lead` learns of it.
        var endings: [Bool] = []
        /// Of this run.
        var announced: Leader?
    }

    private(set) var faults: Set<String> = []
    private(set) var startedJobs = 0
    private let startDelay: Duration
    private var random: SplitMix64
    private var machines: [Machine]
    private var now = Instant(nanoseconds: 0)
    private var leader: Leader?
    private var snapshot: Leader?
    private var lastToken: Int64 = 0
    private var lastElection = Instant(nanoseconds: 0)
    private var nextRestore = Instant(nanoseconds: 0)

    private static let step = Duration.milliseconds(100)

    init(seed: UInt64, startDelay: Duration = Leadership.safeStartDelay) {
        (random, self.startDelay) = (SplitMix64(seed: seed), startDelay)
        machines = ["a", "b", "c"].map {
            Machine(name: $0, leadership: Leadership(hasJob: true, node: $0, startDelay: startDelay))
        }
        for _ in 0..<3 {
            for _ in 0..<1500 {
                injectFault()
                advance()
            }
            checkRecovery()
        }
    }

    /// Once all is calm, the leader's job runs, and is not interrupted.
    private mutating func checkRecovery() {
        for index in machines.indices { machines[index].cutUntil = now }
        elect(machines.randomElement(using: &random)?.name)
        for _ in 0..<250 { advance() }
        let before = startedJobs
        for _ in 0..<100 { advance() }
        if machines.filter({ !$0.jobs.isEmpty }).map(\.name) != [leader?.node] {
            faults.insert("the leader has no job")
        }
        if startedJobs != before { faults.insert("a job was interrupted without a reason") }
    }

    private mutating func time(upTo seconds: Int) -> Duration {
        .milliseconds(Int.random(in: 0...seconds * 1000, using: &random))
    }

    private mutating func elect(_ node: String?) {
        // Often, a restore undoes just the last election.
        if Bool.random(using: &random) { snapshot = leader }
        (lastToken, lastElection) = (lastToken + 1, now)
        leader = node.map { Leader(node: $0, token: lastToken, labels: [:]) }
    }

    private mutating func injectFault() {
        let index = Int.random(in: machines.indices, using: &random)
        switch Int.random(in: 0..<1000, using: &random) {
        case 0..<3: elect(machines[index].name)
        case 3: elect(nil)
        case 4..<7:
            // A split: the leader cannot learn that it has lost the lead.
            if let old = machines.firstIndex(where: { $0.name == leader?.node }) {
                machines[old].cutUntil = now + time(upTo: 12)
            }
            elect(machines[index].name)
        case 7..<15: machines[index].cutUntil = now + time(upTo: 12)
        case 15..<18: machines[index].frozenUntil = now + time(upTo: 12)
        case 18..<21: restart(index)
        case 21..<24: for job in machines[index].jobs.indices { machines[index].jobs[job].endsByItself = true }
        case 24..<(now - lastElection < .seconds(5) ? 50 : 26) where now >= nextRestore:
            (leader, nextRestore) = (snapshot, now + .seconds(20))
            for index in machines.indices {
                machines[index].cutUntil = now + time(upTo: Bool.random(using: &random) ? 0 : 10)
            }
        default: break
        }
    }

    /// SIGKILL, and a new `phi lead` at once.
    private mutating func restart(_ index: Int) {
        let old = machines[index]
        machines[index] = Machine(
            name: old.name, leadership: Leadership(hasJob: true, node: old.name, startDelay: startDelay),
            run: old.run + 1, jobs: old.jobs)
        for job in old.jobs.indices { machines[index].jobs[job].deadline = min(now, old.jobs[job].deadline) }
    }

    private mutating func advance() {
        now = now + Self.step
        for index in machines.indices {
            var machine = machines[index]
            guardJobs(of: &machine)
            if let request = machine.request, request.answer == nil, now >= request.readAt, now >= machine.cutUntil {
                machine.request?.answer = .some(leader)
            }
            if now >= machine.frozenUntil { runLead(on: &machine) }
            machines[index] = machine
        }
        if machines.reduce(0, { $0 + $1.jobs.count }) > 1 { faults.insert("two jobs overlap") }
    }

    private func guardJobs(of machine: inout Machine) {
        for index in machine.jobs.indices.reversed() {
            if now >= machine.jobs[index].deadline { machine.jobs[index].isStopping = true }
            let job = machine.jobs[index]
            guard job.isStopping ? now >= job.deadline + job.slowness : job.endsByItself else { continue }
            machine.jobs.remove(at: index)
            if job.run == machine.run { machine.endings.append(job.isStopping) }
        }
    }

    private mutating func runLead(on machine: inout Machine) {
        if let wasStopped = machine.endings.popLast() { _ = machine.leadership.noteEndOfJob(wasStopped: wasStopped) }
        if let request = machine.request {
            if let answer = request.answer, now >= request.arrival, now >= machine.cutUntil {
                apply(machine.leadership.receive(answer, asked: request.asked, at: now), on: &machine)
                (machine.request, machine.nextRequest) = (nil, now + time(upTo: 1))
            } else if now - request.asked > .seconds(2) {
                machine.request = nil
            }
        } else if now >= machine.nextRequest {
            let slowness = Int.random(in: 0..<10, using: &random) == 0 ? time(upTo: 1) : .zero
            machine.request = Request(asked: now, readAt: now + slowness / 4, arrival: now + slowness)
        }
        apply(machine.leadership.advance(to: now), on: &machine)
    }

    private mutating func apply(_ actions: [Leadership.Action], on machine: inout Machine) {
        let own = machine.jobs.lastIndex { $0.run == machine.run && !$0.isStopping }
        for action in actions {
            switch action {
            case .announce(let leader?):
                if let last = machine.announced, leader != last, leader.token <= last.token {
                    faults.insert("a token fell")
                }
                machine.announced = leader
            case .start(let leader, let deadline):
                if leader != machine.announced || leader.node != machine.name { faults.insert("a job of no leader") }
                let slowness = Bool.random(using: &random) ? Leadership.stopTimeout : .zero
                machine.jobs.append(Job(deadline: deadline, slowness: slowness, run: machine.run))
                startedJobs += 1
            case .extend(let deadline): if let own { machine.jobs[own].deadline = deadline }
            case .stop: if let own { machine.jobs[own].deadline = now }
            case .announce(nil), .announceUnknown, .refuse, .wait, .giveWay, .askToFinish: break
            }
        }
    }
}
