import HeartbeatProtocol
import PhiAccrual

/// The service's detector, with what applies to its nodes by name: labels, planned absences, and expectations.
///
/// It collects the detector's events until the loop publishes them.
struct WatchedFleet<Model: ArrivalModel>: ~Copyable {
    /// Tolerated error of civil time. A slewed clock, at 50 µs per tick, takes at least two ticks for it.
    private static var clockTolerance: Int64 { 100_000 }  // ns

    var recorded: RecordingDetector<Model>
    var pauses: SelectionPauses
    private(set) var labels: NodeLabels
    private(set) var failures = FailureReasons()
    private var expected = ExpectedNodes()
    private var events: [Event] = []
    private var notices: [NodeNotice] = []
    /// Offset from instants to civil time, in nanoseconds. It changes rarely, and each change is recorded, so that
    /// replays report the same times.
    private(set) var wallOffset: Int64

    init(_ detector: Detector<Model>, labels: NodeLabels, pauses: SelectionPauses, wallOffset: Int64, at now: Instant) {
        recorded = RecordingDetector(detector, at: now)
        self.labels = labels
        self.pauses = pauses
        self.wallOffset = wallOffset
    }

    var detector: Detector<Model> { @inline(__always) _read { yield recorded.detector } }

    /// Whether the node is in one of the detector's shards.
    func watches(_ key: NodeKey) -> Bool { expected.isInShards(key) }

    // MARK: Inputs and events

    mutating func apply(_ input: DetectorInput) { recorded.apply(input, into: &events) }
    mutating func receive(_ batch: Span<Heartbeat>, at now: Instant) { recorded.receive(batch, at: now, into: &events) }
    mutating func advance(to now: Instant) { recorded.advance(to: now, into: &events) }

    /// - Returns: False if there is no room for one more node.
    mutating func announce(_ announcement: NodeAnnouncement, at now: Instant) -> Bool {
        let (identity, key) = (announcement.identity, announcement.key)
        let wasNamed = pauses.isEmpty && expected.isEmpty || detector.hasName(key)
        guard recorded.announce(identity, key: key, at: now, into: &events) else { return false }
        if announcement.labels != labels[identity], isSuspected(key, at: now) {
            notices.append(NodeNotice(.relabelled, identity, labels: announcement.labels))
        }
        labels.apply(announcement)
        guard !wasNamed else { return true }
        // It was forgotten on request, and is back.
        if expected.contains(identity) { expect(identity, at: now) }
        pauseIfSelected(identity, key, at: now)
        return true
    }

    private func isSuspected(_ key: NodeKey, at now: Instant) -> Bool {
        detector.status(of: key, at: now)?.levels.contains { $0.verdict == .suspected } ?? false
    }

    /// Reports what an operator does with a node that the detector does not watch.
    mutating func report(_ change: NodeNotice.Change, of node: NodeIdentity, labels: [String: String]) {
        notices.append(NodeNotice(change, node, labels: labels))
    }

    /// The notices since the last call. A node that came back with its new labels needs none, because its transition has them.
    mutating func dequeueNotices(at now: @autoclosure () -> Instant) -> [NodeNotice] {
        guard !notices.isEmpty else { return [] }
        var kept: [NodeNotice] = []
        for notice in exchange(&notices, with: [])
        where notice.change != .relabelled || isSuspected(NodeKey(of: notice.node), at: now()) {
            kept.append(notice)
        }
        return kept
    }

    mutating func note(_ reason: FailureReason, at now: Instant) {
        failures.note(reason, at: now, nodeCount: recorded.detector.nodeCount) {
            recorded.detector.knows(NodeKey(of: $0))
        }
    }

    /// The events since the last call; nil if there are none.
    mutating func dequeueEvents(at now: @autoclosure () -> Instant) -> DetectorEvents? {
        guard !events.isEmpty else { return nil }
        // Another thread owns them now: to keep their capacity would be to allocate as much again.
        return labelled(exchange(&events, with: []), at: now())
    }

    /// Events with the labels of their nodes. Forgotten nodes then lose their labels.
    mutating func labelled(_ events: [Event], at now: Instant) -> DetectorEvents {
        var texts = failures.texts(for: events)
        for case .transition(let change) in events where change.isJob && change.to == .suspected {
            texts[change.node] =
                detector.inspector.job(of: NodeKey(of: change.node), at: now)?.failure ?? texts[change.node]
        }
        let batch = DetectorEvents(
            events: events, labels: labels.of(events), failures: texts, wallOffset: wallOffset,
            decided: now)
        for case .transition(let transition) in events where transition.to == .forgotten {
            if !detector.hasName(NodeKey(of: transition.node)) { labels.forget(transition.node) }
        }
        return batch
    }

    mutating func followCivilTime(offset: Int64, at now: Instant) {
        guard abs(offset.subtractingSaturated(wallOffset)) > Self.clockTolerance else { return }
        wallOffset = offset
        recorded.setWallOffset(offset)
        apply(.wallOffset(offset, at: now))
    }

    // MARK: Expectations

    /// Expects the configured nodes of the present shards, and no longer those that were so before. Nil changes nothing.
    mutating func updateExpectations(configured: [NodeIdentity]? = nil, shards: Set<UInt8>? = nil, at now: Instant) {
        let change = expected.update(configured: configured, shards: shards)
        for identity in change.removed { expectNoLonger(identity, at: now) }
        for identity in change.added { expect(identity, at: now) }
    }

    /// - Parameter time: Nil for the `join_within` of its group.
    mutating func expect(_ identity: NodeIdentity, within time: Duration? = nil, at now: Instant) {
        let rules = detector.configuration.rules[identity.group]
        let time = time ?? .nanoseconds(rules.joinWithin(forInterval: nil) ?? .max)
        let key = NodeKey(of: identity)
        let wasNamed = detector.hasName(key)
        apply(.expectation(identity, key, until: now + time, at: now))
        if !wasNamed { pauseIfSelected(identity, key, at: now) }
    }

    /// Whether the configuration expects the node.
    func isConfigured(_ identity: NodeIdentity) -> Bool { expected.contains(identity) }

    /// Does nothing if the configuration expects the node.
    mutating func expectNoLonger(_ identity: NodeIdentity, at now: Instant) {
        if !expected.contains(identity) { apply(.noExpectation(NodeKey(of: identity), at: now)) }
    }

    /// Nil if the node is unknown.
    func silence(of identity: NodeIdentity, at now: Instant) -> ClusterLink.Silence? {
        guard let status = detector.status(of: NodeKey(of: identity), at: now) else { return nil }
        let rules = expected.contains(identity) ? detector.configuration.rules[identity.group] : nil
        let time = rules?.joinWithin(forInterval: status.expected)
        return ClusterLink.Silence(status, joinWithin: time.map { .nanoseconds($0) }, at: now)
    }

    // MARK: Planned absences

    mutating func pause(_ key: NodeKey, _ request: PauseRequest, until end: Instant, at now: Instant) {
        apply(.pause(key, until: end, reason: request.reason, endsWhenHeard: request.endsWhenHeard, at: now))
    }

    func isSelected(_ node: NodeIdentity, by selection: NodeSelection) -> Bool {
        selection.contains(group: node.group, node: node.name, labels: selection.labels.isEmpty ? [:] : labels[node])
    }

    /// A new node may belong to a selection whose absence is planned.
    private mutating func pauseIfSelected(_ identity: NodeIdentity, _ key: NodeKey, at now: Instant) {
        guard let announced = pauses.pause(of: identity, labels: labels[identity], at: now) else { return }
        pause(key, announced.request, until: announced.until, at: now)
    }
}
