import PhiAccrual
import PhiArrivals

/// Phi as it is without the options of a replay. Its last level says which silences are outages, so that no detector and no policy
/// on trial is its own judge.
package struct StandardDetector: Sendable {
    let levels: [Level]
    let model: DetectorSpec

    package init(levels: [Level] = Level.standard, model: DetectorSpec) {
        self.levels = levels
        self.model = model
    }
}

/// The standard detector beside the replay of a trace. Give it each item before the detector on trial gets that.
final class StandardReplay {
    private(set) var replay: TraceReplay
    private let lastLevel: Int?

    init(_ replay: TraceReplay) {
        self.replay = replay
        lastLevel = SuspicionEnding.lastLevel(of: replay.levels.count)
    }

    /// - Parameter item: Nil at the end of the trace.
    func follow(_ item: TraceItem?, of trace: borrowing TraceReadAhead, into tally: inout MistakeTally) throws {
        try replay.follow(item, of: trace) { event in
            if let silence = Silence(suspectedAtLevel: lastLevel, by: event) { tally.noteLong(silence) }
        }
    }
}

/// The standard detector beside the replay of a recording.
struct OutageJudge {
    private(set) var detector: Detector
    /// False if the recording was made by another algorithm, whose policies do not fit this one.
    let isRecorded: Bool
    private var events: [Event] = []

    /// Nil if the recorded detector can judge itself.
    init?(beside recorded: Detector, at start: Instant, for question: ReplayQuestion) {
        if recorded.model.isAdaptive {
            guard question.edit != nil, recorded.levels.count > 1 else { return nil }
            (detector, isRecorded) = (recorded, true)
            return
        }
        guard let standard = question.standard else { return nil }
        detector = Detector(.init(levels: standard.levels, model: standard.model, capacity: Int(Int32.max)))
        isRecorded = false
        for (key, identity) in recorded.inspector.identities {
            detector.announce(identity, key: key, at: start, into: &events)
        }
    }

    /// Call it before the detector on trial gets the same input.
    mutating func follow(_ input: DetectorInput, into tally: inout MistakeTally) {
        if !isRecorded {
            if case .policies = input { return }
            // The recording has only the instants at which its own detector had a deadline.
            if let now = input.instant { detector.advanceIdeally(before: now, into: &events) }
        }
        detector.apply(input, into: &events)
        let lastLevel = SuspicionEnding.lastLevel(of: detector.levels.count)
        for event in events {
            if let silence = Silence(suspectedAtLevel: lastLevel, by: event) { tally.noteLong(silence) }
        }
        events.removeAll(keepingCapacity: true)
    }
}

extension Silence {
    fileprivate init?(suspectedAtLevel level: Int?, by event: Event) {
        guard case .transition(let change) = event, change.level == level, change.to == .suspected else { return nil }
        self.init(of: change)
    }
}
