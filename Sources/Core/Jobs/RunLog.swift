import PhiBasics
import PhiBinaryCoding

/// One run of a job.
package struct JobRun: Hashable, Sendable {
    package enum Status: String, Hashable, Sendable {
        case succeeded, failed
        /// It began, and never reported an end.
        case unfinished
    }
    /// In Unix nanoseconds: when it ended, or when an unfinished run began.
    package var time: Int64
    /// In nanoseconds; nil if it reported no start, or no end.
    package var duration: Int64?
    package var status: Status
    /// Why it failed, in one line; empty if it did not say.
    package var reason = ""
    /// The end of what it sent with its last ping.
    package var output = ""
    /// Above 1 if it sent a burst of pings.
    package var pings: UInt32 = 1
}

/// The last runs of a job, bounded by their number and by the bytes of their output.
struct RunLog: Hashable, Sendable {
    /// The oldest first.
    private(set) var runs: [JobRun] = []

    static let maxRuns = 20
    /// Of all runs together.
    static let maxOutputBytes = 4096

    /// When the last run ended; nil if none has.
    var lastEnd: Int64? { runs.last { $0.status != .unfinished }?.time }

    /// Adds a run that later runs have overtaken.
    mutating func insert(_ run: JobRun) {
        runs.insert(run, at: runs.firstIndex { $0.time > run.time } ?? runs.endIndex)
        append(runs.removeLast())
    }

    mutating func append(_ run: JobRun) {
        runs = (runs + [run]).suffix(Self.maxRuns)
        // The output of failed runs is kept longest.
        let oldestFirst = runs.indices.dropLast()
        var bytes = runs.reduce(0) { $0 + $1.output.utf8.count }
        for index in oldestFirst.filter({ runs[$0].status != .failed }) + oldestFirst where bytes > Self.maxOutputBytes
        {
            bytes -= runs[index].output.utf8.count
            runs[index].output = ""
        }
    }

    /// Adds a further ping to the last run.
    mutating func extendLast(to now: Int64, output: String) {
        guard var run = runs.popLast() else { return }
        run.duration = run.duration?.addingSaturated(max(0, now.subtractingSaturated(run.time)))
        run.time = now
        if !output.isEmpty { run.output = output }
        if run.pings < .max { run.pings += 1 }
        append(run)
    }
}

extension RunLog: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(runs.count))
        for run in runs {
            writer.write(run.time)
            writer.write(run.duration)
            for text in [run.status.rawValue, run.reason, run.output] { writer.write(text) }
            writer.write(run.pings)
        }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.maxRuns))) {
            let time: Int64 = try reader.integer()
            let duration: Int64? = try reader.optional { reader throws(CorruptData) in
                try reader.integer(in: 0...(.max))
            }
            guard let status = JobRun.Status(rawValue: try reader.text()) else {
                throw CorruptData("a run has an unknown status")
            }
            var run = JobRun(time: time, duration: duration, status: status)
            run.reason = try reader.text()
            run.output = try reader.text()
            run.pings = try reader.integer()
            runs.append(run)
        }
    }
}
