import DetectorService
import HeartbeatProtocol
import PhiAccrual

/// Passes shared records between a detector and etcd. Pure.
///
/// etcd has the last word: the detector gets each change in etcd's order, also its own. A change of the detector is proposed until
/// the watch has brought it back, so a transaction may fail or lose its answer.
struct RecordExchange: Sendable {
    /// How far the detector has followed. Its state folder keeps this.
    struct Progress: Codable, Hashable, Sendable {
        /// The epoch of the cluster that has got the detector's own records.
        var epoch: UInt64
        /// The detector has forgotten all nodes that were forgotten up to this revision.
        var revision: Int64
    }
    private enum Phase { case behind, asked, uploading, current }

    /// A job that sends a ping each second must not fill etcd. The other detectors get the pings themselves at once.
    private static let jobInterval = Duration.seconds(5)
    /// A detector that was away for longer may bring a forgotten node back.
    private static let memoryOfForgetting: Int64 = 30 * 86_400_000_000_000  // ns

    private(set) var progress: Progress?
    /// At any time in this run.
    private(set) var hasCaughtUp = false
    private var phase = Phase.behind
    private var pending: [SharedRecord.Name: SharedChange] = [:]
    private var jobs: [NodeIdentity: (record: SharedRecord, due: Instant)] = [:]
    private var jobWrites: [NodeIdentity: Instant] = [:]
    private var nextSweep = Instant(nanoseconds: .min)

    init(_ progress: Progress?) { self.progress = progress }

    var isCaughtUp: Bool { phase == .uploading || phase == .current }
    var isCatchingUp: Bool { phase == .asked }
    var needsCatchUp: Bool { phase == .behind }
    /// Whether etcd has all changes of operators.
    var isSettled: Bool { pending.isEmpty }

    // MARK: To the detector

    /// The copy of the keys was read anew, or the detector has got further shards.
    mutating func noteGap() { phase = .behind }
    mutating func noteCaughtUp() {
        if phase == .asked { phase = .uploading }
        hasCaughtUp = true
    }

    mutating func catchUp(with view: ClusterView, as detector: String, listeningSince: Int64) -> SharedState {
        phase = .asked
        let isKnown = progress?.epoch == view.definition.value?.epoch
        // A detector that was stopped, or is restored from a backup, may have missed changes. It contributes only if it is new to
        // the cluster, or if no other one is there to fill an empty etcd.
        let isFirst = !view.detectors.contains { $0 != detector && $1.value?.since != nil }
        let keepsOwn = !isKnown && (hasCaughtUp || view.members[detector] == nil && (progress == nil || isFirst))
        let wasRestored = !isKnown && hasCaughtUp && progress != nil
        var outdated: Set<SharedRecord.Name> = []
        var forgotten: [SharedRecord] = []
        var others: [SharedRecord] = []
        for (name, version) in view.records.sorted(by: { $0.value.key < $1.value.key }) where pending[name] == nil {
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
            let isBack = view.records[.job(node)] != nil || hasLaterVerdict
            if !isKnown || version.revision > progress?.revision ?? 0, !isBack, !wasRestored {
                forgotten.append(record)
            }
        }
        for case .put(let record) in pending.values { others.append(record) }
        if isKnown, !forgotten.isEmpty { progress?.revision = view.revision }
        var state = SharedState(forgotten + others, keepsOwn: keepsOwn, listeningSince: listeningSince)
        state.outdated = outdated
        return state
    }

    /// Nil if the detector need not know.
    mutating func receive(_ version: KeyVersion, named name: SharedRecord.Name, at now: Instant) -> SharedChange? {
        let isOwn = pending[name].map { $0.json == version.value } ?? false
        if isOwn { pending[name] = nil }
        if case .job(let node) = name {
            jobWrites[node] = version.value == nil ? nil : now
            if version.value == nil, !isOwn { jobs[node] = nil }
        }
        guard phase != .behind, pending[name] == nil else { return nil }
        guard let json = version.value else { return .remove(name) }
        if case .forgotten = name {
            progress?.revision = version.revision
            if isOwn { return nil }
        }
        return SharedRecord(name, json: json).map(SharedChange.put)
    }

    // MARK: To etcd

    mutating func note(_ changes: [SharedChange], in view: ClusterView, at now: Instant) {
        for change in changes {
            switch change {
            case .put(let record):
                guard case .job(let node) = record.name else {
                    pending[record.name] = change
                    continue
                }
                pending[record.name] = nil
                jobs[node] = (record, jobWrites[node].map { $0 + Self.jobInterval } ?? now)
            case .remove(let name):
                if case .job(let node) = name { jobs[node] = nil }
                if view.records[name] != nil || pending[name] != nil { pending[name] = change }
            }
        }
    }

    /// - Parameter maxBytes: Of all values together. A larger job stays with the detectors that know it.
    mutating func writes(limit: Int, maxBytes: Int, in view: ClusterView, at now: Instant, time: Timestamp)
        -> [Transaction]
    {
        sweep(view, at: now, time: time)
        var parts: [Transaction] = []
        var bytes = 0
        // A pause that replaces another must be there before that one goes.
        for isPut in [true, false] {
            for (name, change) in pending where parts.count < limit && bytes < maxBytes && change.isPut == isPut {
                let json = change.json
                guard json != view.records[name]?.value else {
                    pending[name] = nil
                    continue
                }
                bytes += json?.count ?? 0
                parts.append(
                    Transaction(operations: [
                        json.map { .put(view.keys.record(name), $0) } ?? .delete(view.keys.record(name))
                    ]))
            }
        }
        for (node, (record, due)) in jobs where parts.count < limit && bytes < maxBytes && due <= now && isCaughtUp {
            let json = record.json
            guard json.count <= maxBytes, Self.isNews(record, in: view) else {
                jobs[node] = nil
                continue
            }
            bytes += json.count
            let key = view.keys.record(record.name)
            parts.append(
                Transaction(
                    conditions: [.revision(of: key, is: view.records[record.name]?.revision ?? 0)],
                    operations: [.put(key, json)]))
        }
        if phase == .uploading, pending.isEmpty, let epoch = view.definition.value?.epoch {
            phase = .current
            if progress?.epoch != epoch { progress = Progress(epoch: epoch, revision: view.revision) }
        }
        return parts
    }

    private static func isNews(_ record: SharedRecord, in view: ClusterView) -> Bool {
        guard case .job(_, let job) = record, case .job(_, let stored)? = view.record(record.name) else { return true }
        return job.isNewer(than: stored)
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
        case .job, .forgotten, .invitation: false
        }
    }
}

extension SharedChange {
    fileprivate var isPut: Bool { if case .put = self { true } else { false } }
    fileprivate var json: [UInt8]? { if case .put(let record) = self { record.json } else { nil } }
}
