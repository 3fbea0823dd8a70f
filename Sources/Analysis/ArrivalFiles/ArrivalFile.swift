import PhiAccrual
import PhiArrivals
import PhiRecordings
import PhiTraces

/// A path from which arrivals are read: a trace, a recording's folder, or one file of a recording.
package struct ArrivalFile: Sendable {
    package let path: String
    /// True for every folder, since a trace is a file.
    package let isRecording: Bool
    private let options: TraceOptions

    /// - Parameter options: How to read a trace.
    package init(_ path: String, options: TraceOptions = TraceOptions()) {
        (self.path, self.options) = (path, options)
        isRecording = path != "-" && (RecordingFolder.isFolder(path) || RecordingReader.isRecording(path))
    }

    /// The files that `open` reads, in order.
    package var files: [String] {
        get throws(RecordingError) { isRecording ? try RecordingReader.files([path]) : [path] }
    }

    /// - Parameter presumingOrder: As for `TraceReader`.
    package func open(presumingOrder: Bool = false) throws(TraceError) -> sending any ArrivalSource {
        guard isRecording else { return try TraceFile(path: path, options: options, presumesOrder: presumingOrder) }
        do throws(RecordingError) { return try RecordingArrivals(path: path) } catch { throw TraceError(error) }
    }
}
