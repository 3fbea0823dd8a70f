import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiJobs

private let (minute, hour, day) = (60.0, RunningJob.hour, RunningJob.day)
/// Its clocks are set forward on the 20th day, and back on the 200th.
private let zone = CivilZone(name: "test") { (20 * 86_400 + 3600..<200 * 86_400 + 3600).contains($0) ? 7200 : 3600 }

private func terms(_ cron: String, grace: Double? = nil) throws -> JobTerms {
    var terms = JobTerms()
    terms.schedule = try CronSchedule(parsing: cron)
    terms.zone = ZoneOffsets(zone, around: 0)
    terms.grace = grace.map { Int64($0 * 1e9) }
    return terms
}

@Suite struct `A job with a schedule` {
    /// The test knows which runs took place. Runs take up to three minutes, and the job's clock is up to 2 s ahead. Some runs are missed, some
    /// send a burst of pings, and some are repeated by hand. The detector restarts now and then, up to four times within seconds.
    @Test(
        arguments: ["0 6 * * 1-5", "0 9-17 * * mon-fri", "30 2 * * *", "*/20 * * * *", "0 4 * * 1,3", "@monthly"],
        seeds(10, quickly: 2))
    func `is suspected soon after each missed run, and at no other time`(cron: String, seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var job = try RunningJob()
        job.details.terms = try terms(cron)
        let schedule = try CronSchedule(parsing: cron)
        var starts: [Double] = [0]
        for _ in 0...100 {
            starts.append(Double(try #require(schedule.nextStart(after: Int64(starts[starts.count - 1]), in: zone))))
        }
        var missed: [Double] = []
        for run in 1...100 {
            let (start, gap) = (starts[run], starts[run + 1] - starts[run])
            if run > 20, missed.last != starts[run - 1], Int.random(in: 0..<8, using: &random) == 0 {
                missed.append(start)
                continue
            }
            let end = start + .random(in: -2..<3 * minute, using: &random)
            for ping in 0..<Int.random(in: 1...8, using: &random) { job.ping(at: end + Double(ping)) }
            if Bool.random(using: &random) { job.ping(at: start + 0.3 * gap) }
            for restart in 0..<Int.random(in: 0...4, using: &random) {
                let time = start + 0.6 * gap + 3 * Double(restart)
                job.restart(from: time, to: time + 1)
            }
        }
        job.advance(to: starts[101])
        try #require(job.suspicions.count == missed.count)
        #expect(zip(job.suspicions, missed).allSatisfy { (3 * minute...2.1 * hour).contains($0 - $1) })
    }

    @Test func `has its grace, whatever its period`() throws {
        var job = try RunningJob(every: hour)
        job.details.terms = try terms("@monthly", grace: 10 * minute)
        job.ping(at: day)
        job.advance(to: 40 * day)
        #expect(job.suspicions == [31 * day - 2 * hour + 10 * minute])
    }

    @Test func `learns nothing from a missed run that is made up for by hand`() throws {
        var job = try RunningJob()
        job.details.terms = try terms("0 1 * * *")
        for run in 0..<15 { job.ping(at: Double(run) * day + minute) }
        let margin = try #require(job.status?.job?.margin)
        job.ping(at: 15 * day + 9 * hour)
        #expect(job.suspicions.count == 1 && job.status?.job?.margin ?? .max <= margin)
    }

    @Test(arguments: [false, true]) func `in the configuration is missed although it never ran`(isRestarted: Bool)
        throws
    {
        let configured = try terms("0 6 * * *", grace: hour)
        var job = try RunningJob { $0.rules.jobs.groups["jobs"] = configured }
        job.expect(at: 10)
        if isRestarted { job.restart(from: hour, to: 2 * hour) }
        job.advance(to: day)
        #expect(job.suspicions == [6 * hour])
        job.ping(at: day + 5 * hour)
        #expect(job.transitions.map(\.to) == [.suspected, .trusted])
    }

    @Test func `is excused for the runs in one pause, but not for a run before it`() throws {
        var job = try RunningJob()
        job.details.terms = try terms("0 1 * * *", grace: 3 * hour)
        job.ping(at: minute)
        var missedBefore = job
        job.pause(from: day - hour, to: 2 * day + hour)
        job.pause(from: 3 * day - hour, to: 3 * day + hour)
        job.advance(to: 5 * day)
        #expect(job.suspicions == [3 * day + 3 * hour])
        missedBefore.pause(from: day + 2 * hour, to: day + 10 * hour)
        missedBefore.advance(to: 5 * day)
        #expect(missedBefore.suspicions == [day + 11 * hour])
    }

    @Test(arguments: [(2 * hour, 23 * hour), (-10 * day, 13 * hour), (day, day + hour)])
    func `follows a jump of the wall clock`(jump: Double, suspicion: Double) throws {
        var job = try RunningJob()
        job.details.terms = try terms(jump < 0 ? "0 1,13 * * *" : "0 1 * * *", grace: hour)
        job.ping(at: minute)
        job.apply(.wallOffset(Int64(jump * 1e9), at: RunningJob.instant(hour)))
        job.advance(to: 3 * day)
        #expect(job.suspicions == [suspicion])
    }

    @Test func `learns nothing from missed runs that are repeated by hand hours later`() throws {
        var job = try RunningJob()
        job.details.terms = try terms("0 1 * * *")
        let repeated = [250, 257, 280, 291, 330]
        for run in 201..<360 { job.ping(at: Double(run) * day + (repeated.contains(run) ? 7 * hour : minute)) }
        #expect(job.suspicions.count == repeated.count)
    }

    @Test func `learns a long delay that recurs regularly`() throws {
        var job = try RunningJob()
        job.details.terms = try terms("0 1 * * *")
        for run in 201..<500 { job.ping(at: Double(run) * day + (run % 30 == 0 && run > 260 ? 7 * hour : minute)) }
        #expect(job.suspicions.count == 3)
    }

    /// Its runs begin 1 s after they are due, and take 4 s.
    @Test(arguments: [false, true], [(-5.0, true), (0.5, true), (13, false), (28, false), (-18, false), (-40, false)])
    func `is excused only by a restart that could have lost its pings`(
        reportsStarts: Bool, restart: (at: Double, isExcused: Bool)
    ) throws {
        var job = try RunningJob()
        job.details.terms = try terms("*/5 * * * *")
        for due in stride(from: 0, to: 30 * minute, by: 5 * minute) {
            if reportsStarts { job.start(at: due + 1) }
            job.ping(at: due + 5)
        }
        job.restart(from: 30 * minute + restart.at, to: 30 * minute + restart.at + 20)
        job.advance(to: 35 * minute)
        #expect(job.suspicions.isEmpty == restart.isExcused)
        #expect((job.status?.job?.unknownRun != nil) == restart.isExcused)
    }

    @Test(arguments: [(0.0, nil), (2, 2), (-5, -5), (1.5, nil)] as [(Double, Int?)])
    func `says by how many whole hours it is off`(shift: Double, hint: Int?) throws {
        var job = try RunningJob()
        job.details.terms = try terms("0 1 * * *")
        for run in 1...4 { job.ping(at: Double(run) * day + shift * hour + minute) }
        #expect(job.status?.job?.hoursOff == hint)
    }
}
