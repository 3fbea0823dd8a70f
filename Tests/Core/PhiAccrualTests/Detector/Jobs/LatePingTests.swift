import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiJobs

private let day = RunningJob.day

@Suite struct `A ping that comes late` {
    @Test(arguments: 0..<100 as Range<UInt64>) func `does not overrule a later one`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        var pings: [(second: Int, ping: JobPing)] = []
        for run in 0..<Int.random(in: 1...5, using: &random) {
            var details = PingDetails()
            details.terms.maxDuration = 60_000_000_000
            details.runID = UInt64(run)
            if Bool.random(using: &random) { pings.append((10 * run, JobPing(.started, of: RunningJob.key, details))) }
            let end: JobPing.Report = Bool.random(using: &random) ? .succeeded : .failed
            pings.append((10 * run + 5, JobPing(end, of: RunningJob.key, details)))
        }
        let repeated = pings.filter { _ in Bool.random(using: &random) }
        for (second, var ping) in (pings + repeated).shuffled(using: &random) {
            ping.age = Duration.seconds(100 - second).nanoseconds
            job.apply(.ping(ping, at: RunningJob.instant(100)))
        }
        job.advance(to: day / 2)
        #expect(job.status?.levels[0].verdict == (pings.last?.ping.report == .failed ? .suspected : .trusted))
    }

    @Test(arguments: [(60, false), (7200, true)]) func `starts no run that has just ended`(
        delay: Double, isNewRun: Bool
    ) throws {
        var job = try RunningJob(every: day)
        job.details.terms.maxDuration = 60_000_000_000
        job.details.runID = 5
        job.ping(at: 0)
        job.restart(from: 10, to: 20)
        job.start(at: delay)
        job.advance(to: day / 2)
        #expect(job.suspicions == (isNewRun ? [delay + 60] : []))
    }
}

@Suite struct `A job that gives all its runs one identifier` {
    @Test func `is found when a run hangs`() throws {
        var job = try RunningJob(every: 600)
        job.details.terms.maxDuration = 60_000_000_000
        job.details.runID = 5
        for run in 0..<3 { job.ping(at: Double(run) * 600) }
        job.start(at: 1500)
        job.advance(to: 1700)
        #expect(job.suspicions == [1560])
    }
}

@Suite struct `A job whose learned state is lost` {
    @Test func `waits for its next run, and not for a heartbeat`() throws {
        var detector = try RunningJob().detector
        var events: [Event] = []
        detector.restore(
            try NodeIdentity(group: "jobs", name: "backup"), key: RunningJob.key, bytes: nil,
            verdicts: [.trusted, .trusted],
            incarnation: 0, isJob: true, soonest: RunningJob.instant(5), latest: RunningJob.instant(60),
            at: RunningJob.instant(0),
            into: &events)
        var job = try RunningJob(continuing: detector)
        job.advance(to: day)
        #expect(job.suspicions == [])
        job.advance(to: 100 * day)
        #expect(job.suspicions.count == 1)
    }
}
