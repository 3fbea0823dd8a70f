import PhiBinaryCoding

/// The stored form of a whole detector. A detector that is read from it gives the same events for the same inputs.
///
/// It has everything but the model's parameters. Nodes that a gradual change of policies had not reached get theirs when it is read.
struct Checkpoint {
    var clocks: SilenceClocks
    var learner = Learner()
    var holds: HoldCoordinator
    var closings = ClosingEvidence()
    var displacement = Displacement()
    var nodes: NodeTable

    /// - Complexity: Linear in the number of nodes, with some hundred bytes each.
    func write(to writer: inout BinaryWriter) {
        let configuration = nodes.settings.configuration
        writer.write(configuration.model.persistedVersion)
        writer.write(nodes.settings.plans.policies)
        writer.write(configuration.rules)
        writer.write(Int64(configuration.capacity))
        writer.write(configuration.seed)
        writer.write(configuration.wallOffset)
        writer.write(learner.timestampUncertainty)
        writer.write(learner.disturbedSince.nanoseconds)
        writer.write(learner.disturbedUntil.nanoseconds)
        writer.write(learner.hasBacklog)
        writer.write(holds.random.state)
        writer.write(holds.holds)
        nodes.groups.write(with: nodes.models, to: &writer)
        writer.write(closings.recent)
        writer.write(nodes.highestFormerLife)
        writer.write(displacement)
        writer.write(clocks.ignored)
        writer.write(UInt32(nodes.slots.count))
        for slot in nodes.slots {
            writer.write(nodes.isInUse(slot))
            if nodes.isInUse(slot) { SavedNode.write(slot, in: nodes, clocks: clocks, to: &writer) }
        }
        nodes.writeOrder(to: &writer)
        nodes.carriers.write(to: &writer)
    }
}

extension Checkpoint {
    init(model: DetectorSpec, from reader: inout BinaryReader) throws(CorruptData) {
        var configuration = try Self.readConfiguration(model: model, from: &reader)
        let layout = reader.layout
        learner.timestampUncertainty = try reader.integer()
        learner.noteDisturbance(from: try reader.instant(), to: try reader.instant())
        learner.hasBacklog = try reader.bool()
        let random = SplitMix64(seed: try reader.integer())
        holds = HoldCoordinator(holds: try reader.state(), random: random)
        var models = configuration.makeModels()
        let groups = try GroupTable(from: &reader, into: &models)
        var former = FormerDelays()
        if layout >= StateLayout.initialBudgets {
            if layout < StateLayout.lives { configuration.rules.all.onClose = try reader.state() }
            closings.recent = try reader.state()
            if layout < StateLayout.silences { try former.readGraces(from: &reader) }
        }
        nodes = NodeTable(configuration, groups: groups, models: models)
        if layout >= StateLayout.lives {
            nodes.noteFormerLife(try reader.integer())
            displacement = try reader.state()
            if layout < StateLayout.silences { try former.readRetentionAndInquiries(from: &reader) }
        }
        let ignored = try layout >= StateLayout.silences ? IgnoredPeriods(from: &reader) : IgnoredPeriods()
        clocks = SilenceClocks(levels: nodes.levelCount, ignoring: ignored)
        // A vacant slot has one byte here and four in the list below; in memory it is as large as another.
        let count = try reader.count(ofBytes: 5)
        guard count <= configuration.capacity else {
            throw CorruptData("it has \(count) nodes, more than its maximum of \(configuration.capacity)")
        }
        for slot in 0..<count {
            if try !reader.bool() {
                nodes.restoreVacantSlot()
                clocks.append(StoredClock())
            } else if layout >= StateLayout.silences {
                try add(try SavedNode(from: &reader), as: slot, from: &reader)
            } else {
                try readFormerNode(slot, with: former, from: &reader)
            }
        }
        try nodes.readOrder(from: &reader)
        if layout >= StateLayout.carriers {
            nodes.carriers = try CarrierTable(from: &reader) { [nodes] in $0 < count && nodes.isInUse($0) }
        }
        guard holds.holds.active.allSatisfy({ $0.hasValidScope(amongGroups: groups.names.count) }) else {
            throw CorruptData("suspicions are held for a group that does not exist")
        }
        guard closings.recent.isValid(slots: count, groups: groups.names.count) else {
            throw CorruptData("a closed connection has an unknown node or group")
        }
    }

    /// Also gives the reader the checkpoint's layout.
    private static func readConfiguration(model: DetectorSpec, from reader: inout BinaryReader) throws(CorruptData)
        -> DetectorConfiguration
    {
        let version = try reader.text()
        // Checkpoints of the first layout name the model only.
        let layout = version == model.stateVersion ? StateLayout.codesByPosition : model.layout(of: version)
        guard let layout else {
            throw CorruptData(
                "it has version \(version.escapingControls), but this program reads \(model.readableVersions)")
        }
        reader.layout = layout
        let policies: PolicyTable = try reader.state()
        for policy in policies.allPolicies {
            if let reason = model.refusal(of: policy) { throw CorruptData(reason) }
        }
        let isRecent = layout >= StateLayout.lives
        var rules = RuleTable()
        if isRecent {
            rules = try reader.state()
        } else {
            rules.all.retention = try reader.optional { reader throws(CorruptData) in
                try reader.integer(in: 1...Int64.max)
            }
        }
        let capacity = Int(try reader.integer(Int64.self, in: 1...Int64(Int32.max)))
        var configuration = DetectorConfiguration(
            levels: policies.levels, model: model, capacity: capacity, seed: try reader.integer())
        configuration.policies = policies
        if layout > StateLayout.jobs { configuration.wallOffset = try reader.integer() }
        if !isRecent {
            rules.all.recovery = try reader.state()
            rules.all.hold = try reader.optional { reader throws(CorruptData) in try reader.state() }
        }
        configuration.rules = rules
        return configuration
    }

    /// Adds the next slot with its node, and reads the node's model.
    mutating func add(_ saved: SavedNode, as slot: Int, from reader: inout BinaryReader) throws(CorruptData) {
        let record = saved.record
        let suspicions = saved.coldState.suspicions
        let counts = [0, nodes.levelCount]
        let contradiction = CorruptData("the data of a node contradict each other, or the node occurs twice")
        guard nodes.canRestore(record), counts.contains(suspicions.recoveries.count),
            counts.contains(suspicions.causes.count), record.isPaused == (saved.coldState.pause != nil)
        else { throw contradiction }
        nodes.restore(record, saved.coldState)
        let levels = try saved.readModel(into: slot, of: &nodes, from: &reader)
        guard levels.count == nodes.levelCount else { throw contradiction }
        if levels.kept.nonzeroBitCount < nodes.levelCount, record.state.phase != .new {
            learner.updateLevels(slot, in: &nodes, after: nil)
        }
        clocks.append(saved.clock)
    }
}
