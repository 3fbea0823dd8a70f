import PhiAccrual
import PhiDetectorService
import PhiEvents

/// Passes what operators have said between a detector and etcd. Pure.
///
/// etcd has the last word: the detector gets each change in etcd's order, also its own. A change of the detector is proposed until
/// etcd has confirmed it, or the watch has brought it back. So a transaction may fail or lose its answer.
struct RecordExchange: Sendable {
    /// How far the detector has followed. Its state folder keeps this.
    struct Progress: Codable, Hashable, Sendable {
        /// The epoch of the cluster that has got the detector's own records.
        var epoch: UInt64
        /// The detector has forgotten all nodes that were forgotten up to this revision.
        var revision: Int64
    }
    private enum Phase { case behind, asked, uploading, current }

    /// A detector that was away for longer may bring a forgotten node back.
    private static let memoryOfForgetting: Int64 = 30 * 86_400_000_000_000  // ns

    private(set) var progress: Progress?
    /// At any time in this run.
    private(set) var hasCaughtUp = false
    private var phase = Phase.behind
    private var pending: [SharedRecord.Name: SharedChange] = [:]
    /// The pending changes in the last transaction, and those that etcd has. To write one again could undo a later change.
    private var proposed: Set<SharedRecord.Name> = []
    private var written: Set<SharedRecord.Name> = []
    private var nextSweep = Instant(nanoseconds: .min)

    init(_ progress: Progress?) { self.progress = progress }

    var isCaughtUp: Bool { phase == .uploading || phase == .current }
    var isCatchingUp: Bool { phase == .asked }
    var needsCatchUp: Bool { phase == .behind }
    /// Whether etcd has all changes of operators.
    var isSettled: Bool { pending.count == written.count }

    private var pendingByKey: [(key: SharedRecord.Name, value: SharedChange)] {
        pending.sorted { $0.key.key < $1.key.key }
    }

    // MARK: To the detector

    mutating func noteNewCopy(isRestored: Bool) {
        for name in exchange(&written, with: []) where !isRestored { pending[name] = nil }
        noteGap()
    }

    /// The detector needs all records again, for example because it has got further shards.
    mutating func noteGap() { phase = .behind }
    mutating func noteCaughtUp() {
        if phase == .asked { phase = .uploading }
        hasCaughtUp = true
    }

    mutating func catchUp(with view: ClusterView, as detector: String, listeningSince: Int64) -> SharedState {
        phase = .asked
        let isKnown = progress?.epoch == view.definition.value?.epoch
        let keepsOwn = !isKnown && mayContribute(to: view, as: detector)
        let wasRestored = !isKnown && hasCaughtUp && progress != nil
        var outdated: Set<SharedRecord.Name> = []
        var forgotten: [SharedRecord] = []
        var others: [SharedRecord] = []
        for (name, version) in view.records.sorted(by: { $0.value.key < $1.value.key }) where pending[name] == nil {
            if case .job = name { continue }
            guard let record = view.record(name) else { continue }
            guard case .forgotten(let node) = name else {
                if wasRestored, name.isOfOperator, version.revision < view.definition.revision {
                    outdated.insert(name)
                } else {
                    others.append(record)
                }
                continue
            }
            let verdicts = view.nodes[node]?.record
            let hasLaterVerdict = verdicts?.revision ?? 0 > version.revision && verdicts?.value?.isForgotten != true
            let isBack = view.records[.job(node)]?.revision ?? 0 > version.revision || hasLaterVerdict
            // A job that is back gets its new life from its checkpoint, and must not keep the verdicts of the old one.
            let isReplayed = view.hasCompleteCheckpoint(of: node)
            if !isKnown || version.revision > progress?.revision ?? 0, !isBack || isReplayed, !wasRestored {
                forgotten.append(record)
            }
        }
        for case (_, .put(let record)) in pendingByKey { others.append(record) }
        if isKnown, !forgotten.isEmpty { progress?.revision = view.revision }
        var state = SharedState(forgotten + others, keepsOwn: keepsOwn, listeningSince: listeningSince)
        state.outdated = outdated
        return state
    }

    /// Whether the detector's pauses and tunings count for an epoch that has not got them.
    private func mayContribute(to view: ClusterView, as detector: String) -> Bool {
        // It has kept running while etcd lost its data.
        if hasCaughtUp { return true }
        // A member that was stopped, or is restored from a backup, may have missed changes.
        if view.members[detector] != nil { return false }
        // It is new to the cluster.
        if progress == nil { return true }
        // No other detector is there to fill an empty etcd.
        return !view.detectors.contains { $0 != detector && $1.value?.since != nil }
    }

    /// Nil if the detector need not know.
    mutating func receive(_ version: KeyVersion, named name: SharedRecord.Name, in view: ClusterView) -> SharedChange? {
        if case .job = name { return nil }
        let isOwn = pending[name].map { $0.json == version.value } ?? false
        if isOwn { setPending(name, to: nil) }
        guard phase != .behind, pending[name] == nil else { return nil }
        guard let json = version.value else { return .remove(name) }
        if case .forgotten(let node) = name {
            progress?.revision = version.revision
            // A ping that comes before it in etcd's order may have brought the job back.
            if isOwn, !view.hasJob(node) { return nil }
        }
        return SharedRecord(name, json: json).map(SharedChange.put)
    }

    // MARK: To etcd

    mutating func note(_ changes: [SharedChange], in view: ClusterView) {
        for change in changes {
            switch change {
            case .put(let record):
                setPending(record.name, to: change)
            case .remove(let name):
                if view.records[name] != nil || pending[name] != nil { setPending(name, to: change) }
            }
        }
    }

    /// - Parameter maxBytes: Of all values together.
    mutating func writes(limit: Int, maxBytes: Int, in view: ClusterView, at now: Instant, time: Timestamp)
        -> [Transaction]
    {
        proposed = []
        sweep(view, at: now, time: time)
        var parts: [Transaction] = []
        var bytes = 0
        let changes = pendingByKey
        // A pause that replaces another must be there before that one goes.
        for isPut in [true, false] {
            for (name, change) in changes where parts.count < limit && bytes < maxBytes && change.isPut == isPut {
                let json = change.json
                guard json != view.records[name]?.value else {
                    setPending(name, to: nil)
                    continue
                }
                if written.contains(name) { continue }
                proposed.insert(name)
                bytes += json?.count ?? 0
                parts.append(
                    Transaction(operations: [
                        json.map { .put(view.keys.record(name), $0) } ?? .delete(view.keys.record(name))
                    ]))
            }
        }
        if phase == .uploading, pending.isEmpty, let epoch = view.definition.value?.epoch {
            phase = .current
            if progress?.epoch != epoch { progress = Progress(epoch: epoch, revision: view.revision) }
        }
        return parts
    }

    /// etcd has applied the last of its writes.
    mutating func noteCommit() { written.formUnion(exchange(&proposed, with: [])) }

    private mutating func setPending(_ name: SharedRecord.Name, to change: SharedChange?) {
        pending[name] = change
        proposed.remove(name)
        written.remove(name)
    }

    private mutating func sweep(_ view: ClusterView, at now: Instant, time: Timestamp) {
        guard now >= nextSweep else { return }
        nextSweep = now + .seconds(3600)
        for name in view.records.keys where pending[name] == nil {
            guard case .forgotten = name, case .forgotten(_, let at)? = view.record(name) else { continue }
            if at < time.unixNanoseconds - Self.memoryOfForgetting { pending[name] = .remove(name) }
        }
    }
}

extension SharedRecord.Name {
    fileprivate var isOfOperator: Bool {
        switch self {
        case .pause, .tuning: true
        case .job, .forgotten, .invitation, .secret: false
        }
    }
}

extension SharedChange {
    fileprivate var isPut: Bool { if case .put = self { true } else { false } }
    fileprivate var json: [UInt8]? { if case .put(let record) = self { record.json } else { nil } }
}
