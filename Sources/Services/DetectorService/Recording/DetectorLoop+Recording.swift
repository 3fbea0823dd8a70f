import BinaryCoding
import HeartbeatProtocol
import PhiAccrual
import PhiConfiguration
import Recordings

/// Where the service records, and how its recordings name their writer.
struct RecordingSession: Sendable {
    /// Nil: it cannot record.
    var bounds: RecordingBounds?
    /// The detector, in the notation of `DetectorSpec`.
    var detector: String
    /// Recorders that are ending.
    let ending = RecorderShutdown()

    /// Program name and version in the header of recordings.
    static let program = "phi \(ProgramVersion.current)"
}

extension DetectorLoop {
    mutating func startRecording(at now: Instant) throws {
        guard let bounds = recording.bounds else { return }
        // Earlier inputs are part of the checkpoint.
        _ = detector.dequeueRecords(at: now)
        recorder = try Recorder(bounds, makeSegmentHeader(at: now)())
        detector.isRecorded = true
    }

    mutating func stopRecording() {
        detector.isRecorded = false
        if let recorder { recording.ending.add(recorder) }
        recorder = nil
    }

    /// Makes the beginning of a file. Copies the detector at once; the returned closure encodes it.
    func makeSegmentHeader(at now: Instant) -> @Sendable () -> SegmentStart {
        let header = RecordingHeader(
            createdAt: now.nanoseconds.addingSaturated(wallOffset), start: now, wallOffset: wallOffset,
            program: RecordingSession.program, detector: recording.detector)
        let detector = detector.detector
        return {
            var checkpoint = BinaryWriter()
            detector.write(to: &checkpoint)
            let names = detector.identities.map { KnownName($0.identity, key: $0.key) }
            return SegmentStart(header, checkpoint: checkpoint.bytes, names: names)
        }
    }

    /// Up to the present; nil if none are kept.
    mutating func recentInputs(at now: Instant) -> RecentInputs<Model>? {
        if let records = detector.dequeueRecords(at: now) { recorder?.write(records) }
        return detector.recent
    }

    // MARK: Requests

    mutating func record(_ isOn: Bool, at now: Instant) throws(ControlError) -> RecordAnswer {
        guard let bounds = recording.bounds else {
            throw ControlError(
                .refused, "cannot record: this detector has no recording folder; start it with --record DIR")
        }
        if !isOn {
            if let records = detector.dequeueRecords(at: now) { recorder?.write(records) }
            stopRecording()
        } else if detector.detector.isChangingPolicies {
            throw ControlError(.refused, "policies are being changed at all nodes: record in some seconds")
        } else if recorder == nil {
            do { try startRecording(at: now) } catch { throw ControlError(.refused, "\(error)") }
        }
        return RecordAnswer(folder: bounds.folder, file: recorder?.path)
    }

    /// Answers from another thread, since the answer takes long.
    mutating func whatIf(_ request: WhatIfRequest, to sink: ReplySink, at now: Instant) throws(ControlError) {
        let policies = detector.detector.policies
        let level =
            try request.level.map { name throws(ControlError) in try self.level(named: name, in: policies) } ?? 0
        try check(request.scope)
        var proposed = policies
        proposed.set(request.policy, level: level, from: Origin(.tune, for: request.scope))
        try check(proposed)
        guard let recent = recentInputs(at: now) else {
            throw ControlError(
                .refused,
                "cannot answer what-if: the detector watches too many nodes to keep their recent heartbeats; "
                    + "record them with --record DIR, and use 'phi replay DIR --policy \(request.policy)'")
        }
        let question = WhatIf(
            recent: recent, request: request, level: level, policies: policies, proposed: proposed, now: now)
        try whatIfThread.run(question.answer) { [publisher] in publisher.put(.answer($0, to: sink)) }
    }
}
