import PhiAccrual

@testable import WholeServiceTests

/// Knows what the processes of a `LeadWorld` really do, and finds the promises of `phi lead` that they break.
struct LeadJudge {
    enum Breach: String {
        case sharedToken = "two starts of a job have one token"
        case fallingToken = "a job starts with a lower token than before"
        case overlap = "a job runs twice at once"
        case noJob = "a job could run, does not, and no one is told"
        case idleLeader = "the leader has a working process for a job that does not run"
        case untoldCommand = "a process on the leader waits behind another command, and no one is told"
        case stoppedForGood = "the only node with a candidate has never failed, and its job stays stopped"
        case unnoticedLoss = "all processes have lost etcd after a job has run, and no one is told"
        case keptLead = "a leader keeps the term although all its processes are gone"
        case lostJob = "the job of a sound leader is interrupted"
        case needlessWarning = "a warning is open while all jobs run"
        case silentWait = "a process waits for its twin, and does not say so"
    }
    /// The world in one second.
    struct Scene {
        let second: Int
        let processes: [LeadProcess]
        let leader: String?
        let token: Int64?
        let heardNodes: Set<String>
        /// Whether etcd and the detectors work.
        let isSound: Bool
        let isWarned: Bool
        let hasClaims: Bool
    }

    /// A lease, a timeout, the time to restart `phi lead`, the wait of the warning, and the start of a job.
    static let timeToAct = 70
    /// For so many seconds after a job's last failure, a warning about it may stay open.
    private static let calmTime = 400

    private(set) var breaches: Set<Breach> = []
    /// For how many seconds each state has lasted that must not last, by the name of the job.
    private var durations: [String?: [Breach: Int]] = [:]
    private var lastFault = 0
    private var lastToken: Int64?
    /// By job, how often a leader has lost its process, and in which second it last did.
    private var losses: [String?: (count: Int, last: Int)] = [:]
    private var formerlyLeading: String?
    private var lost: Set<ObjectIdentifier> = []
    /// For each process, how many of its starts were examined.
    private var examinedStarts: [ObjectIdentifier: Int] = [:]
    private var tokensByJob: [String?: [Int64]] = [:]
    private var serving: [LeadProcess] = []
    /// The node that has run a job, while no other node has had a candidate, and only its processes have failed.
    private var onlyWorker: String?

    mutating func noteFault(at second: Int) { lastFault = second }
    mutating func noteNewMachine() { onlyWorker = nil }

    /// Call it after each turn of the processes.
    mutating func examineJobs(of processes: [LeadProcess]) {
        let running = processes.filter { $0.job != nil }.map(\.service.job)
        if Set(running).count < running.count { breaches.insert(.overlap) }
        // Among newer processes, an older one promises only to stop in time.
        let hasCandidates = processes.contains { $0.service.claims }
        for process in processes where process.service.claims || !hasCandidates {
            let examined = examinedStarts.updateValue(process.tokens.count, forKey: ObjectIdentifier(process)) ?? 0
            for token in process.tokens.dropFirst(examined) {
                let earlier = tokensByJob[process.service.job] ?? []
                if earlier.contains(token) { breaches.insert(.sharedToken) }
                if earlier.contains(where: { $0 > token }) { breaches.insert(.fallingToken) }
                tokensByJob[process.service.job] = earlier + [token]
            }
        }
    }

    mutating func examine(_ scene: Scene) {
        let candidates = scene.processes.filter(\.service.claims)
        let formerlyServing = exchange(&serving, with: scene.processes.filter(\.servesJob))
        followOnlyWorker(among: candidates, in: scene)
        countLosses(in: scene)
        let byJob = Dictionary(grouping: candidates.isEmpty ? scene.processes : candidates, by: \.service.job)
        for (job, processes) in byJob { examine(job, of: processes, in: scene) }
        guard !candidates.isEmpty else { return }

        let ofLeader = candidates.filter { $0.node == scene.leader }
        let hasRunInTerm = ofLeader.contains { $0.tokens.last ?? .min >= scene.token ?? .max }
        let isSameTerm = exchange(&lastToken, with: scene.token) == scene.token
        forbid(.keptLead, hasRunInTerm && isSameTerm && !ofLeader.contains(where: \.reachesEtcd), for: 35, in: scene)
        let haveLostEtcd = candidates.allSatisfy { $0.isAlive && $0.etcd.isCut && scene.heardNodes.contains($0.node) }
        forbid(.unnoticedLoss, haveLostEtcd && scene.hasClaims && !scene.isWarned, for: Self.timeToAct, in: scene)
        let areAllServed = byJob.values.allSatisfy { processes in
            guard let holder = processes.first(where: \.servesJob) else { return false }
            return !processes.contains { $0.isAlive && $0.waits(behindOtherCommandOf: holder) }
        }
        forbid(.needlessWarning, areAllServed && scene.isWarned && !keepsFailing(in: scene), for: 20, in: scene)
        for process in formerlyServing where !process.servesJob && process.isWorking {
            if scene.heardNodes.contains(process.node), scene.second - lastFault > 30 { breaches.insert(.lostJob) }
        }
    }

    /// Whether the leaders have lost a process of one job more than once, and lately. A warning may then stay open although it runs now.
    private func keepsFailing(in scene: Scene) -> Bool {
        losses.values.contains { $0.count > 1 && scene.second - $0.last < Self.calmTime }
    }

    private mutating func countLosses(in scene: Scene) {
        for process in scene.processes where process.node == scene.leader || formerlyLeading == process.node {
            let isLost = !process.isWorking && !process.hasStoppedCleanly
            if !isLost { lost.remove(ObjectIdentifier(process)) }
            guard isLost, lost.insert(ObjectIdentifier(process)).inserted else { continue }
            losses[process.service.job] = ((losses[process.service.job]?.count ?? 0) + 1, scene.second)
        }
        formerlyLeading = scene.leader
    }

    private mutating func followOnlyWorker(among candidates: [LeadProcess], in scene: Scene) {
        // The end of another fault may still cost the node its presence.
        if scene.second - lastFault > 10 { onlyWorker = candidates.first(where: \.servesJob)?.node ?? onlyWorker }
        guard let node = onlyWorker else { return }
        let hasRival = candidates.contains { $0.node != node }
        if hasRival || !scene.isSound || !scene.heardNodes.contains(node) { onlyWorker = nil }
    }

    private mutating func examine(_ job: String?, of processes: [LeadProcess], in scene: Scene) {
        let holder = processes.first(where: \.servesJob)
        let isIdle = holder == nil
        let able = processes.filter { $0.isWorking && scene.heardNodes.contains($0.node) }
        forbid(.noJob, isIdle && !able.isEmpty && !scene.isWarned, for: Self.timeToAct, of: job, in: scene)
        guard processes.allSatisfy(\.service.claims) else { return }

        forbid(.idleLeader, isIdle && able.contains { $0.node == scene.leader }, for: 60, of: job, in: scene)
        forbid(.stoppedForGood, isIdle && able.contains { $0.node == onlyWorker }, for: 60, of: job, in: scene)
        let twins = able.filter { $0 !== holder && $0.node == holder?.node }
        forbid(
            .silentWait, holder?.isWorking == true && !twins.allSatisfy(\.saysWhyItWaits), for: 3, of: job, in: scene)
        let hasOtherCommand = holder.map { holder in twins.contains { $0.waits(behindOtherCommandOf: holder) } }
        forbid(.untoldCommand, hasOtherCommand == true && !scene.isWarned, for: 45, of: job, in: scene)
    }

    /// A state counts only while etcd and the detectors work.
    private mutating func forbid(
        _ state: Breach, _ isPresent: Bool, for seconds: Int, of job: String? = nil, in scene: Scene
    ) {
        let duration = isPresent && scene.isSound ? (durations[job]?[state] ?? 0) + 1 : 0
        durations[job, default: [:]][state] = duration
        if duration > seconds { breaches.insert(state) }
    }
}

extension LeadProcess {
    fileprivate func waits(behindOtherCommandOf holder: LeadProcess) -> Bool {
        node == holder.node && service.command != holder.service.command
    }
}
