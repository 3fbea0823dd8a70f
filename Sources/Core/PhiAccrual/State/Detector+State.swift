import PhiBinaryCoding

// State that outlives the detector: checkpoints for replays, and nodes and groups for the next run of a service.

extension Detector {
    package func write(to writer: inout BinaryWriter) {
        Checkpoint(
            clocks: clocks, learner: learner, holds: holds, closings: closings, displacement: displacement, nodes: nodes
        ).write(to: &writer)
    }

    /// Reads a checkpoint of a detector whose model had the same parameters.
    package init(model: DetectorSpec, from reader: inout BinaryReader) throws(CorruptData) {
        let checkpoint = try Checkpoint(model: model, from: &reader)
        clocks = checkpoint.clocks
        learner = checkpoint.learner
        holds = checkpoint.holds
        closings = checkpoint.closings
        displacement = checkpoint.displacement
        nodes = checkpoint.nodes
        for slot in nodes.slots { budgets.restore(slot, in: nodes) }
    }

    /// Persisted state of the groups, by name. The first has an empty name and is for nodes without a group.
    package var persistedGroups: [(group: String, bytes: [UInt8])] {
        nodes.groups.numbersInUse.map { group in
            var writer = BinaryWriter()
            nodes.models.writeGroup(group, to: &writer)
            writer.write(closings.recent[returnTimesOf: group])
            return (nodes.groups.names[Int(group)], writer.bytes)
        }
    }

    /// Restores what a group learned in an earlier run.
    /// - Parameter version: Nil stands for the present one, here and for a node.
    /// - Throws: If the bytes are no valid state; then nothing changes.
    package mutating func restore(group name: String, bytes: [UInt8], version: String? = nil) throws(CorruptData) {
        var reader = BinaryReader(bytes)
        reader.layout = model.layout(of: version ?? model.persistedVersion) ?? reader.layout
        // A spare table reads first, so that invalid bytes add no group.
        var spareReader = reader
        var spareModels = configuration.makeModels()
        try spareModels.readGroup(0, from: &spareReader)
        let returnTimes: ReturnTimes =
            try reader.layout >= StateLayout.initialBudgets ? spareReader.state() : ReturnTimes()
        let group = try nodes.readGroup(named: name, from: &reader)
        closings.recent[returnTimesOf: group] = returnTimes
    }

    /// Restores a node that was watched in an earlier run. `Restoration` describes the parameters and the result.
    @discardableResult
    package mutating func restore(
        _ identity: NodeIdentity, key: NodeKey, bytes: [UInt8]?, version: String? = nil,
        verdicts: [Verdict?], logged: [Verdict?]? = nil, last: Verdict? = nil, incarnation: UInt32,
        life: (number: UInt32, restarts: UInt32) = (0, 0), lastHeard: Instant? = nil, persistedArrival: Instant? = nil,
        observedUntil: Instant? = nil, isExpected: Bool = false, isJob: Bool = false, soonest: Instant, latest: Instant,
        timeouts: @autoclosure () -> [Int64?] = [],
        at now: Instant, into events: inout [Event]
    ) -> Bool {
        guard !knows(key), announce(identity, key: key, at: now, into: &events), let slot = nodes.slot(of: key) else {
            return true
        }
        let node = Restoration(
            slot: slot, verdicts: verdicts, logged: logged ?? verdicts, last: last, incarnation: incarnation,
            life: life, lastHeard: lastHeard,
            persistedArrival: persistedArrival, observedUntil: min(now, observedUntil ?? .earliest),
            isExpected: isExpected, isJob: isJob, soonest: soonest, latest: latest, now: now,
            learner: learner)
        let version = version ?? model.persistedVersion
        let wasRead = node.restore(bytes, of: version, timeouts: timeouts, in: &nodes, clocks: &clocks, into: &events)
        budgets.restore(slot, in: nodes)
        if !isExpected, nodes[slot].flags.contains(.kept) { expectNoLonger(key, at: now, into: &events) }
        return wasRead
    }

    /// New nodes begin above the lives of nodes that an earlier run forgot. Call this before nodes are restored.
    package mutating func restoreFormerLife(_ life: UInt32) { nodes.noteFormerLife(life) }

    /// Restores a node's pause from an earlier run. A pause that is over ends with the next step. Only its end is reported.
    package mutating func restore(_ pause: Pause, of key: NodeKey) {
        guard let slot = nodes.slot(of: key) else { return }
        nodes.restorePause(pause, slot)
        clocks.paused(slot, wasPaused: true, in: nodes, at: nodes[slot].arrivedAt)
    }
}
