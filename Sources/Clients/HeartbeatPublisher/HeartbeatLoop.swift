import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiPlatform
import PhiZeroMQ
import Synchronization

/// What the publisher's thread and its owner tell each other.
final class PublisherState: Sendable {
    /// The last message of the publisher; nil if it falls silent. The caller that stops it decides.
    let lastReport = Mutex<Heartbeat.Report?>(nil)
    /// What its goodbye announces; nil if the node leaves for good.
    let absence = Mutex<Duration?>(nil)
    let isSubscribed = Atomic<Bool>(false)
    /// When a heartbeat first went to a detector that had subscribed, in nanoseconds; `.max` before that.
    let firstDelivery = Atomic<Int64>(.max)
    private let lastPulse = Atomic<Int64>(MonotonicClock.now.nanoseconds)
    private let pulseTimeout: Int64?  // ns

    init(pulseTimeout: Duration?) { self.pulseTimeout = pulseTimeout?.nanoseconds }

    func pulse() { lastPulse.store(MonotonicClock.now.nanoseconds, ordering: .relaxed) }
    /// Whether the application said lately enough that it works.
    func isWorking(at now: Int64) -> Bool {
        pulseTimeout.map { now.subtractingSaturated(lastPulse.load(ordering: .relaxed)) <= $0 } ?? true
    }
}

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
    private let announcement: NodeAnnouncement
    /// Of the present slot.
    private var beat: Heartbeat
    /// Whether the present slot has a heartbeat: the application worked when it began.
    private var isSent = false
    private var schedule: HeartbeatSchedule
    private var nextAnnouncement = Int64.min

    /// The age up to which a node's first connections may still be under way.
    private static let startingTime: Duration = .seconds(2)

    init(
        _ first: Heartbeat, announcing announcement: NodeAnnouncement, through sender: consuming HeartbeatSender,
        sharing state: PublisherState, until end: WakeUp, timer: consuming DeadlineTimer
    ) {
        var loop = EventLoop(until: end, timer: timer)
        sender.add(to: &loop)
        self.loop = loop
        self.sender = sender
        schedule = HeartbeatSchedule(start: MonotonicClock.now, interval: .nanoseconds(first.announcedInterval))
        (beat, self.announcement, self.state, self.end) = (first, announcement, state, end)
    }

    /// - Parameter hasClockIncarnation: Whether the incarnation is the Unix time of the start.
    mutating func run(hasClockIncarnation: Bool) throws {
        try sendDue()
        while !loop.isStopped {
            try loop.wait(until: nextWakeUp)
            if !loop.isStopped { try sendDue() }
        }
        guard let report = state.lastReport.withLock({ $0 }) else { return }
        try waitForSubscribers(atMost: report == .failed ? .seconds(1) : .milliseconds(400))
        if sender.repetitions.cancel(), isSent { try sender.send(beat, announcing: announcement) }
        try sender.lingerOnClose()
        if let time = state.absence.withLock({ $0 }) {
            var reason = FailureReason("it restarts", of: announcement.identity)
            reason.backWithin = time
            try sender.send(reason)
        }
        (beat.sequence, beat.sent) = (beat.sequence &+ 1, MonotonicClock.now.nanoseconds)
        beat.report = report
        try sender.send(beat, announcing: announcement)
        if hasClockIncarnation, sender.hasSubscribers { outlastIncarnation() }
    }

    private var nextWakeUp: Instant? {
        let instant = min(schedule.nextSlotStart, sender.repetitions.due ?? schedule.nextSlotStart)
        return instant.nanoseconds == .max ? nil : instant
    }

    private mutating func sendDue() throws {
        let now = MonotonicClock.now
        try sender.update(at: now.nanoseconds)
        state.isSubscribed.store(sender.hasSubscribers(for: beat.key), ordering: .relaxed)
        if let sequence = schedule.takeDueSequence(at: now) {
            try beginSlot(sequence, at: now.nanoseconds)
        } else if sender.repetitions.admit(at: now), isSent, state.isWorking(at: now.nanoseconds) {
            try sender.send(beat, announcing: announcement)
        } else {
            return
        }
        if isSent, sender.hasSubscribers(for: beat.key) { state.firstDelivery.min(now.nanoseconds, ordering: .relaxed) }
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
