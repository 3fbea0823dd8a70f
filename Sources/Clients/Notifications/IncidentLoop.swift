import PhiAccrual
import PhiDurableFiles
import PhiEventLoop
import PhiIncidents
import PhiRequests
import PhiZeroMQ

/// What an `IncidentLoop` needs of the program that it runs in: a detector, or a subscriber. All calls come from the loop's thread.
package protocol IncidentHost: Sendable {
    /// The wall clock at an instant.
    func time(of instant: Instant) -> Timestamp
    /// Called once a second, to learn whether the source of the verdicts works.
    ///
    /// - Parameter silence: For how long the loop has had no events and no beacon.
    func checkSource(silence: Duration, at now: Instant) -> [IncidentTracker.Input]
    /// The tracker needs a snapshot, because another level counts now.
    func requestSnapshot()
    /// A snapshot lacked nodes that are down. The events since this time may say why.
    func requestEvents(since time: Timestamp)
    /// The incidents have changed. Called after they were saved, and before receivers get them.
    func publish(_ notices: [IncidentChange], of tracker: IncidentTracker, at now: Instant)
    /// Called whenever the incidents are saved, which takes a bounded share of the time.
    func share(incidentsOf tracker: IncidentTracker, at now: Instant)
    func note(droppedNodes: [DroppedNode])
    func note(replacedNodes: Set<NodeIdentity>, advice: [String])
    func note(warningOfUnwatchedNodes: String?)
    func note(_ forecast: AlertForecast)
    func request(_ probes: AwaitedProbes)
    func warn(_ sentence: String)
}

/// The thread that drives an `IncidentTracker`. It gives each update to the state folder, the host, and the notifier, in this order.
package struct IncidentLoop: ~Copyable {
    package enum Input: Sendable {
        case tracker(IncidentTracker.Input)
        /// Asks for the JSON of an `IncidentsAnswer`.
        case request(@Sendable (Result<[UInt8], any Error>) -> Void)
    }

    private static let tick: Duration = .seconds(1)
    private static let retryInterval: Duration = .seconds(5)
    /// After work that grows with the number of incidents, it is not repeated for so many times as long, or for a tick.
    private static let restFactor = 10
    /// With many suspected nodes, the forecast is renewed less often.
    private static let restPerForecastNode = Duration.microseconds(20)

    private let clock: LoopClock
    private var loop: EventLoop
    private var tracker: IncidentTracker
    private let inputs: Mailbox<Input>
    /// Nil without a state folder.
    private let file: DurableFile?
    private let notifier: Notifier
    private let host: any IncidentHost
    private var isSaved = true
    private var hasSaveFailed = false
    private var nextSave: Instant
    private var nextTick: Instant
    private var lastFromSource: Instant
    private var requests: [@Sendable (Result<[UInt8], any Error>) -> Void] = []
    private var nextAnswer: Instant
    /// The `droppedRevision` that the host knows.
    private var reportedDrops = 0
    private var nextDropReport: Instant
    private var nextReplacementReport = Instant(nanoseconds: .min)
    private var replacedNodes: Set<NodeIdentity> = []
    private var advice: [String] = []
    private var nextForecast = Instant(nanoseconds: .min)
    private var savedStalls: GroupStalls

    /// - Parameter files: Nil without a state folder.
    package init(
        _ settings: IncidentSettings, files: AlertFiles?, inputs: Mailbox<Input>,
        notifier: Notifier, host: any IncidentHost, clock: LoopClock = .system, stop: WakeUp
    ) {
        let now = clock.now
        var tracker = IncidentTracker(settings, at: now, time: host.time(of: now))
        do {
            if let saved = try files?.readIncidents() {
                tracker = try IncidentTracker(settings, restoring: saved, at: now, time: host.time(of: now))
            }
        } catch { host.warn("cannot restore the incidents, and opens them anew: \(error)") }
        loop = EventLoop(until: stop, clock: clock)
        loop.add(inputs)
        self.tracker = tracker
        savedStalls = tracker.stalls
        self.inputs = inputs
        file = files?.incidents
        self.notifier = notifier
        self.host = host
        self.clock = clock
        nextSave = now
        nextTick = now
        lastFromSource = now
        nextAnswer = now
        nextDropReport = now
    }

    /// Open incidents stay open when it stops: that says nothing about their nodes.
    package mutating func run() throws(ZeroMQError) {
        notifier.synchronize(open: tracker.open, closed: tracker.recentlyClosed)
        host.publish([], of: tracker, at: clock.now)
        while !loop.isStopped {
            applyInputs()
            if clock.now >= nextTick { checkSource(at: clock.now) }
            advance()
            reportDroppedNodes()
            reportReplacements()
            answerRequests()
            try wait()
        }
        if !isSaved || !tracker.open.isEmpty || tracker.hasDroppedNodes || tracker.stalls != savedStalls { save() }
    }

    private mutating func wait() throws(ZeroMQError) {
        let work = [
            tracker.nextDeadline, isSaved ? nil : nextSave, requests.isEmpty ? nil : nextAnswer,
            reportedDrops == tracker.droppedRevision ? nil : nextDropReport,
        ]
        let due = work.compactMap(\.self).reduce(nextTick, min)
        let end = max(due, clock.now)
        try loop.wait(until: due)
        // The process was paused. Heartbeats that waited meanwhile may end suspicions, so the other threads get time first.
        guard clock.now - end > Self.tick else { return }
        let resumption = clock.now + Self.tick
        lastFromSource = resumption
        while !loop.isStopped, clock.now < resumption {
            applyInputs()
            try loop.wait(until: resumption)
        }
    }

    private mutating func applyInputs() {
        for input in inputs.drain() {
            switch input {
            case .tracker(let input): apply(input, at: clock.now)
            case .request(let reply): requests.append(reply)
            }
        }
    }

    private mutating func apply(_ input: IncidentTracker.Input, at now: Instant) {
        let lastEventTime = tracker.lastEventTime
        tracker.apply(input, at: now)
        switch input {
        case .events, .beacon: lastFromSource = now
        case .settings: if tracker.hasSnapshot, tracker.needsSnapshot { host.requestSnapshot() }
        case .snapshot: if tracker.hasDroppedNodes, let lastEventTime { host.requestEvents(since: lastEventTime) }
        case .missedEvents, .pastSuspicion, .pauses, .labels, .droppedNodes, .learningNodes, .incidentsOfOthers,
            .alertPauses, .silentCarriers, .holdsOfCluster, .blindness, .refusedNodes:
            break
        }
    }

    private mutating func checkSource(at now: Instant) {
        nextTick = now + Self.tick
        for input in host.checkSource(silence: now - lastFromSource, at: now) { tracker.apply(input, at: now) }
    }

    private mutating func advance() {
        let now = clock.now
        let update = tracker.advance(to: now, time: host.time(of: now))
        if !update.awaitedProbes.isEmpty { host.request(update.awaitedProbes) }
        if !update.isEmpty { isSaved = false }
        if now >= nextForecast {
            host.note(tracker.forecast)
            nextForecast = now + Self.restPerForecastNode * tracker.sizeOfForecast
            if tracker.stalls.isNews(after: savedStalls) { isSaved = false }
        }
        if !isSaved, now >= nextSave { save() }
        guard !update.isEmpty else { return }
        host.publish(update.notices, of: tracker, at: now)
        notifier.update(update)
    }

    private mutating func save() {
        let start = clock.now
        host.share(incidentsOf: tracker, at: start)
        do {
            try file?.write(tracker.saved(at: start, time: host.time(of: start)))
            savedStalls = tracker.stalls
            isSaved = true
            hasSaveFailed = false
            nextSave = endOfRest(afterWorkSince: start)
        } catch {
            if !hasSaveFailed { host.warn("\(error); incidents go on, and a restart may open some anew") }
            hasSaveFailed = true
            nextSave = start + Self.retryInterval
        }
    }

    private mutating func reportDroppedNodes() {
        let start = clock.now
        guard reportedDrops != tracker.droppedRevision, start >= nextDropReport else { return }
        host.note(droppedNodes: tracker.droppedNodes(at: start, time: host.time(of: start)))
        reportedDrops = tracker.droppedRevision
        // No snapshot will have a dropped node whose alert is not due yet.
        isSaved = false
        nextDropReport = endOfRest(afterWorkSince: start)
    }

    private mutating func reportReplacements() {
        let start = clock.now
        guard start >= nextReplacementReport else { return }
        let former = exchange(&advice, with: tracker.advice)
        for sentence in advice where !former.contains(sentence) { host.warn(sentence) }
        if exchange(&replacedNodes, with: tracker.replacedNodes) != replacedNodes { isSaved = false }
        host.note(replacedNodes: replacedNodes, advice: advice)
        host.note(warningOfUnwatchedNodes: tracker.warningOfUnwatchedNodes(at: host.time(of: start)))
        nextReplacementReport = max(start + Self.tick, endOfRest(afterWorkSince: start))
    }

    /// All requests that wait share one answer.
    private mutating func answerRequests() {
        let start = clock.now
        guard !requests.isEmpty, start >= nextAnswer else { return }
        var answer = IncidentsAnswer(open: notifier.addingReceipts(to: tracker.open), closed: tracker.recentlyClosed)
        let dropped = tracker.droppedNodes(at: start, time: host.time(of: start))
        answer.dropped = dropped.isEmpty ? nil : dropped
        let json = Result { [answer] in try WireJSON.encode(answer) }
        for reply in exchange(&requests, with: []) { reply(json) }
        nextAnswer = endOfRest(afterWorkSince: start)
    }

    private func endOfRest(afterWorkSince start: Instant) -> Instant {
        let now = clock.now
        return now + min((now - start) * Self.restFactor, Self.tick)
    }
}
