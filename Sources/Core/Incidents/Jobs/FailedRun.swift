import PhiAccrual
import PhiBinaryCoding
import PhiRequests

/// The failed, missed, or hung run because of which a job is down.
///
/// A restored detector may repeat an older verdict. So the time of a run decides whether it is news, and not the order of events.
struct FailedRun: Sendable {
    /// When the run failed, or its deadline passed.
    private(set) var time: Timestamp
    /// What went wrong, such as `exit status 3: disk full`.
    var reason: String
    /// The end of what the run has printed.
    var output: String?
    /// It matters only while an outage can still spread, and so is not saved.
    private(set) var lastSuccess: Timestamp?
    /// When the run was due, the last success, and what ends the alert.
    private var circumstances: String
    /// The instants that its description may name. They are not saved, because a snapshot brings them again.
    private(set) var times: [Timestamp] = []
    /// When the next run is due, if this one has failed before its time. It is not saved, because a snapshot brings it again.
    private var nextRun: Timestamp?
    /// When the reason last changed in a way that receivers must be told; nil if it never did.
    private(set) var newsTime: Timestamp?
    private var newsCount = 0
    /// Whether a detector has reported a later success, without a verdict.
    private(set) var isFollowedBySuccess = false
    /// If the run was missed, the last success that was known then. It is not saved, because a snapshot brings it again.
    private var successBeforeMiss: Timestamp?

    /// Output often differs from run to run. After so many new reasons, further ones are news only after `newsInterval`.
    private static let maxNewsCount = 5
    private static let newsInterval = Duration.seconds(12 * 3600)

    /// Nil unless the verdict suspects a job.
    init?(_ verdict: NodeVerdict) {
        guard verdict.verdict == .suspected, let run = verdict.run, verdict.cause != Evidence.Cause.notBack.rawValue
        else { return nil }
        time = run.failed ?? verdict.since
        reason = verdict.failure ?? Self.reason(for: verdict.cause.flatMap(Evidence.Cause.init), run)
        if verdict.cause == Evidence.Cause.timeout.rawValue, run.started == nil {
            successBeforeMiss = run.lastSuccess ?? .distantPast
        }
        output = run.output
        lastSuccess = run.lastSuccess
        times = [run.started, run.due, run.lastSuccess].compactMap(\.self)
        var facts: [String] = []
        // A run by hand may fail long before the next one is due.
        if let due = run.due, due > time { nextRun = due }
        if let due = run.due, due <= time { facts.append("due \(due.forPeople)") }
        if let success = run.lastSuccess {
            facts.append("last success \(success.forPeople)")
        } else if run.due != nil {
            facts.append("no success yet")
        }
        if run.successesNeeded > 1 { facts.append("trust_again_after needs \(run.successesNeeded) successes in a row") }
        if let hours = run.hoursOff { facts.append(JobAnswer.adviceOnZone(hoursOff: hours)) }
        circumstances = facts.joined(separator: "; ")
    }

    private static func reason(for cause: Evidence.Cause?, _ run: TransitionMessage.Run) -> String {
        if cause == .failureReported { return "a run has failed" }
        if let start = run.started { return "a run began at \(start.forPeople), and has not ended" }
        if cause == .runTimeout { return "a run began, and has not ended" }
        return run.due == nil ? "no run has succeeded in time" : "it missed a run"
    }

    /// Follows the name of the job and a colon.
    var description: String {
        let facts = [nextRun.map { "next run due \($0.forPeople)" } ?? "", circumstances].filter { !$0.isEmpty }
        return facts.isEmpty ? reason : "\(reason) (\(facts.joined(separator: "; ")))"
    }

    /// Takes over a later run of the same job.
    mutating func follow(_ later: FailedRun) {
        if later.time > time {
            output = later.output
            noteFailure(later.reason, at: later.time)
        }
        // A restored run may have followed the one that the snapshot has, and still be described by its times.
        if times.isEmpty { times = later.times }
        guard later.time == time else { return }
        circumstances = later.circumstances
        times = later.times
        nextRun = later.nextRun
        successBeforeMiss = later.successBeforeMiss
    }

    /// A run has failed while the job was down already.
    mutating func noteFurtherFailure(_ newReason: String, output newOutput: String?, at newTime: Timestamp) {
        guard newTime >= time else { return }
        output = newOutput
        nextRun = nil
        noteFailure(newReason, at: newTime)
    }

    private mutating func noteFailure(_ newReason: String, at newTime: Timestamp) {
        guard newTime >= time else { return }
        let isAllowed =
            newsCount < Self.maxNewsCount || newsTime ?? .distantPast < newTime.earlier(by: Self.newsInterval)
        if newReason != reason, isAllowed {
            newsTime = newTime
            newsCount = min(newsCount + 1, Self.maxNewsCount)
        }
        reason = newReason
        time = newTime
        successBeforeMiss = nil
        isFollowedBySuccess = false
    }

    mutating func noteSuccess(at success: Timestamp) { if success >= time { isFollowedBySuccess = true } }

    /// Whether trust in the job rests on a success after this run.
    func isEnded(by trust: TransitionMessage.Run) -> Bool {
        // The run was not missed after all: its ping has waited at a detector that had lost its cluster.
        if let known = successBeforeMiss, let success = trust.lastSuccess, success.earlier(by: .seconds(1)) > known {
            return true
        }
        return isFollowedBySuccess || trust.lastSuccess ?? .distantPast >= time
    }
}

extension FailedRun: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(time.unixNanoseconds)
        writer.write(reason)
        writer.write(circumstances)
        writer.write(newsTime?.unixNanoseconds)
        writer.write(newsCount)
        writer.write(isFollowedBySuccess)
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        time = Timestamp(unixNanoseconds: try reader.integer())
        reason = try reader.text()
        circumstances = try reader.text()
        if try reader.bool() { newsTime = Timestamp(unixNanoseconds: try reader.integer()) }
        newsCount = try reader.tally()
        isFollowedBySuccess = try reader.bool()
    }
}
