import PhiAccrual
import PhiEvaluation
import PhiRecordings

/// The service's detector. Records all inputs, so that they can be applied again.
struct RecordingDetector {
    private(set) var detector: Detector
    /// Inputs since they were last dequeued, while `isRecorded`.
    private var records = RecordBuffer()
    /// Inputs of the last minutes; nil if none are kept.
    private(set) var recent: RecentInputs?
    /// Whether a recorder needs the records.
    var isRecorded = false
    /// The nodes that the live page shows.
    var followed = FollowedNodes()

    /// - Parameter start: The first instant of the detector.
    init(_ detector: Detector, at start: Instant) {
        self.detector = detector
        if RecentInputs.fits(detector) { recent = RecentInputs(from: detector, at: start) }
    }

    /// Size of the kept inputs.
    var recentBytes: Int { recent?.size ?? 0 }

    var nextDeadline: Instant? { mutating get { detector.nextDeadline } }
    /// Whether `advance` to this instant may change a verdict.
    mutating func isDue(at now: Instant) -> Bool {
        detector.isChangingPolicies || detector.nextDeadline.map { $0 <= now } ?? false
    }

    mutating func apply(_ input: DetectorInput, into events: inout [Event]) {
        record(input)
        guard followed.isEmpty else { return followed.pass(input, to: &detector, into: &events) }
        detector.apply(input, into: &events)
    }

    /// The most frequent input does not go through `apply`.
    mutating func receive(_ batch: Span<Heartbeat>, at now: Instant, into events: inout [Event]) {
        if isRecorded { records.append(batch, at: now) }
        recent?.append(batch, at: now)
        guard followed.isEmpty else { return followed.pass(batch, to: &detector, at: now, into: &events) }
        detector.receive(batch, at: now, into: &events)
    }
    mutating func dequeueShortestInterval() -> Int64 { detector.dequeueShortestInterval() }
    /// A replay need not repeat the question.
    mutating func hasRoom(at now: Instant) -> Bool { detector.hasRoom(at: now) }
    /// It has no effect that a replay would have to repeat.
    mutating func prepareAdvance(to now: Instant) -> Bool { detector.prepareAdvance(to: now) }
    mutating func advance(to now: Instant, into events: inout [Event]) {
        let stepCount = detector.stepCount
        detector.advance(to: now, into: &events)
        // Most steps find nothing due and change nothing, so they are not recorded.
        if detector.stepCount != stepCount { record(.advance(to: now)) }
    }
    /// - Returns: False if there is no room for one more node.
    mutating func announce(
        _ identity: NodeIdentity, key: NodeKey, at now: Instant, into events: inout [Event]
    ) -> Bool {
        record(.announcement(identity, key, at: now))
        return detector.announce(identity, key: key, at: now, into: &events)
    }
    mutating func setWallOffset(_ offset: Int64) {
        if isRecorded { records.append(wallOffset: offset) }
    }

    // MARK: Records

    private mutating func record(_ input: DetectorInput) {
        if isRecorded { records.append(input) }
        recent?.append(input)
    }

    /// Drops the oldest of the recent inputs, if it is time.
    mutating func limitRecent(at now: Instant) {
        if recent?.isFull(of: detector, at: now) == true { recent = recent?.next(from: detector, at: now) }
    }

    /// Returns the inputs recorded since the last call; nil if there are none.
    mutating func dequeueRecords() -> RecordBuffer? {
        guard !records.bytes.isEmpty else { return nil }
        // Reserves room for a quarter more than last time, so that heartbeats cause no allocation.
        var taken = RecordBuffer(reserving: records.bytes.count + records.bytes.count / 4)
        swap(&taken, &records)
        return taken
    }
}
