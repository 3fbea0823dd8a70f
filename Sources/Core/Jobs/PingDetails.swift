import PhiBasics
import PhiBinaryCoding

/// What a ping says about its job and its run.
package struct PingDetails: Hashable, Sendable {
    package var terms = JobTerms()
    /// Why the run failed, in one line.
    package var reason = ""
    /// The end of the run's output.
    package var output = ""
    /// The same in the start and the end of one run; nil if the ping has no identifier.
    package var runID: UInt64?

    package init() {}
}

/// What a run has shown about its job, and its user should know.
package enum JobFinding: Hashable, Sendable {
    /// The learned interval has changed. Times are nanoseconds.
    case intervalChanged(from: Int64, to: Int64)
    case restsRegularly(RegularRests.Recurrence)
}

extension PingDetails: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(terms)
        writer.write(reason)
        writer.write(output)
        writer.write(runID) { $0.write($1) }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        terms = try reader.state()
        reason = try reader.text()
        output = try reader.text()
        runID = try reader.runID()
    }
}
