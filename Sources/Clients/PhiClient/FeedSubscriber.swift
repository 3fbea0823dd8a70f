import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiInvitations
import PhiRequests
import PhiZeroMQ

/// The topics of one level, or of one group at this level. A subscriber of these receives no other events.
package struct FeedTopics: Hashable, Sendable {
    /// A prefix of the topics.
    let prefix: String
    let level: String

    package init(level: String, group: String? = nil) {
        prefix = FeedTopic.prefix + level + "/" + (group.map { "\($0)/" } ?? "")
        self.level = level
    }
}

/// Subscribes to a service's events and misses none, across message loss and restarts of either side.
///
/// It belongs to one thread, which calls `next` in a loop. A slow thread loses nothing either: libzmq drops what
/// exceeds its queue, and the sequence numbers show what to fetch.
package struct FeedSubscriber: ~Copyable {
    package enum Item: Sendable {
        /// An event, and its bytes as published.
        case event(EventMessage, json: [UInt8])
        case live(epoch: UInt64, sequence: UInt64)
        case gap(after: UInt64, epoch: UInt64)
        /// The detector lost the events after this sequence. The state that it still has follows.
        case rolledBack(to: UInt64, epoch: UInt64)
        /// An event of a kind that this version does not know.
        case unknown(json: [UInt8])
        /// No message arrived for five seconds, not even a beacon: the detector is down, or at another endpoint.
        case feedSilent
        /// The feed works, but requests stay unanswered.
        case controlSilent
        /// Two beacons in a row said that the detector's listening changed.
        case listening(Listening)
        /// This subscriber is behind, or has caught up.
        case lag(FeedLag)
    }

    private let events: Socket
    private let control: Socket
    private let connectors: (events: Connector, control: Connector)
    /// The detectors to turn to, in order, if the present one falls silent. The present one is the last.
    private let rotation: [FeedEndpoints]
    private var hasTurned = false
    private let stop: WakeUp
    private var loop: EventLoop
    private var replica: FeedReplica
    private let topics: FeedTopics?
    private let states: WantedStates
    private var news = NewsWait()
    private var isSubscribedToTopics = true
    private var lag = LagMeter()
    /// The names of the detector's levels, sorted; nil until its first beacon.
    package private(set) var levels: [String]?
    /// Whether no event is fetched or delivered yet, because `levels` must come first.
    private var waitsForLevels: Bool
    private var ready: ArraySlice<FeedReplica.Delivery> = []
    private var asked: (query: FeedReplica.Query, id: Int64, repeatAt: Instant)?
    private var lastID: Int64 = 0

    private var listening = ReportedListening()
    private var lastBeacon: Beacon?
    private var lastHeard = MonotonicClock.now
    /// Whether nothing has arrived since the start, or since silence was reported.
    private var isSilent = true
    /// Since when a request has been unanswered.
    private var unansweredSince: Instant?
    /// How often in a row silence was reported.
    private var controlSilences = 0

    /// The IDs of the two requests that fetch no events. All others count from 1.
    private static let idOfWait: Int64 = -1
    private static let idOfEnd: Int64 = -2
    /// Time after which an unanswered request is sent again.
    private static let retryInterval: Duration = .seconds(1)
    /// The same for a request that found no connection.
    private static let unsentRetryInterval: Duration = .milliseconds(100)
    /// How long feed or service may be silent before an item reports it; repeated after the same time.
    private static let silenceTimeout: Duration = .seconds(5)

    /// - Parameters:
    ///   - others: The other detectors of a cluster. After a change of the detector, a gap and the state follow.
    ///   - cursor: Where an earlier subscriber ended. If the detector has that log, `start` does not apply.
    ///   - topics: Nil for all events.
    ///   - states: What the detector is asked for. Other transitions may arrive too, because topics have no states.
    ///   - startsOver: Whether the last event of each node follows a gap, and not only those that the gap changed.
    ///   - waitsForLevels: Whether `levels` is known before the first event is delivered.
    ///   - wakeUp: A signal on it ends a waiting `next`.
    /// - Throws: If an endpoint cannot be used. The service need not be running yet.
    package init(
        events eventsEndpoint: Endpoint, control controlEndpoint: Endpoint, others: [FeedEndpoints] = [],
        from start: PhiEvents.Start = .snapshot,
        after cursor: EventCursor? = nil, only topics: FeedTopics? = nil, states: WantedStates = .all,
        startingOverAfterGaps startsOver: Bool = false, waitsForLevels: Bool = false, wakeUp: WakeUp
    ) throws(ZeroMQError) {
        let context = try Context()
        let events = try Socket(.subscribe, in: context)
        try events.set(.receiveHighWaterMark, to: 10_000)
        try events.apply(.client)
        let control = try Socket(.dealer, in: context)
        try control.apply(.client)
        try control.set(.immediate, to: 1)
        try control.set(.linger, to: 0)
        try events.subscribe(to: Array((topics?.prefix ?? FeedTopic.prefix).utf8))
        try events.subscribe(to: Array(Beacon.topic.utf8))
        try events.setMaximumMessageSize(ControlClient.maximumSize)
        try control.setMaximumMessageSize(ControlClient.maximumSize)
        let connectors = (
            try Connector(of: events, to: [eventsEndpoint], monitoring: .forNames, in: context),
            try Connector(of: control, to: [controlEndpoint], monitoring: .forNames, in: context)
        )
        loop = EventLoop(until: wakeUp)
        loop.add(events)
        loop.add(control)
        loop.add(connectors.0)
        loop.add(connectors.1)
        replica =
            cursor.map { FeedReplica(after: $0, otherwise: start) }
            ?? FeedReplica(from: start, startingOverAfterGaps: startsOver)
        replica.mayChangeDetector = !others.isEmpty
        rotation = others + [(eventsEndpoint, controlEndpoint)]
        stop = wakeUp
        self.events = events
        self.control = control
        self.connectors = connectors
        self.topics = topics
        self.states = states
        self.waitsForLevels = waitsForLevels
    }

    /// Waits for the next item; nil if `wakeUp` was signalled or the timeout is over.
    /// - Parameter timeout: Nil waits for ever. A silent feed or service is still reported as an item.
    package mutating func next(timeout: Duration? = nil) throws(ZeroMQError) -> Item? {
        let end = timeout.map { MonotonicClock.now + $0 }
        while true {
            if let item = try nextReady() { return item }
            let epoch = replica.epoch
            try receiveEvents()
            if replica.epoch != epoch { lag.forgetEnds() }
            try receiveAnswers()
            try connectors.events.advance(events)
            try connectors.control.advance(control)
            if !waitsForLevels {
                try request()
                try waitForNews()
                ready += replica.dequeueDeliveries()
            }
            guard ready.isEmpty else {
                // A flood must not keep it from ending.
                try loop.poll()
                if loop.isStopped { return nil }
                continue
            }
            if replica.query == nil, let report = lag.reportWhenIdle(after: replica.lastKnown) { return .lag(report) }
            if let change = listening.dequeueChange() { return .listening(change) }
            if let silence = try silence() {
                if rotation.count > 1 { try turnToNextDetector() }
                return silence
            }
            let now = MonotonicClock.now
            if let end, end <= now { return nil }
            var retry = now + Self.retryInterval
            if let asked, replica.query != nil { retry = min(retry, asked.repeatAt) }
            let wakeUp = end.map { min($0, retry) } ?? retry
            try loop.wait(until: wakeUp)
            if loop.isStopped { return nil }
            // This program was stopped, and what was sent meanwhile is not read yet.
            if MonotonicClock.now - wakeUp > Self.retryInterval { lastHeard = MonotonicClock.now }
        }
    }

    /// The next item of those that were received already.
    mutating func nextReady() throws(ZeroMQError) -> Item? {
        guard let delivery = ready.first else { return nil }
        if let report = try measureLag(before: delivery) { return .lag(report) }
        return item(ready.removeFirst())
    }

    private mutating func measureLag(before delivery: FeedReplica.Delivery) throws(ZeroMQError) -> FeedLag? {
        switch delivery {
        case .live: return nil
        case .gap, .rolledBack:
            lag.forgetEnds()
            return nil
        case .event(let event):
            let now = MonotonicClock.now
            if lag.isQuestionDue(at: now) {
                try receiveAnswers()
                lag.noteEnd(replica.lastKnown, at: now)
                try send("snapshot", id: Self.idOfEnd, since: UInt64(Int64.max))
            }
            return lag.report(before: event.sequence, at: now)
        }
    }

    /// Whether the last `next` ended because `wakeUp` was signalled.
    package var isStopped: Bool { loop.isStopped }

    /// Whether a node that fails now would be reported here.
    package var detectorCanJudge: Bool {
        !isSilent && (unansweredSince == nil || controlSilences == 0) && listening.last != .stalled
            && listening.last != .overloaded
    }

    /// Whether it has delivered all events of which it knows.
    package var isUpToDate: Bool { !isSilent && !waitsForLevels && ready.isEmpty && replica.query == nil }

    /// For a thread that waits for several subscribers.
    func add(to loop: inout EventLoop) {
        loop.add(events)
        loop.add(control)
        loop.add(connectors.events)
        loop.add(connectors.control)
    }

    /// The newest beacon, once, and only after all events before it were delivered.
    mutating func dequeueBeacon() -> Beacon? { ready.isEmpty && replica.query == nil ? lastBeacon.take() : nil }

    /// Reports that the detector is silent, and connects anew: the connection may be dead without any sign of it.
    private mutating func silence() throws(ZeroMQError) -> Item? {
        let now = MonotonicClock.now
        if now - lastHeard > Self.silenceTimeout {
            // What has silenced the feed has most likely cut the control connection too, and the missed events come through that.
            if !isSilent { try connectors.control.reconnect(control) }
            (lastHeard, isSilent) = (now, true)
            try connectors.events.reconnect(events)
            return .feedSilent
        }
        if let since = unansweredSince, now - since > Self.silenceTimeout {
            unansweredSince = now
            controlSilences += 1
            // A long answer may take some time on a slow link.
            if controlSilences % 3 == 0 { try connectors.control.reconnect(control) }
            return .controlSilent
        }
        return nil
    }

    private mutating func turnToNextDetector() throws(ZeroMQError) {
        var next = try FeedSubscriber(
            events: rotation[0].events, control: rotation[0].control, others: Array(rotation.dropFirst()), only: topics,
            states: states, waitsForLevels: waitsForLevels, wakeUp: stop)
        next.replica = replica
        next.listening = listening
        next.hasTurned = true
        self = next
    }

    private func item(_ delivery: FeedReplica.Delivery) -> Item {
        switch delivery {
        case .live(let epoch, let sequence): return .live(epoch: epoch, sequence: sequence)
        case .gap(let after, let epoch): return .gap(after: after, epoch: epoch)
        case .rolledBack(let sequence, let epoch): return .rolledBack(to: sequence, epoch: epoch)
        case .event(let event):
            guard let message = try? EventMessage(json: event.json) else {
                return .unknown(json: event.json)
            }
            return .event(message, json: event.json)
        }
    }

    private mutating func receiveEvents() throws(ZeroMQError) {
        // Bounded, so that received events are delivered before more are read.
        for _ in 0..<1000 {
            guard let frames = try events.receiveMultipart(maximumFrames: 3) else { return }
            guard frames.count == 3, let header = FeedHeader(decoding: frames[1]) else { continue }
            (lastHeard, isSilent) = (MonotonicClock.now, false)
            if frames[0].starts(with: Array(Beacon.topic.utf8)) {
                let beacon = try? WireJSON.decode(Beacon.self, from: frames[2])
                // The numbers of other events say nothing about those of some topics.
                let own = topics.map { beacon?.levels[$0.level]?.sequence ?? 0 }
                replica.receiveBeacon(epoch: header.epoch, sequence: header.sequence, own: own)
                levels = beacon?.levels.keys.sorted() ?? levels
                waitsForLevels = false
                lastBeacon = beacon
                if let said = beacon?.listening { listening.receive(said) }
            } else if topics != nil {
                replica.receiveNumber(header.sequence, epoch: header.epoch)
            } else {
                replica.receive(.init(sequence: header.sequence, json: frames[2]), epoch: header.epoch)
            }
        }
    }

    private mutating func request() throws(ZeroMQError) {
        guard let query = replica.query else {
            unansweredSince = nil
            return
        }
        let now = MonotonicClock.now
        unansweredSince = unansweredSince ?? now
        if let asked, asked.query == query, now < asked.repeatAt { return }
        // A repeated request keeps its ID: on a slow link, the answer to the first one may be on its way.
        if asked?.query != query { lastID += 1 }
        let isSent = try send(query.action, id: lastID, since: query.since)
        asked = (query, lastID, now + (isSent ? Self.retryInterval : Self.unsentRetryInterval))
    }

    private mutating func waitForNews() throws(ZeroMQError) {
        guard states != .all, replica.epoch != nil else { return }
        if news.isDue(at: MonotonicClock.now) { try send("wait", id: Self.idOfWait, since: replica.lastKnown) }
        guard news.needsTopics != isSubscribedToTopics else { return }
        isSubscribedToTopics = news.needsTopics
        let prefix = Array((topics?.prefix ?? FeedTopic.prefix).utf8)
        if isSubscribedToTopics { try events.subscribe(to: prefix) } else { try events.unsubscribe(from: prefix) }
    }

    @discardableResult
    private func send(_ action: String, id: Int64, since: UInt64) throws(ZeroMQError) -> Bool {
        var request = ControlFrame(id: id, action: action)
        request.since = since
        request.epoch = replica.epoch
        request.prefix = topics?.prefix
        // Another detector may never have shared a suspicion of the former one. Only its whole state shows that.
        request.state = hasTurned && action == "snapshot" ? nil : states.names
        // Without a connection nothing is sent, and the request is repeated later.
        guard let json = try? WireJSON.encode(request) else { return false }
        return try control.send([json])
    }

    private mutating func receiveEndOfLog(in reply: ControlReply<EventsAnswer<Int>>) {
        let answer = reply.ok.flatMap { $0.epoch == replica.epoch ? $0 : nil }
        if reply.id == Self.idOfWait {
            news.noteAnswer(isSuccess: answer != nil)
            if let answer, answer.more { replica.receiveNumber(answer.through, epoch: answer.epoch) }
        } else if reply.id == Self.idOfEnd, let answer {
            lag.noteEnd(answer.through, at: MonotonicClock.now)
        }
    }

    private mutating func receiveAnswers() throws(ZeroMQError) {
        while let frames = try control.receiveMultipart(maximumFrames: 2) {
            guard let page = frames.last.flatMap(EventsReply.init) else { continue }
            let reply = page.frame
            receiveEndOfLog(in: reply)
            guard let asked, reply.id == asked.id else { continue }
            // After a refusal, the request is repeated only when it is due: an immediate one would be refused again.
            if reply.ok != nil || reply.error?.code == .gone {
                (self.asked, unansweredSince, controlSilences) = (nil, nil, 0)
            }
            if let answer = reply.ok {
                replica.receiveAnswer(
                    epoch: answer.epoch, through: answer.through, more: answer.more,
                    events: page.events.map(FeedReplica.Event.init), to: asked.query)
            }
            // An answer from another epoch is ignored: the feed is about to announce that epoch.
            if reply.error?.code == .gone { replica.receiveGone(asked.query) }
        }
    }
}

/// What beacons say about the detector's listening. A single one may meet a pause of a tenth of a second.
private struct ReportedListening {
    private var reported = Listening.yes
    private(set) var last = Listening.yes
    private var change: Listening?

    mutating func receive(_ said: Listening) {
        if said == last, said != reported { (reported, change) = (said, said) }
        last = said
    }
    mutating func dequeueChange() -> Listening? { change.take() }
}
