import PhiAccrual

/// Runs `DetectorTurn` in virtual time, as `DetectorLoop` does with sockets and clocks.
///
/// A turn takes no time unless the detector is overloaded. Instants are those of the detector's monotonic clock, which stands still
/// while its machine is suspended.
struct SimulatedDetector {
    /// Heartbeats that one turn receives at most, as in the service.
    private static var messagesPerTurn: Int { 4096 }
    private static var timePerTurn: Double { 0.005 }  // s
    /// How fast the system delivers what arrived during a pause.
    private static var timePerDelayedMessage: Int64 { 10_000 }  // ns

    private(set) var detector: Detector
    private let stream: DeliveryStream
    /// Of the next delivery in the stream.
    private(set) var position = 0
    private let faults: [DetectorFault]
    private let onEvent: (Event, _ at: Int64) -> Void
    private let onInput: ((DetectorInput, _ at: Int64) -> Void)?
    private let expected: [NodeKey: NodeIdentity]
    /// When the detector was last started again.
    private var restartedAt: Int64?

    private var turn = DetectorTurn(at: Instant(nanoseconds: 0))
    /// What arrives next.
    private var next: SimulatedWorld.Delivery?
    /// When the system receives it. The loop can receive it later.
    private var nextArrival: Int64 = 0
    /// When the last delivery can be received, after a pause or a lag.
    private var readableAt: Int64 = 0
    private var batch: [Heartbeat] = []
    private var closed: [ClosedConnection] = []
    private var relays = SimulatedRelays()
    /// By the number of a node. It is empty if the scenario has no relay.
    private let relayNames: [String?]
    private var events: [Event] = []
    private var known: Set<Int32> = []
    private var clock = SuspendedClock()
    private var awake: Int64 = 0
    private let end: Int64

    /// - Parameters:
    ///   - onEvent: Called for each event, with its real time.
    ///   - onInput: The same for what it receives from nodes and operators.
    init(
        _ detector: Detector, reading stream: DeliveryStream, faults: [DetectorFault], until end: Int64,
        onEvent: @escaping (Event, _ at: Int64) -> Void, onInput: ((DetectorInput, _ at: Int64) -> Void)?
    ) {
        (self.detector, self.stream, self.end, self.onEvent) = (detector, stream, end, onEvent)
        (self.faults, self.onInput, expected) = (faults, onInput, stream.world.expected)
        let fleets = stream.world.scenario.fleets
        relayNames = fleets.contains { $0.relay != nil } ? stream.world.nodes.map { fleets[$0.fleet].relay } : []
        for (key, node) in expected.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            let until = Instant(nanoseconds: detector.configuration.rules[node.group].joinWithin ?? .max)
            apply(.expectation(node, key, until: until, at: Instant(nanoseconds: 0)))
        }
    }

    private mutating func apply(_ input: DetectorInput) {
        onInput?(input, awake)
        detector.apply(input, into: &events)
    }

    /// Runs until the end, or until the stream must be refilled. Returns whether it is at the end.
    mutating func run() -> Bool {
        while stream.isReadable(from: position) {
            if next == nil { fetch() }
            let asleep = awake
            guard let wakeUp = turn.sleep(at: clock.instant(at: asleep), nextDeadline: detector.nextDeadline) else {
                carryOutEffects()
                continue
            }
            awake = max(asleep, min(clock.time(of: wakeUp), next?.at ?? .max))
            if let restart = faults.first(where: { $0.kind == .restart && asleep <= $0.at && $0.at <= awake }) {
                guard restart.time.upperBound <= end else { return true }
                startAgain(after: restart)
                continue
            }
            for fault in faults where fault.time.contains(awake) {
                awake = sleep(through: fault, since: awake)
            }
            guard awake <= end else { return true }
            let now = clock.instant(at: awake)
            turn.woke(at: now, clocks: ClockReading(monotonic: now, boot: Instant(nanoseconds: awake), wall: awake))
            carryOutEffects()
            awake = work(at: awake)
        }
        return false
    }

    /// Returns when the detector goes on, if a pause or a suspension begins or lasts.
    private mutating func sleep(through fault: DetectorFault, since now: Int64) -> Int64 {
        switch fault.kind {
        case .overload, .lag, .restart: return now
        case .pause: break
        case .suspension:
            clock.suspend(at: fault.at, for: fault.duration)
        }
        return fault.time.upperBound
    }

    private mutating func startAgain(after restart: DetectorFault) {
        awake = restart.time.upperBound
        let now = clock.instant(at: awake)
        detector = detector.restarted(
            after: clock.instant(at: restart.at), at: now, expecting: Set(expected.keys), into: &events)
        (turn, restartedAt, known, closed) = (DetectorTurn(at: now), awake, [], [])
        relays = SimulatedRelays()
        report()
    }

    /// Whether a delivery arrives while the detector is down, or before its node has connected again.
    private func isLost(_ delivery: SimulatedWorld.Delivery) -> Bool {
        guard let restartedAt else { return false }
        let key: NodeKey?
        switch delivery.content {
        case .heartbeat(let heartbeat, _): key = heartbeat.key
        case .refusal(let node): key = node
        case .closing(let connection): key = connection.nodes.first
        case .pause: key = nil
        }
        let longest = UInt64(SimulatedConnection.reconnection.upperBound)
        return delivery.at < restartedAt + Int64((key?.rawValue ?? 0) % longest)
    }

    // MARK: A turn

    /// - Returns: When the turn ends.
    private mutating func work(at start: Int64) -> Int64 {
        let now = clock.instant(at: start)
        var rate = Double.infinity
        for fault in faults where fault.time.contains(start) {
            if case .overload(let limit) = fault.kind { rate = limit }
        }
        let limit = max(1, Int(min(Double(Self.messagesPerTurn), rate * Self.timePerTurn)))
        var count = 0
        while let delivery = next, delivery.at <= start, count < limit {
            if !isLost(delivery) { receive(delivery, at: now) }
            count += 1
            fetch()
        }
        applyBatch(at: now)
        let isComplete = next.map { $0.at > start } ?? true
        let ending = turn.drained(
            completely: isComplete, since: now, unread: unread(at: start), nextDeadline: detector.nextDeadline, at: now)
        carryOutEffects()
        if let target = ending.advanceTo {
            detector.advance(to: target, into: &events)
            turn.advanced()
        }
        if isComplete, !closed.isEmpty {
            for var connection in closed {
                connection.isReliable = ending.areClosingsReliable
                apply(.closing(connection, at: now))
                relays.note(connection)
            }
            closed = []
        }
        for report in relays.dequeueReports() { apply(.carrier(report, at: now)) }
        report()
        return start + (rate < .infinity ? Int64(Double(count) / rate * 1e9) : 0)
    }

    private mutating func fetch() {
        next = stream[position]
        if next != nil { position += 1 }
        guard let arrival = next?.at, !faults.isEmpty else { return }
        if let pause = faults.first(where: { $0.isStop && $0.time.contains(arrival) }) {
            readableAt = max(readableAt + Self.timePerDelayedMessage, pause.time.upperBound)
        }
        for fault in faults where fault.time.contains(arrival) {
            if case .lag(let time) = fault.kind { readableAt = max(readableAt, arrival.addingSaturated(time)) }
        }
        nextArrival = arrival
        next?.at = max(arrival, readableAt)
    }

    /// What waits in the system's queue because of a lag. Instants of arrival stand for the positions of its bytes.
    private func unread(at time: Int64) -> [UnreadBytes] {
        guard let next, next.at > time, (0...time).contains(nextArrival),
            faults.contains(where: { if case .lag = $0.kind { $0.time.contains(nextArrival) } else { false } })
        else { return [] }
        return [UnreadBytes(connection: 0, positions: UInt64(nextArrival)..<UInt64(time) + 1)]
    }

    private mutating func receive(_ delivery: SimulatedWorld.Delivery, at now: Instant) {
        switch delivery.content {
        case .closing(let connection): closed.append(connection)
        case .refusal(let key):
            applyBatch(at: now)
            apply(.refusal(DiscardedHeartbeats(count: 1, outcome: .keyNotValid), of: key, at: now))
        case .pause(let key, let time, let endsWhenHeard):
            applyBatch(at: now)
            apply(.pause(key, until: now + .nanoseconds(time), reason: "", endsWhenHeard: endsWhenHeard, at: now))
        case .heartbeat(let heartbeat, let node):
            if let node, known.insert(node).inserted {
                apply(.announcement(stream.world.identities[Int(node)], heartbeat.key, at: now))
            }
            batch.append(heartbeat)
            guard let node, node < relayNames.count, let relay = relayNames[Int(node)] else { return }
            relays.note(heartbeat.key, through: relay, isAwaited: detector.hasStalledCarriers, at: now)
        }
    }

    private mutating func applyBatch(at now: Instant) {
        guard !batch.isEmpty else { return }
        turn.received(at: now)
        carryOutEffects()
        // Swapped out, since a span of a property would block changes to the detector.
        var batch: [Heartbeat] = []
        swap(&batch, &self.batch)
        onInput?(.heartbeats(batch, at: now), awake)
        detector.receive(batch.span, at: now, into: &events)
        batch.removeAll(keepingCapacity: true)
        swap(&batch, &self.batch)
    }

    private mutating func carryOutEffects() {
        while let effect = turn.dequeueEffect() {
            if case .apply(let input) = effect { detector.apply(input, into: &events) }
        }
    }

    private mutating func report() {
        for event in events { onEvent(event, clock.time(of: event.at)) }
        events.removeAll(keepingCapacity: true)
    }
}

/// A monotonic clock that stands still while its machine is suspended.
private struct SuspendedClock {
    /// The clock's instants of the suspensions, with the time suspended until then and in them.
    private var suspensions: [(at: Int64, total: Int64)] = []

    mutating func suspend(at time: Int64, for duration: Int64) {
        let total = suspensions.last?.total ?? 0
        suspensions.append((time - total, total + duration))
    }
    /// What it shows at a real time after the last suspension.
    func instant(at time: Int64) -> Instant { Instant(nanoseconds: time - (suspensions.last?.total ?? 0)) }
    /// The real time of an instant.
    func time(of instant: Instant) -> Int64 {
        instant.nanoseconds.addingSaturated(suspensions.last { $0.at <= instant.nanoseconds }?.total ?? 0)
    }
}

extension DetectorFault {
    fileprivate var time: Range<Int64> { at..<at.addingSaturated(duration) }
    fileprivate var isStop: Bool {
        switch kind {
        case .pause, .suspension: true
        case .overload, .lag, .restart: false
        }
    }
}

extension Event {
    fileprivate var at: Instant {
        switch self {
        case .transition(let transition): transition.at
        case .notice(let notice): notice.at
        case .hold(let change): change.at
        case .carrier(let change): change.at
        }
    }
}
