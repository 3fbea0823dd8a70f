import PhiAccrual
import PhiBinaryCoding

/// What the checkpoint at the start of a file says, whichever detector wrote it. Instants are those of the file.
package struct CheckpointSummary: Sendable {
    /// Nil for an empty checkpoint.
    package private(set) var levels: [Level]?
    /// The last arrival over all nodes. A detector that restores nodes gives them the instant of its start.
    private(set) var lastArrival: Instant?
    private(set) var pauses: [(key: NodeKey, pause: Pause)] = []
    private(set) var timestampUncertainty: Int64 = 0  // ns

    /// - Throws: If the detector is unknown, or the checkpoint is not one of its own.
    init(_ checkpoint: [UInt8], after header: RecordingHeader) throws {
        guard !checkpoint.isEmpty else { return }
        var reader = BinaryReader(checkpoint[...])
        let detector = try Detector(model: DetectorSpec(parsing: header.detector), from: &reader)
        levels = detector.levels
        timestampUncertainty = detector.timestampUncertainty
        var cursor: Int? = 0
        while let first = cursor {
            let (page, next) = detector.inspector.statuses(from: first, limit: 4096, at: header.start)
            for node in page {
                if let arrival = node.lastArrival { lastArrival = max(lastArrival ?? arrival, arrival) }
                if let pause = node.pause { pauses.append((node.key, pause)) }
            }
            cursor = next
        }
    }

    /// The first checkpoint of a recording; nil if no file has a complete one.
    package static func first(of path: String) throws(RecordingError) -> CheckpointSummary? {
        var reader = try RecordingReader([path])
        while let item = try reader.next() {
            guard case .beginning(let header, let checkpoint) = item else { continue }
            do { return try CheckpointSummary(checkpoint, after: header) } catch {
                throw RecordingError(path: reader.path, reason: "\(error)")
            }
        }
        return nil
    }
}
