import BinaryCoding
import Incidents

/// The incidents that a reader finds in a feed of verdicts: that of a detector, a quorum, or a cluster. Pure.
///
/// The tracker needs complete snapshots of one level. A feed has no such marks, and its levels are learned separately, so this keeps the
/// last verdicts of all levels.
package struct FeedIncidents: Sendable {
    package private(set) var tracker: IncidentTracker
    /// What is read, such as an address. It is the subject of the blind incident.
    private let source: String
    private var firstLevel: String
    /// Nil until the source has named them.
    private var levels: [String]?
    private var verdicts: [String: [NodeIdentity: NodeVerdict]] = [:]
    /// Nil while the feed delivers its state.
    private var epoch: UInt64?
    private var isTracking = false
    private var trouble: String?
    /// Until then, a source that is not read yet is no trouble. A quorum waits 5 s for a missing detector.
    private let connectsBy: Instant

    private static let version: UInt8 = 1

    package init(_ settings: IncidentSettings, source: String, at now: Instant) {
        (self.source, firstLevel, connectsBy) = (source, "suspect", now + .seconds(8))
        tracker = IncidentTracker(settings, firstLevel: firstLevel)
    }

    /// - Returns: The bytes that `saved` was given.
    package mutating func restore(_ bytes: [UInt8], at now: Instant) throws(CorruptData) -> [UInt8] {
        var reader = BinaryReader(bytes)
        guard try reader.integer(UInt8.self) == Self.version else { throw CorruptData("its version is unknown") }
        let (level, state, other) = (try reader.text(), try reader.bytes(), try reader.bytes())
        tracker = try IncidentTracker(tracker.settings, firstLevel: level, restoring: Array(state), at: now)
        firstLevel = level
        return Array(other)
    }

    /// - Parameter other: What must be of the same moment, such as the state of the receivers.
    package func saved(with other: [UInt8]) -> [UInt8] {
        var writer = BinaryWriter()
        writer.write(Self.version)
        writer.write(firstLevel)
        writer.write(bytes: tracker.saved)
        writer.write(bytes: other)
        return writer.bytes
    }

    /// Why a node that fails now would open no incident; nil if it would.
    package var blindness: String? {
        if let trouble { return trouble }
        if let levels, !levels.contains(tracker.level) {
            return
                "\(source) has no level \(tracker.level), only \(levels.joined(separator: ", ")): set incidents.level"
        }
        if isTracking { return nil }
        return epoch == nil ? "no verdicts from \(source)" : "\(source) does not name its levels: set incidents.level"
    }

    // MARK: Inputs

    package mutating func receive(_ message: EventMessage, at now: Instant) {
        if case .transition(let transition) = message, let verdict = NodeVerdict(transition) {
            verdicts[transition.level, default: [:]][verdict.node] = transition.to == .forgotten ? nil : verdict
        }
        if isTracking { tracker.apply(message, at: now) }
    }

    /// Events were lost. The whole state follows.
    package mutating func noteGap() { (verdicts, epoch, isTracking) = ([:], nil, false) }

    /// The feed has delivered its state, or has caught up.
    package mutating func noteLive(epoch: UInt64, at now: Instant) {
        self.epoch = epoch
        track(at: now)
    }

    /// - Parameter levels: In the order of the detectors.
    package mutating func note(levels: [String], at now: Instant) {
        guard levels != self.levels, let first = levels.first else { return }
        (self.levels, firstLevel) = (levels, first)
        change(tracker.settings, at: now)
    }

    /// - Parameter pauses: All, with the time that is left.
    package mutating func note(pauses: [NodeIdentity: Duration], at now: Instant) {
        tracker.apply(pauses: pauses, at: now)
    }

    /// - Parameter trouble: Why the source cannot judge, or cannot be read; nil if all is well.
    package mutating func note(trouble: String?) { self.trouble = trouble }

    package mutating func change(_ settings: IncidentSettings, at now: Instant) {
        if tracker.change(settings, firstLevel: firstLevel, at: now) { isTracking = false }
        track(at: now)
    }

    /// Gives the tracker its snapshot, once the state and the level are known.
    private mutating func track(at now: Instant) {
        guard !isTracking, let epoch, levels?.contains(tracker.level) ?? (tracker.settings.level != nil) else { return }
        tracker.apply(snapshot: (verdicts[tracker.level] ?? [:]).values, epoch: epoch, at: now)
        isTracking = true
    }

    /// Call it several times a second.
    package mutating func advance(to now: Instant, time: Timestamp) -> [IncidentChange] {
        let blindness = blindness
        if blindness == nil || now >= connectsBy { tracker.setBlind(.source(source), blindness, at: now) }
        return tracker.advance(to: now, time: time)
    }
}
