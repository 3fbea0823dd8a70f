import EventLoop
import HeartbeatProtocol
import Incidents
import Notifications
import PhiAccrual
import PhiConfiguration
import ZeroMQ

/// The thread that gives published events to the `IncidentTracker`, and its changes to the state folder, the event publisher, and
/// the notifier, in this order.
struct IncidentLoop: ~Copyable {
    private static let tick: Duration = .seconds(1)
    private static let retryInterval: Duration = .seconds(5)
    /// After work that grows with the number of incidents, it is not repeated for so many times as long, or for a tick.
    private static let restFactor = 10

    private var loop: EventLoop
    private var tracker: IncidentTracker
    private let firstLevel: String
    /// Nil without a state folder.
    private let file: StateFile?
    private let link: IncidentLink
    private let links: ServiceLinks
    /// Those of an earlier run; nil after the first verdicts.
    private var restoredPauses: [NodeIdentity: Duration]?
    /// The tracker must not conclude anything while it lacks the verdicts of its level.
    private var hasVerdicts = false
    private var hasSynchronized = false
    private var isSaved = true
    private var hasSaveFailed = false
    private var nextSave = MonotonicClock.now
    private var nextTick = MonotonicClock.now
    private var lastFromPublisher = MonotonicClock.now
    private var requests: [ReplySink] = []
    private var nextAnswer = MonotonicClock.now

    init(
        _ configuration: ServiceConfiguration, pauses: [NodeIdentity: Duration], file: StateFile?, _ link: IncidentLink,
        _ links: ServiceLinks, stop: WakeUp
    ) {
        let (settings, firstLevel) = (configuration.incidentsOfDetector, configuration.levels[0].name)
        var tracker = IncidentTracker(settings, firstLevel: firstLevel)
        if let bytes = file?.read() {
            do {
                tracker = try IncidentTracker(
                    settings, firstLevel: firstLevel, restoring: bytes, at: MonotonicClock.now)
            } catch { links.logger.warning("cannot restore the incidents, and opens them anew: \(error)") }
        }
        loop = EventLoop(until: stop)
        loop.add(link.inputs)
        (self.tracker, self.firstLevel, restoredPauses) = (tracker, firstLevel, pauses)
        (self.file, self.link, self.links) = (file, link, links)
    }

    mutating func run() throws(ZeroMQError) {
        while !loop.isStopped {
            for input in link.inputs.drain() { apply(input, at: MonotonicClock.now) }
            if MonotonicClock.now >= nextTick { tick(at: MonotonicClock.now) }
            if hasVerdicts {
                advance()
                answerRequests()
            }
            try wait()
        }
        if hasVerdicts, !isSaved || !tracker.open.isEmpty { save() }
    }

    private mutating func wait() throws(ZeroMQError) {
        let work = [tracker.nextDeadline, isSaved ? nil : nextSave, requests.isEmpty ? nil : nextAnswer]
        let due = hasVerdicts ? work.compactMap(\.self).reduce(nextTick, min) : nextTick
        let end = max(due, MonotonicClock.now)
        try loop.wait(until: due)
        // The process was paused. Heartbeats that waited meanwhile may end suspicions, so the other threads get time first.
        guard MonotonicClock.now - end > Self.tick else { return }
        let resumption = MonotonicClock.now + Self.tick
        lastFromPublisher = resumption
        while !loop.isStopped, MonotonicClock.now < resumption {
            for input in link.inputs.drain() { apply(input, at: MonotonicClock.now) }
            try loop.wait(until: resumption)
        }
    }

    private mutating func apply(_ input: IncidentLink.Input, at now: Instant) {
        switch input {
        case .published(let events):
            for event in events { tracker.apply(event, at: now) }
            lastFromPublisher = now
        case .beacon(let beacon):
            tracker.apply(beacon, at: now)
            link.report.note(beacon, at: now)
            lastFromPublisher = now
        case .verdicts(let verdicts):
            tracker.apply(snapshot: verdicts.at(level: tracker.level), epoch: verdicts.epoch, at: now)
            if let pauses = restoredPauses.take() { tracker.apply(pauses: pauses, at: now) }
            hasVerdicts = true
        case .settings(let settings):
            guard tracker.change(settings, firstLevel: firstLevel, at: now) else { return }
            hasVerdicts = false
            links.publisher.put(.reading { [link] feed in link.inputs.put(.verdicts(PublishedVerdicts(in: feed.log))) })
        case .request(let sink): requests.append(sink)
        }
    }

    private mutating func tick(at now: Instant) {
        nextTick = now + Self.tick
        // A beacon reports a stalled detector loop. Nothing reports a stalled event publisher, which a disk that hangs can cause.
        let isStalled = now - lastFromPublisher > IncidentReport.maxBeaconAge
        tracker.setBlind(.source("the detector"), isStalled ? "The detector publishes no events" : nil, at: now)
    }

    private mutating func advance() {
        let now = MonotonicClock.now
        let changes = tracker.advance(to: now, time: links.clocks.civilTime(of: now))
        if !changes.isEmpty { isSaved = false }
        if !isSaved, now >= nextSave { save() }
        guard !changes.isEmpty || !hasSynchronized else { return }
        link.report.note(open: tracker.open)
        if !changes.isEmpty {
            for change in changes { links.publisher.put(.numbered(.incident(change, at: now))) }
            link.notifier.update(changes.map(\.incident))
        }
        if !exchange(&hasSynchronized, with: true) { link.notifier.synchronize(open: tracker.open) }
    }

    private mutating func save() {
        let start = MonotonicClock.now
        do {
            try file?.write(tracker.saved)
            (isSaved, hasSaveFailed, nextSave) = (true, false, Self.endOfRest(afterWorkSince: start))
        } catch {
            if !hasSaveFailed { links.logger.warning("\(error); incidents go on, and a restart may open some anew") }
            (hasSaveFailed, nextSave) = (true, start + Self.retryInterval)
        }
    }

    /// All requests that wait share one answer.
    private mutating func answerRequests() {
        let start = MonotonicClock.now
        guard !requests.isEmpty, start >= nextAnswer else { return }
        let json = Result { [answer = IncidentsAnswer(open: tracker.present, closed: tracker.recentlyClosed)] in
            try WireJSON.encode(answer)
        }
        for sink in requests { links.publisher.put(.reply(Reply(content: .answer { try json.get() }, sink: sink))) }
        link.report.waitingRequests.subtract(requests.count, ordering: .relaxed)
        (requests, nextAnswer) = ([], Self.endOfRest(afterWorkSince: start))
    }

    private static func endOfRest(afterWorkSince start: Instant) -> Instant {
        let now = MonotonicClock.now
        return now + min((now - start) * restFactor, tick)
    }
}
