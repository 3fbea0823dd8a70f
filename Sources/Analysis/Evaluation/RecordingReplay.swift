import PhiAccrual
import PhiBinaryCoding
import PhiRecordings

/// Replays the recorded inputs of a detector, and measures its quality of service.
///
/// The replay produces the same events, at the same instants and with the same φ. With another policy it produces the
/// events that this policy would have caused.
package struct RecordingReplay {
    package typealias Step = TraceReplay.Step

    private let choice: String
    private let model: DetectorSpec
    private let question: ReplayQuestion
    private var outageJudge: OutageJudge?
    /// In Unix nanoseconds.
    private var period: ClosedRange<Int64>?
    private var judged: ReplayedDetector?
    private var names: [NodeKey: String] = [:]
    private var accumulator: QualityAccumulator
    /// Whether the current file was readable so far, without damage.
    private var isWhole = true

    /// The policies at the end; nil if the recording contains no segment start.
    package var policies: PolicyTable? { judged?.detector.policies }

    /// - Parameters:
    ///   - choice: The detector as written in the recording's header. A recording of another detector is refused.
    ///   - warmUp: Number of fresh heartbeats per node before judging begins.
    package init(of choice: String, model: DetectorSpec, question: ReplayQuestion = ReplayQuestion(), warmUp: Int = 0) {
        (self.choice, self.model, self.question) = (choice, model, question)
        accumulator = QualityAccumulator(SuspicionEndings(level: 0, of: 1), warmUp: warmUp)
        accumulator.tally.countAlerts(with: question.waits)
    }

    /// Runs the recording to its end. Every segment start restarts the detector from its checkpoint. The exception is a
    /// replay under another policy without a gap before the segment: the detector then keeps the state that it reached
    /// under that policy.
    ///
    /// - Parameters:
    ///   - onEvent: Called with each event, the levels, and the offset from its instant to Unix nanoseconds.
    ///   - onProgress: Called periodically with the share that was read.
    package mutating func run(
        _ recording: consuming RecordingReader, onEvent: (Event, [Level], Int64) throws -> Void = { _, _, _ in },
        onDamage: (RecordingDamage) -> Void, onProgress: (Double) -> Void = { _ in },
        onSilence: ((SilenceCurve.Change) -> Void)? = nil, onStep: (Step) throws -> Void
    ) throws {
        var wallOffset: Int64 = 0
        var parts = 0
        while let part = try recording.next() {
            parts += 1
            if parts % 1024 == 0 { onProgress(recording.share) }
            switch part {
            case .beginning(let header, let checkpoint):
                wallOffset = header.wallOffset
                do { try begin(header, checkpoint) } catch {
                    throw RecordingError(path: recording.path, reason: "\(error)")
                }
            case .names(let known): for name in known { names[name.key] = name.identity.description }
            case .clock(let offset): wallOffset = offset
            case .damage(let damage):
                isWhole = false
                onDamage(damage)
            case .input(let input):
                recordName(input)
                accumulator.tally.clockOffset = wallOffset
                if let now = input.instant?.nanoseconds.addingSaturated(wallOffset) {
                    period = min(now, period?.lowerBound ?? now)...max(now, period?.upperBound ?? now)
                }
                outageJudge?.follow(input, into: &accumulator.tally)
                try judged?.apply(input, by: &accumulator) { heard in
                    let name = names[heard.key] ?? heard.key.description
                    let arrival = heard.at.nanoseconds.addingSaturated(wallOffset)
                    var gap = heard.gap
                    gap?.end = arrival
                    try onStep(
                        Step(
                            node: name, sequence: Int64(heard.sequence), arrival: arrival, phi: heard.phi,
                            deadline: heard.deadline?.nanoseconds.addingSaturated(wallOffset), gap: gap))
                }
            }
            guard let levels = judged?.detector.levels else { continue }
            for event in judged?.dequeueEvents() ?? [] {
                if let onSilence, let change = silenceChange(by: event, offset: wallOffset) { onSilence(change) }
                try onEvent(event, levels, wallOffset)
            }
        }
    }

    private func silenceChange(by event: Event, offset: Int64) -> SilenceCurve.Change? {
        guard case .transition(let transition) = event, let detector = judged?.detector,
            transition.level == min(question.level, detector.levels.count - 1), question.judges(transition.node)
        else { return nil }
        let node = (name: transition.node.description, key: NodeKey(of: transition.node))
        return SilenceCurve.change(by: transition, of: node, in: detector, offset: offset)
    }

    package func report() -> QualityReport { accumulator.report() }

    /// Nil if the recording contains no segment start.
    package var findings: ReplayFindings? {
        judged.map {
            ReplayFindings(
                accumulator.tally, in: period, of: $0.detector, unchanged: outageJudge?.detector, question)
        }
    }

    private mutating func begin(_ header: RecordingHeader, _ checkpoint: [UInt8]) throws {
        guard header.detector == choice else { throw DetectorMismatch(made: header.detector, replayed: choice) }
        var reader = BinaryReader(checkpoint[...])
        let detector = try Detector(model: model, from: &reader)
        defer { isWhole = true }
        let isContinued = isWhole && judged.map { $0.detector.lastArrival == detector.lastArrival } == true
        // Only the verdicts in a checkpoint depend on policies.
        if !isContinued || outageJudge?.isRecorded != false {
            outageJudge = OutageJudge(beside: detector, at: header.start, for: question)
        }
        if question.edit != nil, isContinued { return }
        // A later run of the detector may have fewer levels.
        let level = min(question.level, detector.levels.count - 1)
        if !isContinued || judged?.detector.levels.count != detector.levels.count {
            let endings = SuspicionEndings(
                level: level, of: detector.levels.count, longSilences: outageJudge == nil ? nil : [])
            let known = detector.inspector.statuses(from: 0, limit: .max, at: header.start).page
            let cleared = known.filter { ![.suspected, .new].contains($0.levels[level].verdict) }.compactMap(\.identity)
            accumulator.tally.beginRun(endings, cleared: cleared, after: period?.upperBound ?? 0)
        }
        let applied: (PolicyTable) -> PolicyTable = question.applied
        judged = ReplayedDetector(
            detector, at: header.start, level: level, under: question.edit == nil ? nil : applied,
            where: question.judges)
    }

    private mutating func recordName(_ input: DetectorInput) {
        switch input {
        case .announcement(let identity, let key, _), .expectation(let identity, let key, _, _):
            if names[key] == nil { names[key] = identity.description }
        default: break
        }
    }
}

/// The files of several detectors cannot be replayed as one recording.
struct DetectorMismatch: Error, CustomStringConvertible {
    var made: String
    var replayed: String
    var description: String {
        "recorded with the detector '\(made.escapingControls)', "
            + "but the files before it with '\(replayed.escapingControls)': replay them separately"
    }
}

extension Detector {
    /// The last arrival over all nodes. Two successive files have the same value if nothing is missing between them.
    fileprivate var lastArrival: Instant? {
        inspector.statuses(from: 0, limit: .max, at: Instant(nanoseconds: 0)).page.compactMap(\.lastArrival).max()
    }
}
