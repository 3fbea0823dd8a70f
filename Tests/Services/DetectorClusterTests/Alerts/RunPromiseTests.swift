import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiTestSupport
import Testing

@Suite(.slow) struct `Each failed, missed, or hung run` {
    @Test(arguments: historySeeds(16, quickly: 4)) func `is told with its reason, until a run succeeds`(seed: UInt64)
        throws
    {
        try JobSite(seed: seed).run()
    }
}

/// Jobs that run every five minutes, on hosts and in a rack that fail, with an operator who pauses, tunes, reloads, and restores.
private final class JobSite {
    private struct Job {
        let node: Int
        var judge: RunJudge
        var terms = JobTerms()
        var grace = 0
        /// Nil if it reports no starts.
        var maxDuration: Int?
        /// By identifier, when each run began that has not ended.
        var openRuns: [UInt64: Int] = [:]
        var lastSuccess = -1
        var pauses: [Range<Int>] = []
    }
    private var random: SplitMix64
    private var fleet = TrueFleet()
    private var jobs: [Job] = []
    private let pager = ModelReceiver(.pagerduty)
    private let chat = ModelReceiver(.slack)
    private let installation: Installation
    private var planned: [Int: [() throws -> Void]] = [:]
    private var story: [(second: Int, text: Substring)] = []
    private var workingSince = 0
    private var hasBackup = false

    private static let period = 300
    /// With more, jobs would flap, which has promises of its own.
    private static let troubledRounds = 4
    private static let longestRun = 20

    private var now: Int { Int(installation.now.nanoseconds / 1_000_000_000) }

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        let layout = Installation.Layout(seed: seed)
        installation = try Installation(
            layout, holds: false, settings: IncidentSettings(), receivers: [pager.receiver, chat.receiver]
        ) {
            $0.stated.retention = .seconds(86_400)
        }
        for index in 0..<8 { try fleet.add(to: "hosts", ["rack": index < 3 ? "1" : "2"], every: 5, at: now) }
        for _ in 0..<5 { try addJob() }
        let bare = try fleet.add(to: "bare", [:], isJob: true, at: now)
        jobs.append(Job(node: bare, judge: RunJudge(name: fleet[bare].name)))
        note("\(layout)")
    }

    private func addJob() throws {
        let node = try fleet.add(to: "db", pick([[:], ["rack": "1"], ["parent": fleet[3].name]]), isJob: true, at: now)
        var job = Job(
            node: node, judge: RunJudge(name: fleet[node].name), grace: number(40...120),
            maxDuration: pick([nil, 60, 298, 400]))
        job.terms.grace = Int64(job.grace) * 1_000_000_000
        job.terms.maxDuration = job.maxDuration.map { Int64($0) * 1_000_000_000 }
        if number(0...2) > 0 {
            job.terms.schedule = try CronSchedule(parsing: "*/5 * * * *")
        } else {
            job.terms.every = Int64(Self.period) * 1_000_000_000
        }
        note(
            "\(job.judge.name): \(fleet[node].labels), grace \(job.grace), limit \(job.maxDuration ?? 0), every \(job.terms.every ?? 0)"
        )
        jobs.append(job)
    }

    func run() throws {
        let first = (now / Self.period + 1) * Self.period
        let rounds = Self.troubledRounds + 3
        for round in 0..<rounds {
            let due = first + round * Self.period
            let isTroubled = (1...Self.troubledRounds).contains(round)
            for index in jobs.indices {
                // A job without due times may fail from its first run on.
                let mayFail = jobs[index].terms.hasTiming ? isTroubled : round < Self.troubledRounds
                plan(at: due) { self.beginRun(of: index, mayFail: mayFail) }
            }
            if isTroubled { for _ in 0..<2 { planDisturbance(around: due) } }
        }
        while now < first + (rounds - 1) * Self.period + 2 * RunJudge.delay { try passSecond() }
        planned = [:]
        try #require(pager.alerts.isEmpty, "all is well, and alerts stay open\n\(history)")
    }

    // MARK: Runs

    private func beginRun(of index: Int, mayFail: Bool) {
        let job = jobs[index]
        let due = now
        let outcome = mayFail ? number(0...5) : 5
        let takesPlace = fleet.isConnected(job.node) && (outcome != 0 || !job.terms.hasTiming)
        let id = random.next()
        if job.terms.hasTiming {
            plan(at: due + job.grace + (job.terms.every == nil ? 0 : Self.longestRun)) {
                self.checkRun(of: index, due: due)
            }
        }
        guard takesPlace else { return }
        if let limit = job.maxDuration {
            ping(.started, of: index, id: id)
            jobs[index].openRuns[id] = now
            plan(at: now + limit) {
                if self.jobs[index].openRuns.removeValue(forKey: id) != nil {
                    self.jobs[index].judge.hung(at: self.now)
                }
            }
        }
        if outcome == 1, job.terms.hasTiming { return }
        plan(at: now + number(1...Self.longestRun)) { self.endRun(id, of: index, fails: outcome <= 2) }
    }

    private func endRun(_ id: UInt64, of index: Int, fails: Bool) {
        guard fleet.isConnected(jobs[index].node) else { return }
        jobs[index].openRuns[id] = nil
        ping(fails ? .failed : .alive, of: index, id: id)
        let nextDeadline = jobs[index].terms.hasTiming ? now + Self.period + jobs[index].grace : nil
        guard !fails else { return jobs[index].judge.failed(reason, at: now, nextDeadline: nextDeadline) }
        jobs[index].lastSuccess = now
        jobs[index].judge.succeeded()
    }

    /// While a run that began after the last success is within its limit, no run is missed: a lock may keep the next one from starting.
    private func checkRun(of index: Int, due: Int) {
        let job = jobs[index]
        guard job.lastSuccess < due, !job.openRuns.values.contains(where: { $0 > job.lastSuccess }) else { return }
        let isExcused = job.pauses.contains { $0.overlaps(due - Self.longestRun..<now + 1) }
        if isExcused { jobs[index].judge.allowAlert() } else { jobs[index].judge.missed(at: now) }
    }

    private var reason: String { "error \(now)." }

    private func ping(_ report: Ping.Report, of index: Int, id: UInt64) {
        let (node, terms) = (fleet[jobs[index].node], jobs[index].terms)
        guard let announcement = try? NodeAnnouncement(identity: node.identity, labels: node.labels) else { return }
        var ping = Ping(report, of: announcement, interval: terms.every ?? 0, reason: reason)
        ping.options.schedule = terms.schedule
        ping.options.zone = terms.schedule.map { _ in "UTC" }
        ping.options.grace = terms.grace.map { .nanoseconds($0) }
        ping.options.maxDuration = terms.maxDuration.map { .nanoseconds($0) }
        ping.options.runID = "\(id)"
        note("\(jobs[index].judge.name): \(report)")
        installation.receive(ping)
    }

    // MARK: Hosts and operators

    private func planDisturbance(around due: Int) {
        let start = due + number(-60...30)
        let end = start + number(20...140)
        // No ping is lost at this time.
        let calm = due + 200
        let isCluster = installation.layout.isCluster
        switch number(0...6) {
        case 0:
            plan(at: start, "rack 1 fails until \(end) s") { self.fleet.cutRacks = ["1"] }
            plan(at: end) { self.fleet.cutRacks = [] }
        case 1:
            plan(at: start, "the parent fails until \(end) s") { self.fleet[3].isRunning = false }
            plan(at: end) { self.fleet[3].isRunning = true }
        case 2: plan(at: start) { try self.pause(self.number(0...self.jobs.count - 1), until: end) }
        case 3:
            let policy = pick(["timeout=10s", "timeout=2h", "mistakes=1/7d", "mistakes=1/1d,within=5s"])
            plan(at: start, "db gets \(policy)") {
                self.installation.tune(try Policy(parsing: policy), level: self.number(0...1), group: "db")
            }
        case 4: plan(at: start, "reload") { self.reload() }
        // A detector of a cluster that takes a job over does not know its runs.
        case 5: plan(at: calm + number(5...20), "restart") { try self.restart(subscriber: isCluster) }
        default: if !hasBackup, !isCluster { planRestore(at: calm) }
        }
    }

    private func pause(_ index: Int, until end: Int) throws {
        guard jobs[index].pauses.last?.upperBound ?? 0 < now else { return }
        note("\(jobs[index].judge.name) is paused until \(end) s")
        try installation.pause(fleet[jobs[index].node], for: end - now)
        jobs[index].pauses.append(now..<end)
        jobs[index].judge.paused(until: end)
    }

    private func reload() {
        var settings = IncidentSettings()
        settings.level = pick([nil, "evict"])
        settings.domains = pick([nil, ["rack"]])
        installation.reload(settings, [pager.receiver, chat.receiver])
    }

    private func restart(subscriber: Bool) throws {
        workingSince = now
        if subscriber || installation.layout.hasSubscriber && number(0...1) == 0 {
            installation.stopSubscriber()
            return try installation.startSubscriber()
        }
        installation.stopDetector(0, keepingState: true)
        try installation.startDetector(0)
    }

    /// The detector loses one round of runs. So it may report again what was wrong before, and cannot know of a run that began then.
    private func planRestore(at time: Int) {
        hasBackup = true
        plan(at: time - Self.period, "backup") {
            let backup = try self.installation.backUp()
            let earlier = self.jobs
            self.plan(at: time, "restore") {
                try self.installation.restore(backup)
                self.workingSince = self.now
                for (index, job) in earlier.enumerated() {
                    if job.judge.isInTrouble || !job.openRuns.isEmpty { self.jobs[index].judge.allowAlert() }
                    self.jobs[index].openRuns = [:]
                }
            }
        }
    }

    // MARK: Time

    private func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    private func pick<Element>(_ elements: [Element]) -> Element { elements[number(0...elements.count - 1)] }
    private func note(_ text: String) { story.append((now, "* \(text)")) }

    private func plan(at time: Int, _ text: String? = nil, _ action: @escaping () throws -> Void) {
        if let text { story.append((time, "* \(text)")) }
        planned[time, default: []].append(action)
    }

    private var history: String {
        (story + chat.lines).filter { $0.second <= now }.sorted { $0.second < $1.second }.map {
            "\($0.second) s: \($0.text)"
        }.joined(separator: "\n")
    }

    private func passSecond() throws {
        let second = now
        for action in planned.removeValue(forKey: second) ?? [] { try action() }
        for index in fleet.indices(where: { !$0.isJob }) {
            if let heartbeat = fleet.message(of: index, at: second) {
                installation.receive(heartbeat, from: fleet[index])
            }
        }
        try installation.pass(second: second, deliveringTo: [pager, chat])
        for index in jobs.indices {
            guard
                let breach = jobs[index].judge.breach(chat: chat, pager: pager, workingSince: workingSince, at: second)
            else { continue }
            throw Breach(description: "\(second) s: \(breach)\n\(history)")
        }
    }

    private struct Breach: Error, CustomStringConvertible { let description: String }
}
