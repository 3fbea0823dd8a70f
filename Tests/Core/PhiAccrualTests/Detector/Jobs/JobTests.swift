import Foundation
import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiJobs

private let (hour, day) = (RunningJob.hour, RunningJob.day)

@Suite struct `A job` {
    @Test func `that announces its interval is trusted at once, and missed half an interval after its next run`() throws
    {
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        job.advance(to: 3 * day)
        #expect(job.transitions.map(\.to) == [.trusted, .suspected] && job.suspicions == [1.5 * day])
        #expect(job.transitions.allSatisfy { $0.evidence.provisionalBudget == nil })
        #expect(
            job.transitions.last.map { "\($0.effectivePolicy.policy) (\($0.effectivePolicy.origin))" }
                == "timeout=1.5x (job)")
    }

    @Test func `gets a shorter margin as it proves punctual, and a longer one after a second late run`() throws {
        var job = try RunningJob(every: day)
        let timeouts = try (0..<100).map { run in
            job.ping(at: Double(run) * day)
            return try #require(job.timeouts[0])
        }
        #expect(timeouts == timeouts.sorted(by: >) && timeouts[14] < 1.2 * day)
        #expect(timeouts[99] > day + hour && timeouts[99] < 1.07 * day)
        job.ping(at: 100 * day + 2 * hour)
        #expect(job.timeouts[0] == timeouts[99])
        job.ping(at: 101 * day + 4 * hour)
        #expect(try #require(job.timeouts[0]) >= day + 3 * hour)
    }

    @Test(arguments: [0, day], [[0, 1, 3, 7], [0, 11, 23], [0, 2], [0, 1200], [0, 1, 3 * hour]])
    func `learns no short interval from retries, or from a start and an end`(every: Double, pings: [Double]) throws {
        var job = try RunningJob(every: every)
        for run in 0..<30 { for offset in pings { job.ping(at: Double(run) * day + offset) } }
        #expect(job.suspicions.isEmpty)
        job.advance(to: 31 * day)
        #expect(job.suspicions.count == 1)
    }

    @Test(arguments: [(8, 120.0), (50, 10), (30, 240), (11, 1800)])
    func `with a burst of pings in each run is suspected at most once`(pings: Int, gap: Double) throws {
        var job = try RunningJob()
        for run in 0..<40 { for ping in 0..<pings { job.ping(at: Double(run) * day + Double(ping) * gap) } }
        #expect(job.suspicions.count <= 1)
        #expect(job.status?.job?.runs.last?.pings == (gap < 900 ? UInt32(pings) : 1))
        #expect(try #require(job.timeouts[0]) < 1.1 * day)
    }

    @Test(arguments: seeds(40, quickly: 10)) func `that gets worse does not silence its alarm`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var job = try RunningJob()
        let runs = (0..<400).filter { $0 < 30 || Int.random(in: 0..<3, using: &random) > 0 }
        for run in runs { job.ping(at: Double(run) * hour + .random(in: 0..<120, using: &random)) }
        let gaps = zip(runs.dropFirst(), runs).count { $0 - $1 > 1 }
        #expect((gaps - 3...gaps).contains(job.suspicions.count))
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `that missed half of its runs from the start learns its real interval`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        var job = try RunningJob()
        for run in 0..<200 where run < 8 ? run % 2 == 0 : Bool.random(using: &random) {
            job.ping(at: Double(run) * hour)
        }
        #expect(job.status?.job?.interval?.seconds == hour)
    }

    @Test func `learns its interval although the detector restarts between all its runs`() throws {
        var job = try RunningJob()
        for week in 0..<4 {
            job.ping(at: Double(week) * 7 * day)
            job.restart(from: (Double(week) * 7 + 2) * day, to: (Double(week) * 7 + 2) * day + 60)
        }
        #expect(job.status?.job?.interval?.seconds == 7 * day)
    }

    @Test func `keeps its verdict in a new event log`() throws {
        for report in [Heartbeat.Report.alive, .failed] {
            var job = try RunningJob(every: day)
            job.ping(at: 0)
            job.ping(report, at: day)
            let before = job.status?.levels.map(\.verdict)
            job.restart(from: day + hour, to: day + 2 * hour, keepsEvents: false)
            #expect(job.status?.levels.map(\.verdict) == before)
            #expect(job.transitions.last?.from == .new && job.transitions.last?.to == before?.first)
        }
    }

    @Test(arguments: [2, 7, 1 / 24, 0.5] as [Double]) func `that changes its interval is followed, with a notice`(
        days: Double
    ) throws {
        var job = try RunningJob()
        for run in 0..<30 { job.ping(at: Double(run) * day) }
        for run in 1...80 { job.ping(at: (29 + Double(run) * days) * day) }
        #expect(job.suspicions.count == (days > 1 ? LearnedInterval.gapsOfSlowdown : 0))
        let interval = try #require(job.status?.job?.interval)
        #expect(job.findings.count == 1 && abs(interval.seconds - days * day) < 1)
    }

    @Test(arguments: [
        ("0 6 * * 1-5", RegularRests.Recurrence.weekly), ("0 9-17 * * *", .daily), ("0 9-17 * * 1-5", .daily),
        ("0 6 * * 1-6", .weekly), ("0 6 * * *", nil),
    ])
    func `that rests regularly is advised a schedule once`(cron: String, recurrence: RegularRests.Recurrence?) throws {
        let schedule = try CronSchedule(parsing: cron)
        var job = try RunningJob { $0.rules.all.retention = nil }
        var time = Int64(4 * day)
        while time < Int64(60 * day) {
            time = try #require(schedule.nextStart(after: time, in: .utc))
            job.ping(at: Double(time))
        }
        #expect(job.findings == (recurrence.map { [.restsRegularly($0)] } ?? []))
    }

    @Test(arguments: [0.2, 60, 7 * day, 30 * day])
    func `without an interval has no timeout until its gaps agree`(interval: Double) throws {
        var job = try RunningJob()
        for run in 0..<2 { job.ping(at: Double(run) * interval) }
        #expect(job.timeouts == [nil, nil] && job.status?.levels[0].verdict == .learning)
        for run in 2..<5 { job.ping(at: Double(run) * interval) }
        job.advance(to: 5.6 * interval)
        #expect(job.transitions.map(\.to) == [.learning, .trusted, .suspected])
    }

    @Test func `that pings once is suspected in the end, also across a restart`() throws {
        var job = try RunningJob()
        job.ping(at: 0)
        job.restart(from: day, to: day + 10)
        job.advance(to: 33 * day)
        #expect(
            job.suspicions.count == 1 && job.suspicions[0] >= 32 * day
                && job.transitions.last?.evidence.cause == .timeout)
    }

    @Test func `that was tried by hand is suspected once, and then has its real interval`() throws {
        var job = try RunningJob()
        for trial in 0..<6 { job.ping(at: Double(trial) * 4) }
        for run in 0..<20 { job.ping(at: 20 * hour + Double(run) * day) }
        #expect(job.suspicions.count == 1)
        #expect((day...1.75 * day).contains(try #require(job.timeouts[0])))
    }

    @Test func `keeps its announcement through a ping without one, and otherwise has the interval of its group`() throws
    {
        var job = try RunningJob(every: day) { $0.rules.all.interval = Int64(hour * 1e9) }
        job.ping(at: 0)
        job.every = 0
        job.ping(at: 10)
        #expect(job.timeouts[0] == 1.5 * day)
        for run in 1...8 { job.ping(at: Double(run) * hour) }
        #expect((1.4 * hour...1.5 * hour).contains(try #require(job.timeouts[0])))
    }

    @Test func `does not assume the interval of other nodes of its group`() throws {
        var job = try RunningJob()
        var detector = job.detector
        var events: [Event] = []
        let other = NodeKey(rawValue: 8)
        detector.announce(
            try NodeIdentity(group: "jobs", name: "other"), key: other, at: RunningJob.instant(0), into: &events)
        for sequence in 0..<100 as Range<UInt32> {
            detector.receive(
                Heartbeat(key: other, sequence: sequence), at: RunningJob.instant(Double(sequence)), into: &events)
        }
        job = try RunningJob(continuing: detector)
        job.ping(at: 100)
        #expect(job.timeouts == [nil, nil] && job.status?.expected == nil)
    }

    @Test(arguments: [
        ("mistakes=1/30d,within=3s", false, 1.5 * day), ("timeout=5s", false, 1.5 * day),
        ("timeout=3d", false, 3 * day),
        ("timeout=5s", true, 1.5 * day), ("timeout=2x", true, 2 * day),
    ])
    func `that states its interval follows only a longer plain timeout of its group or of all nodes`(
        policy: String, isForGroup: Bool, timeout: Double
    ) throws {
        let policy = try Policy(parsing: policy)
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        var (detector, events) = (job.detector, [Event]())
        var policies = detector.policies
        policies.set(policy, level: 0, from: Origin(.tune, for: isForGroup ? .group("jobs") : .everyone))
        detector.apply(policies, at: RunningJob.instant(1), into: &events)
        job = try RunningJob(continuing: detector)
        job.advance(to: 4 * day)
        #expect(abs(try #require(job.suspicions.first) - timeout) < 0.1)
        #expect(try #require(job.timeouts[1]) >= timeout)
    }

    @Test func `is suspected when it reports a failure, and is kept until its next run`() throws {
        var job = try RunningJob(every: 7 * day)
        job.ping(.failed, at: 0)
        job.ping(at: 7 * day)
        job.ping(.failed, at: 14 * day)
        job.ping(at: 14 * day + 60)
        job.ping(.leaving, at: 15 * day)
        job.advance(to: 30 * day)
        #expect(job.transitions.map(\.to) == [.suspected, .trusted, .suspected, .trusted, .left])
    }

    @Test func `learns nothing from a weekend in a maintenance window`() throws {
        var job = try RunningJob()
        for number in 0..<70 {
            let start = Double(number) * day
            if number % 7 < 5 { job.ping(at: start + 3 * hour) }
            if number % 7 == 5 { job.pause(from: start, to: start + 2 * day) }
        }
        #expect(job.suspicions.isEmpty)
        #expect(try #require(job.timeouts[0]) < 1.2 * day)
        job.advance(to: 70.5 * day)  // Monday's run is missed
        #expect(job.suspicions.count == 1)
    }

    @Test func `that failed in a pause is suspected at its end, unless it has succeeded since`() throws {
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        job.pause(from: hour, to: 3 * hour)
        job.ping(.failed, at: 2 * hour)
        var mended = job
        mended.ping(at: 2.5 * hour)
        mended.advance(to: day)
        job.advance(to: day)
        #expect(mended.suspicions.isEmpty && job.suspicions == [3 * hour])
        #expect(job.transitions.last?.evidence.cause == .failureReported)
    }

    @Test func `learns no lateness from a failed run that is repeated by hand`() throws {
        var job = try RunningJob()
        for run in 0..<40 { job.ping(at: Double(run) * day) }
        let before = job.timeouts[0]
        job.ping(.failed, at: 40 * day)
        job.ping(at: 40.4 * day)
        #expect(job.timeouts[0] == before)
    }

    @Test(arguments: [("timeout=7d", 1.5 * day), ("timeout=30h", 30 * hour)])
    func `keeps its first timeout beside its group's policy for a later level`(policy: String, timeout: Double) throws {
        let policy = try Policy(parsing: policy)
        var job = try RunningJob {
            $0.rules.all.interval = Int64(day * 1e9)
            $0.policies.set(policy, level: 1, from: Origin(.file, for: .group("jobs")))
        }
        job.ping(at: 0)
        #expect(job.timeouts[0] == timeout)
    }

    @Test func `that is new is not blamed for a restart of seconds when its run is due`() throws {
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        job.restart(from: day - 1, to: day + 3)
        job.ping(at: 2 * day)
        #expect(job.suspicions.isEmpty)
    }

    @Test func `is not blamed for a run during the detector's downtime, and gains no time from another downtime`()
        throws
    {
        var job = try RunningJob(every: day)
        for run in 0...30 { job.ping(at: Double(run) * day) }
        var other = job
        job.restart(from: 31 * day - 600, to: 31 * day + 600)
        job.ping(at: 32 * day)
        #expect(job.suspicions.isEmpty)
        let deadline = 30 * day + (try #require(other.timeouts[0]))
        other.restart(from: 30.1 * day, to: 30.9 * day)
        #expect(other.status?.lastArrival == RunningJob.instant(30 * day) && other.status?.isSilenceMinimum == false)
        other.advance(to: 32 * day)
        #expect(other.suspicions.count == 1 && abs(other.suspicions[0] - deadline) < 0.1)
    }

    @Test func `becomes an ordinary node with its first numbered heartbeat, and a job again after a goodbye`() throws {
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        for sequence in 0..<20 as Range<UInt32> {
            job.send(
                Heartbeat(key: RunningJob.key, incarnation: 5, sequence: sequence, announcedInterval: 1_000_000_000),
                at: 10 + Double(sequence))
        }
        #expect(try #require(job.timeouts[0]) < 16)
        job.send(Heartbeat(key: RunningJob.key, incarnation: 5, sequence: 20, isLeaving: true), at: 29.5)
        job.ping(at: 30)
        #expect(job.timeouts[0] == 1.5 * day && job.suspicions.isEmpty)
    }

    @Test(arguments: [0, day]) func `is not what one stray ping makes of a node`(every: Double) throws {
        var node = try RunningJob(every: every)
        for sequence in 0..<100 as Range<UInt32> {
            node.send(
                Heartbeat(key: RunningJob.key, incarnation: 5, sequence: sequence, announcedInterval: 1_000_000_000),
                at: Double(sequence))
            if sequence == 60 { node.ping(at: 60.5) }
        }
        #expect(node.status?.samples == 98 && node.status?.discarded == 0 && node.status?.lost == 0)
        node.ping(at: 110)
        node.advance(to: 200)
        #expect(node.suspicions.count == 2 && node.suspicions[1] < 126)
    }

    @Test(arguments: 0..<60 as Range<UInt64>) func `keeps its deadline through a restart in a pause`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let start = Double.random(in: hour...10 * hour, using: &random)
        let end = start + .random(in: hour...3 * day, using: &random)
        // Away from the runs, since downtime may excuse one.
        let candidates = (0..<100).map { _ in Double.random(in: start...end - 60, using: &random) }
        let stop = try #require(
            candidates.first { ($0 + 5 * hour).truncatingRemainder(dividingBy: day) > 10 * hour || $0 < 5 * hour })
        let suspicions = try [false, true].map { isRestarted in
            var job = try RunningJob(every: day)
            job.ping(at: 0)
            job.pause(from: start, to: end)
            if isRestarted { job.restart(from: stop, to: stop + 10) }
            job.advance(to: 10 * day)
            return try #require(job.suspicions.first)
        }
        #expect(abs(suspicions[0] - suspicions[1]) < 1)
    }

    @Test func `continues from a checkpoint as it would have`() throws {
        var job = try RunningJob()
        for run in 0..<10 { job.ping(at: Double(run) * day + Double(run % 3) * hour) }
        var writer = BinaryWriter()
        job.detector.write(to: &writer)
        var reader = BinaryReader(writer.bytes)
        var copy = try RunningJob(continuing: Detector(model: .adaptive(), from: &reader))
        job.ping(at: 10 * day)
        copy.ping(at: 10 * day)
        #expect(job.status?.levels == copy.status?.levels && job.timeouts[0] != nil)
    }

    /// The job starts at three by a clock with daylight saving time. Its duration is log-normal around half an hour, and two hours
    /// longer on Sundays. One ping in five is repeated. The detector is killed once a week, at any time, for half a minute,
    /// which curl bridges with its retries.
    @Test(arguments: [0, day], seeds(40, quickly: 6))
    func `that runs daily for a year has at most three false suspicions, and each missed run is found`(
        every: Double, seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        var job = try RunningJob(every: every)
        let missed = Set((1..<12).map { 30 * $0 + Int.random(in: 0..<20, using: &random) })
        var kills = (0..<52).map { (Double($0) + .random(in: 0..<1, using: &random)) * 7 * day }[...]
        var dues: [Double] = []
        for number in 0..<365 {
            let normal = (0..<12).reduce(-6.0) { sum, _ in sum + .random(in: 0..<1, using: &random) }
            let start = Double(number) * day + ((85..<300).contains(number) ? 2 : 3) * hour
            var end = start + 1800 * exp(0.4 * normal) + (number % 7 == 6 ? 2 * hour : 0)
            while let kill = kills.first, kill < end + 10 {
                job.restart(from: kill, to: kill + 30)
                end = max(end, kill + 31)
                kills.removeFirst()
            }
            if missed.contains(number) {
                dues.append(job.lastPing + day)
                continue
            }
            job.ping(at: end)
            if Int.random(in: 0..<5, using: &random) == 0 { job.ping(at: end + .random(in: 1..<10, using: &random)) }
        }
        let found = dues.compactMap { due in job.suspicions.first { (due...due + 0.55 * day).contains($0) } }
        #expect(found.count == missed.count)
        #expect(job.suspicions.count - found.count <= 3)
        if every > 0 { #expect(zip(found, dues).allSatisfy { $0 - $1 <= day / 2 + 0.1 }) }
    }
}
