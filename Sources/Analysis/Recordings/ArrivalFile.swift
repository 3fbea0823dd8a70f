import PhiAccrual
import Traces

/// A path from which arrivals are read: a trace, a recording's folder, or one file of a recording.
package struct ArrivalFile: Sendable {
    package let path: String
    /// True for every folder, since a trace is a file.
    package let isRecording: Bool
    private let columnUnit: TimeUnit?

    /// - Parameter columnUnit: The unit of a trace's plain column of times; nil: seconds.
    package init(_ path: String, columnUnit: TimeUnit? = nil) {
        (self.path, self.columnUnit) = (path, columnUnit)
        isRecording = path != "-" && (RecordingFolder.isFolder(path) || RecordingReader.isRecording(path))
    }

    /// The files that `open` reads, in order.
    package var files: [String] {
        get throws(RecordingError) { isRecording ? try RecordingReader.files([path]) : [path] }
    }

    package func open() throws(TraceError) -> sending any ArrivalSource {
        guard isRecording else { return try TraceFile(path: path, columnUnit: columnUnit) }
        do throws(RecordingError) { return try RecordingArrivals(path: path) } catch { throw TraceError(error) }
    }
}

extension TraceError {
    init(_ error: RecordingError) { self.init(file: error.path.escapingControls, reason: error.reason) }
}
