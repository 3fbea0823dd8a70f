// Which gaps between heartbeats are learned.
//
// A silence with a known cause teaches nothing, because it is an outage and no lateness. The known causes are a restart or a goodbye of
// the node, a reported failure, a failed domain or parent, a pause, a hold, and a pause or downtime of the detector. All other gaps go to the
// model, which keeps a single long one apart as an `ExceptionalSilence`. A group that slows down as a whole looks like a failed network at each
// step, so the model also hears of the silences that nodes have shared.

extension Detector {
    /// The model learns the gap that this heartbeat ends, unless the silence had a known cause.
    @inline(__always) mutating func learn(
        _ heartbeat: Heartbeat, _ slot: Int, _ node: inout WatchedNode, silence: Int64
    ) {
        let step = node.sequence.distance(toNewer: heartbeat.sequence)
        node.missing += lostHeartbeats(before: step, slot, node, silence: silence)
        let expected = nodes.models[slot].expectedGap
        let followsRepetition = node.mayFollowRepetition(heartbeat, silence: silence)
        var arrival = node.arrival(of: heartbeat, silence: silence, step: step)
        // A new interval says nothing about the gap before it.
        if ShortFloat(arrival.announcedInterval) != node.announcedInterval { arrival.announcedInterval = 0 }
        node.senderLate = Self.senderLateness(heartbeat, after: node, step: step, expected: expected)
        if followsRepetition {
            nodes.models[slot].begin(announcedInterval: heartbeat.announcedInterval)
            noteAnnouncement(heartbeat.announcedInterval, slot, &node)
            updateLevels(slot, after: nil)
        } else if hasKnownCause(slot, node) || isExempt(slot, node, silence: silence) {
            // A reported failure has a sequence number of its own.
            if step == 1, isShared(slot, node) { nodes.noteSharedSilence(arrival, slot) }
            nodes.models[slot].skip(arrival)
            noteAnnouncement(heartbeat.announcedInterval, slot, &node)
            updateLevels(slot, after: nil)
        } else {
            node.recentGaps.append(silence, expected: expected)
            nodes.observe(arrival, slot, expected: expected)
            noteAnnouncement(heartbeat.announcedInterval, slot, &node)
            updateLevels(slot, after: arrival)
        }
    }

    /// How many of the heartbeats that a step skips were lost. Those that were due while no detector ran do not count.
    @inline(__always) private func lostHeartbeats(before step: Int64, _ slot: Int, _ node: WatchedNode, silence: Int64)
        -> Int64
    {
        guard step > 1, node.flags.contains(.exempt) else { return step - 1 }
        let spared = nodes.coldStates[slot].spared
        guard let listening = spared.countsFrom, let interval = nodes.models[slot].expectedGap else { return step - 1 }
        let listened = max(0, node.lastArrival.addingSaturated(silence).subtractingSaturated(listening))
        return min(step - 1, spared.missedEarlier.addingSaturated(listened / max(1, interval)))
    }

    /// A new announced interval counts from the heartbeat that carries it.
    @inline(__always) mutating func noteAnnouncement(_ interval: Int64, _ slot: Int, _ node: inout WatchedNode) {
        let announced = ShortFloat(Float(interval))
        guard announced != node.announcedInterval else { return }
        if announced != .zero, node.announcedInterval != .zero {
            nodes.models[slot].scaleInterval(by: announced.value / node.announcedInterval.value)
        }
        node.announcedInterval = announced
    }

    // MARK: Known causes

    /// Notes that these nodes are down together with their rack, their parent, or another domain. It changes no verdict.
    mutating func noteCommonCause(of keys: [NodeKey]) {
        for key in keys {
            // The node may be back by now.
            guard let slot = nodes.slot(of: key), nodes[slot].state.isSuspectedAnywhere else { continue }
            nodes.coldStates[slot].hasKnownCause = true
        }
    }

    /// Keeps the node's present silence from being learned as a gap. For replays, which know its cause in hindsight.
    package mutating func exemptSilence(of key: NodeKey) {
        guard let slot = nodes.slot(of: key) else { return }
        nodes[slot].flags.insert(.exempt)
    }

    @inline(__always) private func hasKnownCause(_ slot: Int, _ node: WatchedNode) -> Bool {
        guard node.state.isSuspectedAnywhere else { return false }
        return nodes.coldStates[slot].hasKnownCause
    }

    /// Whether a silence that is not learned was put down to a hold or a failure, and not to the operator or the detector.
    private func isShared(_ slot: Int, _ node: WatchedNode) -> Bool {
        guard !node.flags.contains(.paused) else { return false }
        if hasKnownCause(slot, node) { return true }
        return node.flags.contains(.wasHeld) || holds.publishedSince(for: node) != nil
    }

    /// Whether the silence between two heartbeats had another cause than the node, so that it must not be learned.
    @inline(__always) func isExempt(_ slot: Int, _ node: WatchedNode, silence: Int64) -> Bool {
        if node.flags.contains(.exempt) || node.flags.contains(.paused) { return true }
        if isDetectorAtFault(for: silence, since: node.lastArrival, expected: nodes.models[slot].expectedGap) {
            return true
        }
        return !holds.isEmpty && holds.publishedSince(for: node) != nil
    }

    /// Whether the detector is so slow that timestamps say little about a gap, or received nothing for a tenth of it.
    @inline(__always) func isDetectorAtFault(for silence: Int64, since lastArrival: Int64, expected: Int64?) -> Bool {
        if timestampUncertainty > min((expected ?? .max) / 2, Self.overload) { return true }
        guard lastArrival < suspendedUntil else { return false }
        return suspendedUntil.subtractingSaturated(suspendedSince) > silence / 10
    }

    /// Whether the node's present silence has another cause than the node, such as a downtime of the detector.
    package func isSilenceExempt(of key: NodeKey, at now: Instant) -> Bool {
        nodes.slot(of: key).map {
            isExempt($0, nodes[$0], silence: now.nanoseconds.subtractingSaturated(nodes[$0].lastArrival))
        } ?? false
    }

    /// Timestamp uncertainty from which on the detector is overloaded. It is reported up to one second.
    private static var overload: Int64 { 900_000_000 }  // ns

    /// How much longer than expected the sender took for `step` heartbeats, by its own clock.
    @inline(__always) static func senderLateness(
        _ heartbeat: Heartbeat, after node: WatchedNode, step: Int64, expected: Int64?
    ) -> Int64? {
        guard let sent = heartbeat.sent, let lastSent = node.lastSent, let expected else { return nil }
        let (due, overflow) = expected.multipliedReportingOverflow(by: step)
        return overflow ? nil : sent.subtractingSaturated(lastSent).subtractingSaturated(due)
    }
}
