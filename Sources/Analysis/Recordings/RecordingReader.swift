import PhiAccrual
import PhiBinaryCoding

/// One item of a recording, in recorded order.
package enum RecordingItem: Hashable, Sendable {
    /// The start of a file, which replaces all earlier state: the detector continues from this checkpoint. An empty
    /// checkpoint is a detector without nodes.
    case beginning(RecordingHeader, checkpoint: [UInt8])
    /// The names known at the start of the file.
    case names([KnownName])
    case input(DetectorInput)
    /// From here on, the offset from monotonic instants to civil time, in nanoseconds.
    case clock(wallOffset: Int64)
    /// The rest of a file is unreadable. The next item is the start of the next file.
    case damage(RecordingDamage)
}

/// A part of a recording that cannot be read.
package struct RecordingDamage: Hashable, Sendable, CustomStringConvertible {
    package var path: String
    /// The problem, phrased to follow the name of the file.
    package var reason: String
    /// The file only ends too early, as after its recorder was killed. Only the last write is missing.
    package var isTorn: Bool
    /// Bytes at the end of the file that were skipped.
    package var skippedBytes: Int64

    package var description: String {
        let skipped = isTorn ? "the incomplete part" : "the rest of the file"
        return "\(path.escapingControls): \(reason); skipped \(skipped) (\(counted(skippedBytes, "byte")))"
    }
}

/// Reads recordings: the given files in order, and for a folder all of its files, oldest first.
///
/// For any input, reading terminates, uses no more memory than the files are large, and returns only records with a
/// valid check.
package struct RecordingReader: ~Copyable {
    private var paths: ArraySlice<String>  // files not opened yet
    private var file: RecordFile?
    /// The file's header and the part of its checkpoint read so far, until the checkpoint is complete.
    private var pendingStart: (header: RecordingHeader, checkpoint: [UInt8])?
    private var hasStarted = false
    private var former = FormerRecords()
    /// The lowest format among the files.
    let oldestFormat: UInt32
    private let size: Int64
    private var sizeOfRead: Int64 = 0  // total size of the files read to their end

    /// - Throws: If there is nothing to read, or if one of the files is not a recording.
    package init(_ paths: [String]) throws(RecordingError) {
        let files = try Self.files(paths)
        var size: Int64 = 0
        var oldestFormat = RecordingFormat.version
        for path in files {
            let file = try RecordFile(path: path)
            size += file.size
            oldestFormat = min(oldestFormat, file.format)
        }
        self.paths = files[...]
        self.size = size
        self.oldestFormat = oldestFormat
    }

    /// The given paths, with each folder replaced by its files.
    package static func files(_ paths: [String]) throws(RecordingError) -> [String] {
        var files: [String] = []
        for path in paths {
            guard RecordingFolder.isFolder(path) else {
                files.append(path)
                continue
            }
            let found = try RecordingFolder(path: path).files.map(\.path)
            guard !found.isEmpty else {
                throw RecordingError(path: path, reason: "the directory has no recordings (phi-*.phirec)")
            }
            files += found
        }
        return files
    }

    /// Whether the file, or any file of the folder, begins like a recording.
    package static func isRecording(_ path: String) -> Bool {
        guard RecordingFolder.isFolder(path) else { return RecordFile.isRecording(path) }
        return (try? RecordingFolder(path: path))?.files.contains { RecordFile.isRecording($0.path) } ?? false
    }

    /// The file that the last item came from.
    package private(set) var path = ""

    /// The first readable header.
    package static func header(of paths: [String]) throws(RecordingError) -> RecordingHeader {
        var reader = try RecordingReader(paths)
        while let part = try reader.next() { if case .beginning(let header, _) = part { return header } }
        throw RecordingError(
            path: paths.joined(separator: ", "), reason: "no file of the recording has a readable header")
    }

    /// The last readable header, which has the newest settings.
    package static func lastHeader(of paths: [String]) throws(RecordingError) -> RecordingHeader {
        try header(of: files(paths).reversed())
    }

    /// The share that was read so far, 0 ... 1.
    package var share: Double {
        size == 0 ? 1 : min(1, Double(sizeOfRead + (file?.position ?? 0)) / Double(size))
    }

    /// Reads the next item.
    ///
    /// - Returns: Nil at the end.
    /// - Throws: If a file has disappeared since the reader was created.
    package mutating func next() throws(RecordingError) -> RecordingItem? {
        if let input = former.dequeue() { return .input(input) }
        while true {
            if file == nil {
                guard let path = paths.popFirst() else { return nil }
                file = try RecordFile(path: path)
                (self.path, pendingStart, hasStarted) = (path, nil, false)
            }
            do throws(RecordFile.Discontinuity) {
                guard let record = try file?.next() else {
                    guard hasStarted else {
                        throw .init(reason: "the file ends within its header", isTorn: true)
                    }
                    endFile()
                    continue
                }
                if let part = try part(of: record) { return part }
            } catch {
                let damage = RecordingDamage(
                    path: path, reason: error.reason, isTorn: error.isTorn,
                    skippedBytes: (file?.size ?? 0) - (file?.position ?? 0))
                endFile()
                return .damage(damage)
            }
        }
    }

    private mutating func endFile() {
        sizeOfRead += file?.size ?? 0
        file = nil
    }

    /// - Returns: Nil for a record that is only part of an item.
    private mutating func part(of record: RecordFile.Record) throws(RecordFile.Discontinuity) -> RecordingItem? {
        var reader = BinaryReader(record.body)
        let format = file?.format ?? RecordingFormat.version
        reader.layout = RecordingFormat.layout(of: format)
        do throws(CorruptData) {
            switch RecordKind(rawValue: record.kind) {
            case .header where pendingStart == nil && !hasStarted: pendingStart = (try reader.state(), [])
            case .checkpoint where pendingStart != nil:
                let isLast = try reader.bool()
                pendingStart?.checkpoint += record.body.dropFirst()
                guard isLast, let (header, checkpoint) = pendingStart else { return nil }
                (pendingStart, hasStarted) = (nil, true)
                former.begin(header, checkpoint: checkpoint, format: format)
                return .beginning(header, checkpoint: checkpoint)
            case .names where hasStarted:
                var names: [KnownName] = []
                while !reader.isAtEnd { names.append(try reader.state()) }
                return .names(names)
            case .clock where hasStarted:
                let offset: Int64 = try reader.integer()
                try reader.requireEndOfRecord()
                return .clock(wallOffset: offset)
            case let kind:
                guard hasStarted else { throw CorruptData("the file header before it is incomplete") }
                guard let kind else { return try former.read(record.kind, body: &reader).map(RecordingItem.input) }
                return former.convert(try DetectorInput(kind, body: &reader)).map(RecordingItem.input)
            }
            return nil
        } catch {
            throw .init(reason: "invalid record: \(error.reason)")
        }
    }
}
