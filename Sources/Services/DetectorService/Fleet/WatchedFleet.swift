import PhiAccrual
import PhiEvents
import PhiRequests
import PhiStateStore

/// The service's detector, with what applies to its nodes by name: labels, planned absences, and expectations.
///
/// It collects the detector's events until the loop publishes them.
struct WatchedFleet: ~Copyable {
    /// Tolerated error of civil time. A slewed clock, at 50 µs per tick, takes at least two ticks for it.
    private static var clockTolerance: Int64 { 100_000 }  // ns

    var recorded: RecordingDetector
    var pauses: PausePlan
    var pausedNodes: PausedNodes
    /// Nil outside a cluster.
    var sharing: FleetSharing?
    /// The `min_trusted` of each group, for explanations.
    var minTrusted: [String: Int] = [:]
    private(set) var labels: NodeLabels
    private(set) var failures = FailureReasons()
    var probes = ProbeRecords()
    var hosts = HostAnswers()
    var unwatched = UnwatchedNodes()
    private(set) var addresses = NodeAddresses()
    private var expected = ExpectedNodes()
    private var events: [Event] = []
    private var notices: [NodeNotice] = []
    /// The nodes whose new labels subscribers do not know yet.
    private var relabelled: Set<NodeIdentity> = []
    /// The nodes without a verdict that have got other labels, or may have been dropped. No event tells the state store of that.
    private var unpublished: Set<NodeIdentity> = []
    /// The nodes that the detector may have dropped without a transition. Their labels stay for the events that are waiting.
    private var released: [NodeIdentity] = []
    /// Offset from instants to civil time, in nanoseconds. It changes rarely, and each change is recorded, so that
    /// replays report the same times.
    private(set) var wallOffset: Int64

    init(_ detector: Detector, labels: NodeLabels, pauses: PausePlan, wallOffset: Int64, at now: Instant) {
        pausedNodes = PausedNodes(of: detector, at: now)
        recorded = RecordingDetector(detector, at: now)
        self.labels = labels
        self.pauses = pauses
        self.wallOffset = wallOffset
    }

    var detector: Detector { @inline(__always) _read { yield recorded.detector } }

    /// Whether the node is in one of the detector's shards.
    func watches(_ key: NodeKey) -> Bool { expected.isInShards(key) }

    // MARK: Inputs and events

    mutating func apply(_ input: DetectorInput) {
        let count = events.count
        recorded.apply(input, into: &events)
        switch input {
        case .ping(let ping, _) where ping.report == .started: break
        case .heartbeats(_, let now), .ping(_, let now):
            noteReturns(inEventsFrom: count, at: now)
            noteGoodbyes(inEventsFrom: count, at: now)
        case .advance(let now): pausedNodes.advance(to: now, in: recorded.detector, plan: pauses)
        case .queued(let heartbeats, _): pausedNodes.note(heartbeats)
        default: break
        }
    }
    mutating func receive(_ batch: Span<Heartbeat>, at now: Instant) {
        let count = events.count
        recorded.receive(batch, at: now, into: &events)
        guard events.count > count else { return }
        noteReturns(inEventsFrom: count, at: now)
        noteGoodbyes(inEventsFrom: count, at: now)
    }

    private mutating func noteGoodbyes(inEventsFrom first: Int, at now: Instant) {
        var stop: FailureReason?
        for index in first..<events.count {
            guard case .transition(var change) = events[index], change.to == .left else { continue }
            // The transitions of all levels follow each other.
            if stop?.node != change.node {
                stop = failures.takeStop(of: change.node, at: now)
                if let time = stop?.backWithin { apply(.absence(NodeKey(of: change.node), for: time, at: now)) }
            }
            guard let stop else { continue }
            let usual = detector.configuration.rules[change.node.group].joinWithin(
                forInterval: change.evidence.expected)
            change.evidence.cause = stop.isAboutStoppedProber ? .proberStopped : .stopped
            change.evidence.graceLeft = stop.backWithin?.nanoseconds ?? usual
            events[index] = .transition(change)
        }
    }

    mutating func advance(to now: Instant) {
        recorded.advance(to: now, into: &events)
        pausedNodes.advance(to: now, in: recorded.detector, plan: pauses)
    }

    /// - Returns: False if there is no room for one more node.
    mutating func announce(_ announcement: NodeAnnouncement, at now: Instant) -> Bool {
        let (identity, key) = (announcement.identity, announcement.key)
        let wasNamed = pauses.isEmpty && expected.isEmpty || detector.hasName(key)
        let isRelabelled = announcement.labels != labels[identity]
        let needsNotice = isRelabelled && isPublished(key, at: now)
        guard recorded.announce(identity, key: key, at: now, into: &events) else {
            unwatched.note(key, named: identity, refusedBy: .nodes, at: now)
            return false
        }
        if needsNotice { relabelled.insert(identity) } else if isRelabelled { unpublished.insert(identity) }
        labels.apply(announcement)
        // It was forgotten on request, and is back.
        if !wasNamed, expected.contains(identity) { expect(identity, at: now) }
        if !pauses.isEmpty, !wasNamed || isRelabelled || pauses.presumesLabels(of: key) {
            pauses.noteLabels(of: key)
            updatePause(of: identity, at: now)
        }
        return true
    }

    /// As an operator asks for it.
    mutating func forget(_ key: NodeKey, at now: Instant) {
        pauses.forget(key)
        if let node = detector.status(of: key, at: now)?.identity {
            shareForgetting(of: node, at: now)
            // It gets no transition, and a receiver may have an alert for it from before a restore.
            if !isPublished(key, at: now) { report(.forgotten, of: node, labels: labels[node]) }
        }
        release(key, at: now)
    }

    /// Forgets a node that another one has replaced, once subscribers have got the suspicion of each level.
    mutating func forget(replaced node: NodeIdentity, at now: Instant) {
        let key = NodeKey(of: node)
        guard !expected.contains(node), detector.status(of: key, at: now)?.levels.last?.verdict == .suspected else {
            return
        }
        forget(key, at: now)
    }

    /// Forgets a node that the detector does not watch.
    mutating func forget(unwatched node: NodeIdentity, labels: [String: String], at now: Instant) {
        report(.forgotten, of: node, labels: labels)
        shareForgetting(of: node, at: now)
    }

    private mutating func shareForgetting(of node: NodeIdentity, at now: Instant) {
        let time = civilTime(of: now).unixNanoseconds
        sharing?.note(.put(.forgotten(node, at: time)))
    }

    /// Stops watching a node, and leaves its pauses in the plan.
    mutating func release(_ key: NodeKey, at now: Instant) {
        // A node that was never heard is forgotten without an event, so the state store and subscribers would keep its pause.
        if let status = detector.status(of: key, at: now), status.levels[0].verdict == .new {
            if status.pause != nil { apply(.resumption(key, at: now)) }
            if let node = status.identity { noteRelease(of: node) }
        }
        apply(.forgetting(key, at: now))
    }

    private mutating func noteRelease(of node: NodeIdentity) {
        released.append(node)
        unpublished.insert(node)
    }

    /// The changes of nodes without a verdict since the last call. Call it after `dequeueEvents`.
    mutating func dequeueUnpublishedChanges(at now: @autoclosure () -> Instant) -> [(NodeIdentity, StoreChange)] {
        guard !unpublished.isEmpty else { return [] }
        let now = now()
        return exchange(&unpublished, with: []).sortedByName().compactMap { node in
            let key = NodeKey(of: node)
            guard detector.hasName(key) else { return (node, .requestedForgetting(key)) }
            return isPublished(key, at: now) ? nil : (node, .node(NodeFacts(of: node, labels: labels[node])))
        }
    }

    private func isPublished(_ key: NodeKey, at now: Instant) -> Bool {
        detector.hasName(key) && detector.status(of: key, at: now)?.levels[0].verdict != .new
    }

    /// Reports what an operator does with a node that the detector does not watch.
    mutating func report(_ change: NodeNotice.Change, of node: NodeIdentity, labels: [String: String]) {
        if change == .forgotten { pauses.forget(NodeKey(of: node)) }
        notices.append(NodeNotice(change, node, labels: labels))
    }

    /// The notices since the last call. Call it after `dequeueEvents`.
    mutating func dequeueNotices(at now: @autoclosure () -> Instant) -> [NodeNotice] {
        guard !notices.isEmpty || !relabelled.isEmpty else { return [] }
        var ofLabels: [NodeNotice] = []
        let nodes = exchange(&relabelled, with: []).sortedByName()
        for node in nodes where isPublished(NodeKey(of: node), at: now()) {
            ofLabels.append(NodeNotice(.relabelled, node, labels: labels[node]))
        }
        return ofLabels + exchange(&notices, with: [])
    }

    /// The notice of a restart has the new labels. But incidents take those of a node that stays suspected only from `relabelled`.
    private mutating func omitRelabellingOfRestartedNodes(at now: Instant) {
        for case .notice(let notice) in events where notice.code == .restarted {
            guard let node = notice.node, detector.status(of: notice.key, at: now)?.levels[0].verdict != .suspected
            else { continue }
            relabelled.remove(node)
        }
    }

    mutating func note(_ peer: NodeAddresses.Peer?, of node: NodeKey) {
        addresses.note(peer, of: node, in: recorded.detector)
    }

    mutating func note(_ reason: FailureReason, at now: Instant) {
        failures.note(reason, at: now, nodeCount: recorded.detector.nodeCount) {
            recorded.detector.knows(NodeKey(of: $0))
        }
        note(probe: reason, at: now)
    }

    /// The events since the last call; nil if there are none.
    mutating func dequeueEvents(at now: @autoclosure () -> Instant) -> DetectorEvents? {
        defer {
            while let node = released.popLast() { forgetLabels(ifUnknown: node) }
        }
        guard !events.isEmpty else { return nil }
        pausedNodes.note(events, in: recorded.detector.inspector, plan: pauses, at: now())
        if sharing != nil {
            noteChangedJobs(in: events)
            for report in ClusterLink.Silence.reports(after: events, in: self, at: now()) { sharing?.report(report) }
        }
        if !relabelled.isEmpty { omitRelabellingOfRestartedNodes(at: now()) }
        // Another thread owns them now: to keep their capacity would be to allocate as much again.
        return labelled(exchange(&events, with: []), at: now())
    }

    /// Events with the labels of their nodes. Forgotten nodes then lose their labels.
    mutating func labelled(_ events: [Event], at now: Instant) -> DetectorEvents {
        var texts = failures.texts(for: events)
        addFailuresOfJobs(in: events, to: &texts, at: now)
        probes.remarked.remove(nodesGoneIn: events)
        let targets = noteSuspicions(in: events, quoting: texts)
        var batch = DetectorEvents(
            events: events, labels: labels.of(events), failures: texts, targets: targets, wallOffset: wallOffset,
            decided: now)
        for case .transition(let transition) in events {
            if let address = addresses.address(in: transition, probes) { batch.addresses[transition.node] = address }
            if transition.to == .left || transition.to == .forgotten { probes.noteDeparture(of: transition.node) }
            if transition.to == .forgotten { forgetLabels(ifUnknown: transition.node) }
        }
        return batch
    }

    private mutating func forgetLabels(ifUnknown node: NodeIdentity) {
        if !detector.hasName(NodeKey(of: node)) { labels.forget(node) }
    }

    mutating func followCivilTime(offset: Int64, at now: Instant) {
        guard abs(offset.subtractingSaturated(wallOffset)) > Self.clockTolerance else { return }
        wallOffset = offset
        pauses.wallOffset = offset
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
        apply(.expectation(identity, key, until: now + time, at: now))
        if !detector.knows(key) { unwatched.note(key, named: identity, refusedBy: .nodes, isExpected: true, at: now) }
        if sharing != nil { adoptLabels(of: identity, at: now) }
        if !pauses.isEmpty, detector.pause(of: key) == nil { updatePause(of: identity, at: now) }
    }

    /// Whether the configuration expects the node.
    func isConfigured(_ identity: NodeIdentity) -> Bool { expected.contains(identity) }

    /// Does nothing if the configuration expects the node.
    mutating func expectNoLonger(_ identity: NodeIdentity, at now: Instant) {
        guard !expected.contains(identity) else { return }
        apply(.noExpectation(NodeKey(of: identity), at: now))
        noteRelease(of: identity)
    }

    // MARK: Planned absences

    /// Gives a node the pause that the plan derives for it. Nothing else in the service pauses or resumes a node.
    /// - Returns: When that pause ends; nil if the node is not paused.
    @discardableResult
    mutating func updatePause(of node: NodeIdentity, at now: Instant) -> Instant? {
        let key = NodeKey(of: node)
        let present = detector.pause(of: key)
        guard let planned = pauses.pause(of: node, labels: labels[node], at: now) else {
            if present != nil { apply(.resumption(key, at: now)) }
            return nil
        }
        if let present, PausePlan.isSame(present, planned) { return present.until }
        apply(.pause(key, until: planned.until, reason: planned.reason, endsWhenHeard: planned.endsWhenHeard, at: now))
        return planned.until
    }

    /// Ends all pauses of a node. Returns whether it had one.
    mutating func resume(_ node: NodeIdentity, at now: Instant) -> Bool {
        let hadPausedAlerts = pauses.alertPause(of: node, labels: labels[node], at: now) != nil
        let wasPaused = hadPausedAlerts || detector.pause(of: NodeKey(of: node)) != nil
        pauses.resume(node, labels: labels[node], at: now)
        updatePause(of: node, at: now)
        return wasPaused
    }

    /// Gives a node that is down and no longer watched the pause that the plan derives for it, and returns its end.
    mutating func updatePause(of node: NodeIdentity, dropped: DroppedNode, at now: Instant) -> Instant? {
        guard let planned = pauses.pause(of: node, labels: dropped.labels, at: now) else { return nil }
        if !isKnownToCluster(node) {
            report(.paused(planned.until - now, reason: planned.reason), of: node, labels: dropped.labels)
        }
        return planned.until
    }

    /// Ends all pauses of a node that is down and no longer watched. Returns whether it had one.
    mutating func resume(_ node: NodeIdentity, dropped: DroppedNode, at now: Instant) -> Bool {
        let hadPausedAlerts = pauses.alertPause(of: node, labels: dropped.labels, at: now) != nil
        pauses.resume(node, labels: dropped.labels, at: now)
        reportEndOfPause(of: node, dropped: dropped)
        return hadPausedAlerts || dropped.pausedUntil != nil
    }

    /// The plan no longer has a planned absence for a node that is down and no longer watched.
    mutating func reportEndOfPause(of node: NodeIdentity, dropped: DroppedNode) {
        if dropped.pausedUntil != nil, !isKnownToCluster(node) { report(.resumed, of: node, labels: dropped.labels) }
    }

    func isKnownToCluster(_ node: NodeIdentity) -> Bool { sharing?.nodes[node] != nil }

    func isSelected(_ node: NodeIdentity, by selection: NodeSelection) -> Bool {
        selection.contains(
            group: node.group, node: node.name, labels: selection.labels.isEmpty ? [:] : presentLabels(of: node))
    }

    /// Heartbeats have ended the pauses that waited for their nodes. Other requests may still cover these nodes.
    private mutating func noteReturns(inEventsFrom first: Int, at now: Instant) {
        for index in (first..<events.count).reversed() {
            guard case .notice(let notice) = events[index], notice.code == .resumed, let node = notice.node else {
                continue
            }
            pauses.resume(node, labels: labels[node], wasHeard: true, at: now)
            // For subscribers, such a pause has only got another end.
            if updatePause(of: node, at: now) != nil { events.remove(at: index) }
        }
    }
}
