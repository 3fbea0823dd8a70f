import PhiBinaryCoding

/// A `NodeColdState` in the layouts before `StateLayout.silences`, which have a part of the node's silence among its fields.
struct FormerColdState {
    private(set) var state = NodeColdState()
    private(set) var silence = FormerSilence()
    /// Only `StateLayout.jobs` has it. In later layouts, `state` has the job.
    private(set) var job: FormerJob?

    /// The codes in the order of `StateLayout.codesByPosition`: one flag for each. Nil for one that no longer exists.
    private static let codesByPosition: [Notice.Code?] = [
        .unnamed, nil, .duplicateNode, .nameCollision, .budgetInfeasible, .budgetFeasible, .flapping, .paused,
        .resumed,
    ]

    /// Each of these layouts added fields at the end.
    init(from reader: inout BinaryReader) throws(CorruptData) {
        state.identity = try reader.optional { reader throws(CorruptData) in try reader.state() }
        state.senders.others = try reader.state()
        state.senders.discarded = try reader.integer(in: 0...(.max / 2))
        state.emitted = try Self.emittedCodes(from: &reader)
        state.pause = try reader.optional { reader throws(CorruptData) in try reader.state() }
        silence.silentSince = try reader.optionalInstant()
        state.disconnectedAt = try reader.optional { reader throws(CorruptData) in try reader.integer() }
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) {
            state.suspicions.recoveries.append(try reader.state())
        }
        guard reader.layout >= StateLayout.initialBudgets else { return }
        state.announcesInterval = try reader.bool()
        state.senders.former = try reader.optional { reader throws(CorruptData) in try reader.state() }
        guard reader.layout >= StateLayout.lives else { return }
        state.restoreLife(try reader.integer(), restarts: try reader.integer())
        try silence.readDelays(from: &reader)
        guard reader.layout >= StateLayout.countdowns else { return }
        state.disprovedHold = try reader.optional { reader throws(CorruptData) in try reader.state() }
        state.closingKind = try reader.closingKind()
        state.wasAwayInPause = try reader.bool()
        guard reader.layout >= StateLayout.jobs else { return }
        guard reader.layout >= StateLayout.outages else {
            if try reader.bool() { job = try FormerJob(from: &reader) }
            return
        }
        if try reader.bool() { state.job = try reader.state() as Job }
        state.suspicions.hasKnownCause = try reader.bool()
        state.suspicions.delayed = try reader.optional { reader throws(CorruptData) in try reader.state() }
    }

    private static func emittedCodes(from reader: inout BinaryReader) throws(CorruptData) -> Set<Notice.Code> {
        guard reader.layout == StateLayout.codesByPosition else { return try reader.emittedCodes() }
        var codes: Set<Notice.Code> = []
        for code in codesByPosition where try reader.bool() { if let code { codes.insert(code) } }
        return codes
    }
}
