import PhiAccrual
import PhiRecordings

/// The detector's inputs of the last minutes, and its state before them.
///
/// There are two segments: the present one, and the one before it. When the present segment is full, it replaces the
/// earlier one.
struct RecentInputs: Sendable {
    private struct Segment: Sendable {
        var detector: Detector
        var start: Instant
        var inputs = PackedInputs()
    }
    private var earlier: Segment?
    private var later: Segment

    /// Limits of a segment, in heartbeats, bytes, and time.
    private static var maxHeartbeats: Int { 1_000_000 }
    private static var maxBytes: Int { 32 << 20 }
    private static var longest: Duration { .seconds(600) }
    /// With more nodes nothing is kept: copying the detector would delay heartbeats.
    private static var maxNodes: Int { 20_000 }
    /// Whether the inputs of this detector are kept.
    static func fits(_ detector: Detector) -> Bool { detector.nodeCount <= maxNodes }

    init(from detector: Detector, at start: Instant) { later = Segment(detector: detector, start: start) }

    mutating func append(_ input: DetectorInput) { later.inputs.append(input) }
    mutating func append(_ batch: Span<Heartbeat>, at now: Instant) { later.inputs.append(batch, at: now) }

    /// In bytes.
    var size: Int { later.inputs.size + (earlier?.inputs.size ?? 0) }

    func isFull(of detector: Detector, at now: Instant) -> Bool {
        !Self.fits(detector) || later.inputs.heartbeatCount > Self.maxHeartbeats || later.inputs.size > Self.maxBytes
            || now - later.start > Self.longest && !later.inputs.isEmpty
    }

    /// Drops the earlier segment and starts a new one; nil if the detector has become too large.
    func next(from detector: Detector, at now: Instant) -> RecentInputs? {
        guard Self.fits(detector) else { return nil }
        var next = self
        next.earlier = later
        next.earlier?.inputs.seal()
        next.later = Segment(detector: detector, start: now)
        return next
    }

    /// The detector's state at the beginning of the kept inputs, and the instant of that.
    var beginning: (detector: Detector, at: Instant) {
        let first = earlier ?? later
        return (first.detector, first.start)
    }
    /// Passes on all inputs since the beginning, in order.
    func forEachInput(_ body: (DetectorInput) -> Void) {
        earlier?.inputs.forEachInput(body)
        later.inputs.forEachInput(body)
    }
}
