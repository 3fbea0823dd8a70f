import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiJobs

private let (minute, hour, day) = (60.0, RunningJob.hour, RunningJob.day)

@Suite struct `A run of a job` {
    @Test func `that is the first and never ends is found`() throws {
        var job = try RunningJob()
        job.start(at: 10)
        job.advance(to: 2 * day)
        #expect(job.transitions.map(\.to) == [.learning, .suspected] && job.suspicions == [day + 10])
        #expect(job.transitions.last?.evidence.cause == .runTimeout)
    }

    @Test func `may take about as long as those before it, however late it starts`() throws {
        var job = try RunningJob(every: hour)
        for run in 0..<100 {
            job.start(at: Double(run) * hour)
            job.ping(at: Double(run) * hour + 2 * minute)
        }
        job.start(at: 100 * hour + 6 * minute)
        job.advance(to: 101 * hour)
        #expect(job.suspicions == [100 * hour + 13 * minute])
    }

    @Test func `that starts again and again is found, and stays suspected until one succeeds`() throws {
        var job = try RunningJob(every: day)
        job.details.terms.maxDuration = Int64(hour * 1e9)
        job.ping(at: 0)
        for attempt in 0..<30 { job.start(at: day + Double(attempt) * 10 * minute) }
        job.ping(at: day + 5 * hour)
        #expect(job.transitions.map(\.to) == [.trusted, .suspected, .trusted] && job.suspicions == [day + hour])
        let runs = try #require(job.status?.job?.runs)
        #expect(
            runs.suffix(2).map(\.status) == [.unfinished, .succeeded] && runs.last?.duration?.seconds == 10 * minute)
    }

    @Test func `has its grace as a limit, until the job is known to take longer`() throws {
        var job = try RunningJob(every: day)
        job.details.terms.grace = Int64(10 * minute * 1e9)
        for run in 0..<10 {
            job.start(at: Double(run) * day)
            job.ping(at: Double(run) * day + 2 * hour)
        }
        #expect(job.suspicions == [10 * minute])
    }

    @Test(arguments: [10, 2 * hour]) func `keeps its deadline over a restart`(time: Double) throws {
        var job = try RunningJob(every: day)
        job.details.terms.maxDuration = Int64(3 * hour * 1e9)
        job.start(at: 0)
        job.restart(from: time, to: time + 10)
        job.advance(to: day)
        #expect(job.suspicions == [3 * hour])
    }

    @Test(arguments: [(100.0, 140.0, false), (5, 6, true), (170, 171, true)])
    func `is excused only by a downtime at its usual end`(stop: Double, start: Double, isFound: Bool) throws {
        var job = try RunningJob(every: day)
        job.details.terms.maxDuration = Int64(hour * 1e9)
        job.start(at: 0)
        job.ping(at: 120)
        job.start(at: day)
        job.restart(from: day + stop, to: day + start)
        job.advance(to: 2 * day)
        #expect(job.suspicions == (isFound ? [day + hour] : []))
    }

    @Test func `that hangs is found among any number of others, and under a policy for its job`() throws {
        let policy = try Policy(parsing: "timeout=3d")
        let name = try NodeIdentity(group: "jobs", name: "backup")
        var job = try RunningJob(every: day) {
            $0.policies.set(policy, level: 0, from: Origin(.file, for: .node(name)))
        }
        job.details.terms.maxDuration = Int64(hour * 1e9)
        for id in 0..<100 as Range<UInt64> {
            job.details.runID = id
            job.start(at: Double(id))
        }
        for id in 1..<100 as Range<UInt64> {
            job.details.runID = id
            job.ping(at: Double(100 + id))
        }
        job.advance(to: day)
        #expect(job.suspicions == [hour])
    }

    @Test func `keeps its stated limit under a shorter timeout of its group`() throws {
        let policy = try Policy(parsing: "timeout=5s")
        var job = try RunningJob { $0.policies.set(policy, level: 0, from: Origin(.file, for: .group("jobs"))) }
        job.details.terms.maxDuration = Int64(hour * 1e9)
        job.start(at: 0)
        job.advance(to: day)
        #expect(job.suspicions == [hour])
    }

    @Test func `that failed stays suspected when a policy changes`() throws {
        var job = try RunningJob(every: day)
        job.ping(at: 0)
        job.ping(.failed, at: hour)
        var policies = job.detector.policies
        policies.set(try Policy(parsing: "timeout=3d"), level: 0, from: Origin(.tune, for: .group("jobs")))
        job.apply(.policies(policies, at: RunningJob.instant(2 * hour)))
        #expect(job.transitions.last?.to == .suspected)
    }

    @Test func `is kept within bounds, and the output of a failure longest`() throws {
        var job = try RunningJob(every: hour)
        job.details.output = String(repeating: "x", count: 1000)
        for run in 0..<50 { job.ping(run == 35 ? .failed : .alive, at: Double(run) * hour) }
        let runs = try #require(job.status?.job?.runs)
        #expect(runs.map(\.time.seconds) == (30..<50).map { Double($0) * hour })
        #expect(runs.filter { !$0.output.isEmpty }.map { $0.time.seconds / hour } == [35, 47, 48, 49])
    }

    @Test func `is not made a start of by a node that sends heartbeats`() throws {
        var node = try RunningJob()
        for sequence in 0..<20 as Range<UInt32> {
            node.send(Heartbeat(key: RunningJob.key, sequence: sequence), at: Double(sequence))
        }
        node.start(at: 19.5)
        node.advance(to: 60)
        #expect(node.status?.job == nil && node.suspicions.count == 1)
    }
}
