import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiPlatform
import PhiZeroMQ
import Synchronization

/// Sends one node's heartbeats at the instants of its schedule.
///
/// When a detector subscribes, the heartbeat of the present slot is sent again, with the same number and send time. Detectors
/// that have it recognise the copy, and learn nothing from it.
struct HeartbeatLoop: ~Copyable {
    private var sender: HeartbeatSender
    private var loop: EventLoop
    /// Ends the heartbeats when it is signalled.
    private let end: WakeUp
    private let state: PublisherState
    private var announcement: NodeAnnouncement
    private let relabellingSlot: Int
    private var reception: Reception
    /// Of the present slot.
    private var beat: Heartbeat
    /// Whether the present slot has a heartbeat: the application worked when it began.
    private var isSent = false
    private var schedule: HeartbeatSchedule
    private var nextAnnouncement = Int64.min

    /// The age up to which a node's first connections may still be under way.
    private static let startingTime: Duration = .seconds(2)
    /// How often to look in that time whether the program has set its handler for SIGTERM. Later, each heartbeat looks.
    private static let handlerInterval: Duration = .milliseconds(100)

    init(
        _ first: Heartbeat, reception: Reception, through sender: consuming HeartbeatSender,
        sharing state: PublisherState, until end: WakeUp, timer: consuming DeadlineTimer
    ) {
        var loop = EventLoop(until: end, timer: timer)
        sender.add(to: &loop)
        relabellingSlot = loop.add(fileDescriptor: state.relabelling.fileDescriptor)
        self.loop = loop
        self.sender = sender
        schedule = HeartbeatSchedule(start: MonotonicClock.now, interval: .nanoseconds(first.announcedInterval))
        announcement = state.announcement.withLock { $0 }
        beat = first
        self.reception = reception
        self.state = state
        self.end = end
    }

    /// - Parameter hasClockIncarnation: Whether the incarnation is the Unix time of the start.
    mutating func run(hasClockIncarnation: Bool) throws {
        try sendDue()
        while !loop.isStopped {
            try loop.wait(until: nextWakeUp)
            if !loop.isStopped { try sendDue() }
        }
        guard let last = state.lastWord.withLock({ $0 }) else { return }
        readLabels()
        try waitForSubscribers(atMost: last.report == .failed ? .seconds(1) : .milliseconds(400))
        noteReception(at: MonotonicClock.now)
        if let warning = reception.takeWarning() { state.log.append(warning) }
        if sender.repetitions.cancel(), isSent { try sender.send(beat, announcing: announcement) }
        try sender.lingerOnClose()
        if let reason = last.reason { try sender.send(reason) }
        (beat.sequence, beat.sent) = (beat.sequence &+ 1, MonotonicClock.now.nanoseconds)
        beat.report = last.report
        try sender.send(beat, announcing: announcement)
        if hasClockIncarnation, sender.hasSubscribers { outlastIncarnation() }
    }

    private var nextWakeUp: Instant? {
        var instant = schedule.nextSlotStart
        if let due = sender.repetitions.due { instant = min(instant, due) }
        if let due = reception.warningDue { instant = min(instant, due) }
        if state.awaitsSigtermHandler, case let now = MonotonicClock.now, now < schedule.start + Self.startingTime {
            instant = min(instant, now + Self.handlerInterval)
        }
        return instant.nanoseconds == .max ? nil : instant
    }

    private mutating func sendDue() throws {
        let now = MonotonicClock.now
        try sender.update(at: now.nanoseconds)
        noteReception(at: now)
        if state.awaitsSigtermHandler { SigtermWitness.watchIfHandled() }
        if loop.isReadable(relabellingSlot) { readLabels() }
        if let sequence = schedule.takeDueSequence(at: now) {
            try beginSlot(sequence, at: now.nanoseconds)
        } else if sender.repetitions.admit(at: now), isSent, state.isWorking(at: now.nanoseconds) {
            try sender.send(beat, announcing: announcement)
        } else {
            return
        }
        if isSent, sender.hasSubscribers(for: beat.key) { state.firstDelivery.min(now.nanoseconds, ordering: .relaxed) }
    }

    private mutating func noteReception(at now: Instant) {
        let isSubscribed = sender.hasSubscribers(for: beat.key)
        state.isSubscribed.store(isSubscribed, ordering: .relaxed)
        guard let message = reception.update(isHeard: isSubscribed && state.refusal == nil, at: now) else { return }
        state.log.append(message)
        state.log.deliverInBackground()
    }

    /// New labels leave at once, in a copy of the last heartbeat. The next heartbeat has them too, in case that copy is lost.
    private mutating func readLabels() {
        state.relabelling.clear()
        let present = state.announcement.withLock { $0 }
        guard present != announcement else { return }
        announcement = present
        nextAnnouncement = .min
        sender.repetitions.request()
    }

    private mutating func beginSlot(_ sequence: UInt32, at now: Int64) throws {
        beat.sequence = sequence
        beat.sent = now
        isSent = state.isWorking(at: now)
        if isSent {
            let announces = try sender.hasNewSubscribers(at: now) || now >= nextAnnouncement
            if announces { nextAnnouncement = now.addingSaturated(HeartbeatSender.announcementInterval) }
            try sender.send(beat, announcing: announces ? announcement : nil)
            sender.repetitions.cancel()
        }
    }

    /// A short life would be over before its connections are there. Heartbeats continue meanwhile.
    private mutating func waitForSubscribers(atMost time: Duration) throws {
        let deadline = min(MonotonicClock.now + time, schedule.start + Self.startingTime)
        try sender.update(at: MonotonicClock.now.nanoseconds)
        while sender.awaitsSubscribers, MonotonicClock.now < deadline {
            end.clear()
            try loop.wait(until: min(deadline, nextWakeUp ?? deadline))
            try sendDue()
        }
    }

    /// Waits for the end of the second in which the node started. A successor that started within it would have the same incarnation
    /// and the same numbers, and detectors would discard its first heartbeats and its report.
    private func outlastIncarnation() {
        let (second, fraction) = WallClock.now.quotientAndRemainder(dividingBy: 1_000_000_000)
        guard UInt32(truncatingIfNeeded: second) == beat.incarnation else { return }
        var time = timespec(tv_sec: 0, tv_nsec: Int(999_999_999 - fraction))
        var left = time
        while nanosleep(&time, &left) < 0, errno == EINTR { time = left }
    }
}
