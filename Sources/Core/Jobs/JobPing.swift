import PhiBasics
import PhiBinaryCoding

/// What a job says about one of its runs. Unlike a heartbeat, it has no number, so it is never a duplicate or out of order.
package struct JobPing: Hashable, Sendable {
    package enum Report: UInt8, Sendable {
        // Stored.
        case started = 0
        case succeeded = 1
        case failed = 2
        case leaving = 3
    }

    package let report: Report
    package let key: NodeKey
    package var details: PingDetails
    /// For how long it has waited since it was sent, in nanoseconds. That is long if the detector was stalled.
    package var age: Int64 = 0

    package init(_ report: Report, of key: NodeKey, _ details: PingDetails = PingDetails()) {
        self.report = report
        self.key = key
        self.details = details
    }

    /// On the wire and in earlier recordings, a ping has the form of a heartbeat with a flag.
    package init(inFormOf frame: Heartbeat, _ details: PingDetails = PingDetails()) {
        let report: Report =
            switch frame.report {
            case .alive: .succeeded
            case .failed: .failed
            case .leaving: .leaving
            }
        self.init(report, of: frame.key, details)
        if frame.announcedInterval > 0 { self.details.terms.every = frame.announcedInterval }
    }
}

extension JobPing: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(key)
        writer.write(details)
        writer.write(report.rawValue)
        writer.write(age)
    }

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        key = try reader.state()
        details = try reader.state()
        guard let report = Report(rawValue: try reader.integer()) else {
            throw CorruptData("a ping has an unknown report")
        }
        self.report = report
        age = try reader.integer(in: 0...(.max))
    }
}

extension Job {
    /// The system measures the age of a ping in ticks of some milliseconds, so pings that are closer than this have no known order.
    private static let precisionOfAge: Int64 = 50_000_000  // ns

    /// Whether the job has said something newer: a run has ended after the ping was sent, or the ping starts a run that is over.
    package func isOutdated(_ ping: JobPing, at now: Int64) -> Bool {
        if ping.report == .started, finished.contains(ping.details.runID, at: now) { return true }
        // An end in the future is from before the clock was set back.
        guard let lastEnd = log.lastEnd, lastEnd <= now else { return false }
        return now.subtractingSaturated(ping.age) < lastEnd.subtractingSaturated(Self.precisionOfAge)
    }

    /// A run ends when its ping was sent. But it starts only now, because a job waits for the answer before it begins its work.
    ///
    /// - Parameter isDisturbed: Whether the time since the last success had a pause or a goodbye, so that it teaches nothing.
    /// - Returns: What a successful run has shown.
    @discardableResult
    package mutating func apply(_ ping: JobPing, at now: Int64, isDisturbed: Bool = false) -> JobFinding? {
        let sent = now.subtractingSaturated(ping.age)
        guard !isOutdated(ping, at: now) else {
            if ping.report == .succeeded { endOvertakenRun(ping.details, as: .succeeded, at: sent) }
            if ping.report == .failed { endOvertakenRun(ping.details, as: .failed, at: sent) }
            return nil
        }
        let end = max(sent, min(log.lastEnd ?? sent, now))
        switch ping.report {
        case .succeeded: return succeed(ping.details, at: end, isDisturbed: isDisturbed)
        case .started: start(ping.details, at: now)
        case .failed: fail(ping.details, at: end)
        case .leaving: leave()
        }
        return nil
    }
}
