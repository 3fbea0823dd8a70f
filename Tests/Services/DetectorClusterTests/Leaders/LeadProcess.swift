import PhiAccrual

@testable import PhiDetectorCluster
@testable import WholeServiceTests

/// One run of `phi lead --node --exec` in virtual time: the real candidacy and rules, and a job with its guard.
final class LeadProcess {
    struct Job {
        let token: Int64
        var deadline: Instant
        /// From SIGTERM to its end.
        let slowness: Duration
        /// When it ends by itself after a planned stop.
        var finish = Instant.never
    }
    /// What is the same in each run of one service on a machine.
    struct Service {
        var job: String?
        var command = "schedule"
        /// False for a process that only reads, as one before version 0.8 does.
        var claims = true
    }

    let node: String
    let service: Service
    let etcd: EtcdConnection
    var frozenUntil = Instant(nanoseconds: 0)
    private(set) var isAlive = true
    private(set) var hasStoppedCleanly = false
    private(set) var job: Job?
    /// The token of each job that it has started.
    private(set) var tokens: [Int64] = []
    /// The token of the last job that has succeeded.
    private(set) var doneToken: Int64?
    /// Whether its last message says that it waits for another process.
    private(set) var saysWhyItWaits = false
    private var candidacy: Candidacy<EtcdConnection>?
    private var leadership: Leadership
    private let server: EtcdServer
    private var nextRequest = Instant(nanoseconds: 0)
    /// Whether the job was stopped, until the process learns of its end.
    private var ending: Bool?
    /// How long its job needs to finish; nil unless a planned stop has begun.
    private var timeToFinish: Duration?

    init(id: Int, node: String, _ service: Service, server: EtcdServer) {
        self.node = node
        self.service = service
        self.server = server
        etcd = EtcdConnection(to: server)
        leadership = Leadership(hasJob: true, node: node)
        let candidate = Candidate(
            id: "\(id)", node: node, host: "image", pid: 1, job: service.job, command: service.command)
        if service.claims { candidacy = Candidacy(candidate, in: GroupName("g"), keys: EtcdServer.keys, etcd: etcd) }
    }

    /// Whether its job runs, or has succeeded and need not run again.
    var servesJob: Bool {
        if let job { return job.deadline > server.now }
        let isCurrent = service.claims ? leadership.hasClaim : leadership.leader?.token == doneToken
        return isWorking && doneToken != nil && doneToken == tokens.last && isCurrent
    }

    var reachesEtcd: Bool { isAlive && !etcd.isCut && server.now >= frozenUntil }
    var isWorking: Bool { reachesEtcd && !etcd.losesAnswers }

    func beginPlannedStop(withJobNeeding time: Duration) {
        guard isAlive, server.now >= frozenUntil, timeToFinish == nil else { return }
        timeToFinish = time
        apply(leadership.beginPlannedStop(within: Leadership.timeToFinish, at: server.now))
    }

    func end(isClean: Bool) {
        if isWorking, job == nil {
            candidacy?.withdraw(isClean: isClean, endedToken: leadership.endedToken)
            hasStoppedCleanly = isClean
        }
        isAlive = false
        stopJob()
    }

    func failJob() {
        guard let job, server.now < job.deadline else { return }
        self.job = nil
        end(isClean: false)
    }

    func finishJob() {
        guard let job, server.now < job.deadline else { return }
        doneToken = job.token
        self.job = nil
        ending = false
    }

    func turn() {
        let now = server.now
        if let job, now >= min(job.finish, job.deadline + job.slowness) {
            self.job = nil
            ending = true
        }
        guard isAlive, now >= frozenUntil else { return }
        if let wasStopped = ending.take() { _ = leadership.noteEndOfJob(wasStopped: wasStopped) }
        if timeToFinish != nil, job == nil {
            try? ask(at: now)  // the thread for etcd ends a moment later
            return end(isClean: true)
        }
        if now >= nextRequest {
            nextRequest = now + .seconds(1)
            try? ask(at: now)
        }
        apply(leadership.advance(to: now))
    }

    private func ask(at now: Instant) throws {
        let leader = Stored<LeaderRecord>(try etcd.read(EtcdServer.keys.leader(GroupName("g")), at: 0).version)
        let claim = try candidacy?.claim(leader, spentToken: leadership.spentToken) ?? .none
        apply(leadership.receive(Leader(leader), claim: claim, asked: now, at: now))
    }

    private func apply(_ actions: [Leadership.Action]) {
        for action in actions {
            switch action {
            case .start(let leader, let deadline):
                let slowness = Bool.random(using: &server.random) ? Leadership.stopTimeout : .zero
                job = Job(token: leader.token, deadline: deadline, slowness: slowness)
                tokens.append(leader.token)
            case .extend(let deadline): if job?.deadline ?? server.now > server.now { job?.deadline = deadline }
            case .askToFinish: job?.finish = server.now + (timeToFinish ?? .zero)
            case .stop: stopJob()
            case .giveWay: saysWhyItWaits = true
            case .announce, .announceUnknown, .refuse, .wait: saysWhyItWaits = false
            }
        }
    }

    private func stopJob() { if let deadline = job?.deadline { job?.deadline = min(deadline, server.now) } }
}
