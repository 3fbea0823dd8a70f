import PhiAccrual
import PhiAlertTiming
import PhiBinaryCoding
import PhiConfiguration
import PhiEvents
import PhiRecordings
import PhiRequests

/// Where the service records, and how its recordings name their writer.
struct RecordingSession: Sendable {
    /// Nil: it cannot record.
    var bounds: RecordingBounds?
    /// The detector, in the notation of `DetectorSpec`.
    var detector: String

    /// Program name and version in the header of recordings.
    static let program = "phi \(ProgramVersion.current)"
}

/// Passes the inputs of the detector to a recorder, while the service records.
struct LoopRecording {
    let session: RecordingSession
    /// The header of each file has them, so a change begins a new file.
    private var waits: AlertWaits
    private var waitsOfFile: AlertWaits
    private var recorder: Recorder?
    /// Those that may still write. The service waits for them when it stops, and heartbeats do not.
    private var ending: [Recorder] = []

    init(_ session: RecordingSession, waits: AlertWaits) {
        self.session = session
        self.waits = waits
        waitsOfFile = waits
    }

    mutating func start(_ fleet: inout WatchedFleet, at now: Instant) throws {
        guard let bounds = session.bounds else { return }
        // Earlier inputs are part of the checkpoint.
        _ = fleet.recorded.dequeueRecords()
        recorder = try Recorder(bounds, makeSegmentHeader(of: fleet, at: now)())
        fleet.recorded.isRecorded = true
    }

    /// A full disk must not keep the detector from starting.
    mutating func startUnlessDiskIsFull(_ fleet: inout WatchedFleet, _ links: ServiceLinks) throws {
        do { try start(&fleet, at: links.now) } catch let error as RecordingError where error.isDiskFull {
            report(failure: "\(error)", links, at: links.now)
        }
    }

    private func report(failure reason: String, _ links: ServiceLinks, at now: Instant) {
        links.logger.error(
            "recording stopped; heartbeats from now on are not recorded", metadata: ["reason": "\(reason)"])
        links.publisher.put(.notice(.recordingStopped(reason), at: now))
    }

    private mutating func stop(_ fleet: inout WatchedFleet) {
        fleet.recorded.isRecorded = false
        guard let recorder = recorder.take() else { return }
        recorder.end()
        ending = ending.filter { !$0.hasEnded } + [recorder]
    }

    /// Returns when all recorders have ended.
    mutating func finish(_ fleet: inout WatchedFleet) {
        stop(&fleet)
        for recorder in ending { recorder.join() }
    }

    mutating func carryOut(_ orders: Detection.RecordingOrders, _ fleet: inout WatchedFleet, _ links: ServiceLinks) {
        if let waits = orders.waits { self.waits = waits }
        for (isOn, sink) in orders.requests {
            do { links.publisher.put(.answer(try record(isOn, &fleet, at: links.now), to: sink)) } catch {
                links.publisher.put(.refusal(error, to: sink))
            }
        }
        if orders.flushes { flush(&fleet, links, at: links.now) }
    }

    /// Passes the inputs so far on, begins a new file if one is due, and reports a recorder that has failed.
    private mutating func flush(_ fleet: inout WatchedFleet, _ links: ServiceLinks, at now: Instant) {
        write(&fleet)
        guard let recorder else { return }
        if let reason = recorder.failure {
            stop(&fleet)
            report(failure: reason, links, at: now)
        } else if recorder.wantsBeginning || waits != waitsOfFile, !fleet.detector.isChangingPolicies {
            recorder.begin(makeSegmentHeader(of: fleet, at: now))
        }
    }

    private mutating func record(_ isOn: Bool, _ fleet: inout WatchedFleet, at now: Instant) throws(ControlError)
        -> RecordAnswer
    {
        guard let bounds = session.bounds else {
            throw ControlError(
                .refused, "cannot record: this detector has no recording directory; start it with --record DIR")
        }
        if !isOn {
            write(&fleet)
            stop(&fleet)
        } else if fleet.detector.isChangingPolicies {
            throw ControlError(.refused, "policies are being changed at all nodes: record in some seconds")
        } else if recorder == nil {
            do { try start(&fleet, at: now) } catch { throw ControlError(.refused, "\(error)") }
        }
        return RecordAnswer(folder: bounds.folder, file: recorder?.path)
    }

    private func write(_ fleet: inout WatchedFleet) {
        if let records = fleet.recorded.dequeueRecords() { recorder?.write(records) }
    }

    /// Makes the beginning of a file. Copies the detector at once; the returned closure encodes it.
    private mutating func makeSegmentHeader(of fleet: borrowing WatchedFleet, at now: Instant)
        -> @Sendable () -> SegmentStart
    {
        waitsOfFile = waits
        let header = RecordingHeader(
            createdAt: now.nanoseconds.addingSaturated(fleet.wallOffset), start: now, wallOffset: fleet.wallOffset,
            program: RecordingSession.program, detector: session.detector, statedWaits: waits.stated)
        let detector = fleet.detector
        return {
            var checkpoint = BinaryWriter()
            detector.write(to: &checkpoint)
            let names = detector.inspector.identities.map { KnownName($0.identity, key: $0.key) }
            return SegmentStart(header, checkpoint: checkpoint.bytes, names: names)
        }
    }
}
