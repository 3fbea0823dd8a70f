import PhiBasics
import PhiBinaryCoding

/// The identifiers of the last runs that have ended. A proxy may deliver the start of a run again, after its end.
struct FinishedRuns: Hashable, Sendable {
    private struct Run: Hashable, Sendable {
        let id: UInt64
        /// In Unix nanoseconds. It is the earliest time if the job uses this identifier again and again.
        let end: Int64
    }

    private static let maxCount = 8
    /// After this time, an identifier stands for a new run. Some jobs use one again, such as the name of the weekday.
    private static let memory = 60 * Job.minute
    /// A client repeats an end within this time. A later end with the same identifier is that of another run.
    private static let timeToRepeat = Job.minute / 2

    /// The oldest first.
    private var runs: [Run] = []

    func contains(_ id: UInt64?, at now: Int64) -> Bool {
        runs.contains { $0.id == id && now.subtractingSaturated($0.end) < Self.memory }
    }

    mutating func insert(_ id: UInt64?, at now: Int64) {
        guard let id else { return }
        let isReused = runs.contains { $0.id == id && now.subtractingSaturated($0.end) > Self.timeToRepeat }
        runs = (runs.filter { $0.id != id } + [Run(id: id, end: isReused ? .min : now)]).suffix(Self.maxCount)
    }
}

extension FinishedRuns: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(runs.count))
        for run in runs {
            writer.write(run.id)
            writer.write(run.end)
        }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.maxCount))) {
            runs.append(Run(id: try reader.integer(), end: try reader.integer()))
        }
    }
}
