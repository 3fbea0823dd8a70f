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
    }

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        key = try reader.state()
        details = try reader.state()
        guard let report = Report(rawValue: try reader.integer()) else {
            throw CorruptData("a ping has an unknown report")
        }
        self.report = report
    }
}

extension Job {
    /// - Parameter isDisturbed: Whether the time since the last success had a pause or a goodbye, so that it teaches nothing.
    /// - Returns: What a successful run has shown.
    @discardableResult
    package mutating func apply(_ ping: JobPing, at now: Int64, isDisturbed: Bool = false) -> JobFinding? {
        switch ping.report {
        case .succeeded: return succeed(ping.details, at: now, isDisturbed: isDisturbed)
        case .started: start(ping.details, at: now)
        case .failed: fail(ping.details, at: now)
        case .leaving: leave()
        }
        return nil
    }
}
