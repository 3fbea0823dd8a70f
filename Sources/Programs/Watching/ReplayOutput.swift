import PhiAccrual
import PhiArrivalReport
import PhiArrivals
import PhiCommandSupport
import PhiEvaluation
import PhiEvents
import PhiPlainText
import PhiRecordings

/// Runs a replay, shows its progress, and writes its files.
package final class ReplayOutput {
    package private(set) var digest = ReplayDigest()
    package private(set) var heartbeats = 0
    /// Empty unless they are kept.
    package private(set) var paces: [NodePace] = []
    /// By name, the index in `paces`. Nil unless they are kept.
    private var indices: [String: Int]?
    private var deadlines: OutputFile?
    private var events: OutputFile?
    private var report: OutputFile?
    private var log = ReplayLog()
    private var progress = ProgressLine(after: .seconds(1))

    /// - Parameters:
    ///   - sources: The files that are read.
    ///   - keepsPaces: For a recording. The reader of a trace keeps them itself.
    package init(deadlines: String?, events: String?, report: String?, apartFrom sources: [String], keepsPaces: Bool)
        throws
    {
        indices = keepsPaces ? [:] : nil
        self.deadlines = try deadlines.map { try OutputFile(path: $0, apartFrom: sources) }
        self.events = try events.map { try OutputFile(path: $0, apartFrom: sources + [deadlines].compactMap(\.self)) }
        self.report = try report.map {
            try OutputFile(path: $0, apartFrom: sources + [deadlines, events].compactMap(\.self))
        }
        try self.deadlines?.write("node,seq,arrival_ns,phi,deadline_ns\n")
    }
    deinit { progress.clear() }

    /// - Parameter level: The only level whose transitions are written; nil for all levels.
    package func run(
        _ replay: inout TraceReplay, from source: sending any ArrivalSource, level: Int?,
        onNote: (TraceNote) -> Void
    ) throws {
        let levels = replay.levels
        func onEvent(_ event: Event) throws {
            if let level, case .transition(let change) = event, change.level != level { return }
            try write(event, levels: levels, wallOffset: 0)
        }
        try replay.run(source, onEvent: onEvent, onNote: onNote, onProgress: show, onSilence: note(silence:)) {
            try write($0)
        }
    }

    /// - Returns: Whether the recording was whole.
    package func run(_ replay: inout RecordingReplay, from reader: consuming RecordingReader) throws
        -> Bool
    {
        var isWhole = true
        func onDamage(_ damage: RecordingDamage) {
            isWhole = isWhole && damage.isTorn
            note("phi: \(damage)")
        }
        var onSilence: ((SilenceCurve.Change) -> Void)?
        if report != nil { onSilence = { self.note(silence: $0) } }
        try replay.run(reader, onEvent: write, onDamage: onDamage, onProgress: show, onSilence: onSilence) {
            try write($0)
        }
        return isWhole
    }

    package func note(_ line: String) {
        progress.clear()
        Console.note(line)
    }

    package func finish(page: @autoclosure () -> ReplayPage) throws {
        progress.clear()
        try deadlines?.finish()
        try events?.finish()
        guard report != nil else { return }
        let html = page().html
        try report?.write(html)
        try report?.finish()
    }

    private func write(_ event: Event, levels: [Level], wallOffset: Int64) throws {
        if events != nil { try events?.write(log.line(event, levels: levels, wallOffset: wallOffset)) }
    }

    private func note(silence: SilenceCurve.Change) { if report != nil { digest.silences.apply(silence) } }

    private func write(_ step: TraceReplay.Step) throws {
        heartbeats += 1
        if report != nil, let gap = step.gap { digest.add(gap, of: step.node) }
        if report != nil { digest.silences.apply(.ends(node: step.node, at: step.arrival)) }
        if indices != nil { notePace(of: step.node, at: step.arrival, gap: step.gap) }
        guard deadlines != nil else { return }
        let phi = step.phi.map { "\($0)" } ?? ""
        let deadline = step.deadline.map { "\($0)" } ?? ""
        try deadlines?.write("\(CSVCell.written(step.node)),\(step.sequence),\(step.arrival),\(phi),\(deadline)\n")
    }

    private func notePace(of node: String, at arrival: Int64, gap: JudgedGap?) {
        let index = indices?[node] ?? paces.count
        if index == paces.count {
            indices?[node] = index
            paces.append(NodePace(name: node))
        }
        paces[index].add(arrival, endsGap: gap != nil)
    }

    private func show(_ share: Double?) {
        progress.show(share.map { "\(Int($0 * 100)) % read, \(heartbeats) heartbeats" } ?? "\(heartbeats) heartbeats")
    }
}

/// Formats the events of a replay as the feed publishes them. The epoch is 0, because no service owns this log.
private struct ReplayLog {
    private var sequence: UInt64 = 0
    private var previous: [FeedTopic: UInt64] = [:]

    /// - Parameter wallOffset: The offset from an instant to Unix nanoseconds.
    mutating func line(_ event: Event, levels: [Level], wallOffset: Int64) -> String {
        sequence += 1
        let message = EventMessage(event, levels: levels) { topic, instant in
            EventPosition(
                epoch: 0, sequence: sequence, previous: previous[topic] ?? 0,
                at: Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(wallOffset)))
        }
        previous[message.topic] = sequence
        return String(decoding: message.json, as: UTF8.self) + "\n"
    }
}
