import PhiBasics
import PhiBinaryCoding

/// All that one detector knows of a job, for the other detectors of its cluster. Times are Unix nanoseconds.
///
/// A job's next ping may be a month away, so a detector that has missed the last one cannot wait to learn the job itself.
package struct SharedJob: Hashable, Sendable {
    package private(set) var job: Job
    /// A pause may have moved the deadline of a job that was suspected before it. Only a success ends that suspicion.
    package private(set) var isSuspected: Bool

    /// A detector applies a ping with the present time if the ping is younger than this, and else with the time of its arrival.
    package static let maxDelay: Int64 = 3_000_000_000

    /// Nil for a job that only the configuration knows.
    package init?(_ job: Job, isSuspected: Bool) {
        guard job.hasSucceeded || !job.log.runs.isEmpty || !job.open.runs.isEmpty else { return nil }
        self.job = job
        self.isSuspected = isSuspected
    }

    /// A job before its first ping.
    package init(configured terms: JobTerms, at time: Int64) {
        job = Job(at: time)
        job.configure(terms, at: time)
        isSuspected = false
    }

    private var pings: [Int64] { job.log.runs.map(\.time) + job.open.runs.map(\.lastStart) }
    package var firstPing: Int64 { pings.min() ?? job.since }
    package var lastPing: Int64 { pings.max() ?? job.since }

    // MARK: Past pings

    package mutating func apply(_ ping: JobPing, at time: Int64, followsGoodbye: Bool) {
        job.apply(ping, at: time, isDisturbed: followsGoodbye)
        if ping.report == .succeeded || ping.report == .leaving { isSuspected = false }
    }

    /// A time from a clock that was ahead must not postpone the deadline.
    package mutating func limitTimes(to now: Int64) { job.followClockSetBack(to: now) }

    // MARK: Two copies

    /// Whether to adopt the other copy would change nothing that matters.
    package func isEquivalent(to other: SharedJob) -> Bool {
        let shift = (job.deadline ?? 0).subtractingSaturated(other.job.deadline ?? 0)
        return endsLike(other) && shift.magnitude < Self.maxDelay && job.announced.terms == other.job.announced.terms
            && job.open.runs.map(\.id) == other.job.open.runs.map(\.id)
            && job.log.runs.elementsEqual(other.job.log.runs) {
                $0.status == $1.status && $0.pings == $1.pings && $0.reason == $1.reason
            }
            && (!isSuspected || other.isSuspected || job.hasFailed)
    }

    /// Whether a pause or a downtime has excused a run that the other copy still awaits.
    ///
    /// - Parameter listeningSince: Since when the cluster would have got the ping. The downtime of one detector excuses nothing.
    package func hasExcuse(missingIn other: SharedJob, listeningSince: Int64) -> Bool {
        guard endsLike(other) else { return false }
        guard job.isExcusedByDowntime, !other.job.isExcusedByDowntime else {
            return job.postponement.subtractingSaturated(other.job.postponement) >= Self.maxDelay
        }
        let awaitedSince = other.job.open.runs.isEmpty ? other.job.due ?? other.lastPing : other.lastPing
        return listeningSince >= awaitedSince
    }

    private func endsLike(_ other: SharedJob) -> Bool {
        lastPing.subtractingSaturated(other.lastPing).magnitude < Self.maxDelay && job.hasFailed == other.job.hasFailed
    }
}

extension SharedJob: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(job)
        writer.write(isSuspected)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        job = try reader.state()
        isSuspected = try reader.bool()
    }

    /// The checkpoints in etcd have this layout, and do not name it. It lacks only the identifiers of finished runs.
    package static let layout = JobLayout.runs

    /// In the layout `SharedJob.layout`.
    package var bytes: [UInt8] {
        var writer = BinaryWriter()
        job.writeInSharedLayout(to: &writer)
        writer.write(isSuspected)
        return writer.bytes
    }
}
