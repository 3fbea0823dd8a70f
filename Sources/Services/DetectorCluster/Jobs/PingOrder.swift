import PhiAccrual
import PhiDetectorService
import PhiEvents

/// Gives all detectors the pings of a job once, and in the same order. Pure.
///
/// A ping gets an identity where it arrives, and is written to etcd. Every detector, also that one, applies the ping when its watch
/// brings it. Only then does the sender get its answer, so its next ping has a later revision wherever it arrives.
///
/// If etcd does not bring a ping back in time, the detector *keeps* it: it stores the ping, applies it, and sends it to the other
/// detectors directly. It writes the ping later. All detectors then replay the job's history with that ping in its place.
///
/// A ping may also have waited while the detector was stalled. Its sender has then probably given up, and has sent it to another
/// detector. So it is dropped if the cluster has got the same ping since. Otherwise it takes its place at the time when it was sent.
struct PingOrder: Sendable {
    /// A ping that has arrived here, and that the watch has not brought yet.
    private struct Own {
        var entry: OrderedPing
        /// Nil if it has arrived in an earlier run.
        let arrival: Instant?
        var ticket: Ticket?
        /// The earliest instant at which it may have been sent, if it has waited through a stall.
        var waitedSince: Instant?
        var isKept = false
        /// Whether etcd has confirmed a transaction with it.
        var isWritten = false

        /// For the detector, which learns the ping's age only if it is known and has been long.
        var pending: PendingPing {
            PendingPing(entry.ping, ticket: ticket, sentAt: entry.waited == nil ? nil : waitedSince)
        }

        /// Whether this ping has waited through a stall, and its sender has repeated it at another detector meanwhile.
        /// - Parameters:
        ///   - known: The job's pings in etcd.
        ///   - checkpointAt: The time of the job's checkpoint, in Unix nanoseconds.
        func isRepeated(in known: [OrderedPing], checkpointAt: Int64?) -> Bool {
            guard let waitedSince, let arrival else { return false }
            let readAt = entry.at + (entry.waited ?? 0)
            let sentAfter = readAt - (arrival - waitedSince).nanoseconds
            let later = known.filter { $0.at >= sentAfter }
            if later.contains(where: { $0.waited == nil && $0.saysSame(as: entry) }) { return true }
            // A checkpoint may have replaced the repeated ping. The job has then run several times since, so this ping is out of date.
            guard let checkpointAt, checkpointAt > sentAfter else { return false }
            return later.count == known.count && later.count > 1
        }
    }

    private static let timeToOrder = Duration.seconds(2)
    /// A shorter wait is usual on a busy machine. Clocks also differ by so much, so the revision is the better order then.
    private static let minStall = Duration.seconds(1)
    private static let maxCount = 10_000
    /// Of a job that keeps running while etcd is away, the last runs are enough.
    private static let maxKeptOfJob = 200
    private static let maxPingsInKey = 50

    private var own: [NodeIdentity: [Own]] = [:]
    private var count = 0
    /// The jobs that have a ping that is not kept.
    private var fresh: Set<NodeIdentity> = []
    /// The ids of each job's pings in the last transaction.
    private var proposed: [NodeIdentity: [String]] = [:]
    /// For each job, the revision that may have its pings.
    private var written: [NodeIdentity: Int64] = [:]
    /// The recent pings of other detectors of which a copy may still arrive here.
    private var foreign: [NodeIdentity: [OrderedPing]] = [:]
    private var nextID: UInt64
    /// The last time in which the detector has read no pings.
    private var stall: ClosedRange<Instant>?
    private var answers: [PingAnswer] = []
    /// The kept pings of each job, for the state folder.
    private(set) var kept: [NodeIdentity: [OrderedPing]] = [:]

    /// - Parameters:
    ///   - kept: Those of an earlier run.
    ///   - firstID: A random number.
    init(kept: some Sequence<OrderedPing>, firstID: UInt64) {
        nextID = firstID
        for entry in kept {
            change(entry.ping.node.identity) { $0.append(Own(entry: entry, arrival: nil, isKept: true)) }
        }
    }

    var jobs: some Sequence<NodeIdentity> { own.keys }
    func kept(of node: NodeIdentity) -> [OrderedPing] { kept[node] ?? [] }

    private mutating func change(_ node: NodeIdentity, _ body: (inout [Own]) -> Void) {
        var pings = own.removeValue(forKey: node) ?? []
        count -= pings.count
        body(&pings)
        count += pings.count
        let entries = pings.prefix(while: \.isKept).map(\.entry)
        if entries != kept(of: node) { kept[node] = entries.isEmpty ? nil : entries }
        if pings.last?.isKept == false { fresh.insert(node) } else { fresh.remove(node) }
        if !pings.isEmpty { own[node] = pings }
        assert(!pings.drop(while: \.isKept).contains(where: \.isKept), "a job's pings are kept in their order")
    }

    // MARK: From senders

    /// The detector has read no pings in this time. ZeroMQ does not say when a ping has arrived, so the next ones may be that old.
    mutating func noteGap(from start: Instant, to end: Instant) {
        guard end - start > Self.minStall else { return }
        let earlier = stall.flatMap { $0.upperBound >= start ? $0.lowerBound : nil }
        stall = min(earlier ?? start, start)...end
    }

    mutating func receive(_ pending: PendingPing, at now: Instant, time: Timestamp) {
        let node = pending.ping.node.identity
        nextID &+= 1
        var entry = OrderedPing(
            id: String(nextID, radix: 36), ping: pending.ping, at: time.unixNanoseconds,
            isBroadcast: pending.isBroadcast)
        var waitedSince: Instant?
        if let sentAt = pending.sentAt, now - sentAt >= Self.minStall {
            waitedSince = sentAt
            entry.waited = (now - sentAt).nanoseconds
            entry.at -= (now - sentAt).nanoseconds
            entry.isLate = true
        } else if pending.sentAt == nil, let stall, now - stall.upperBound < Self.minStall {
            waitedSince = stall.lowerBound
        }
        // Without an identifier, a job may say the same again. To apply a slow copy twice does less harm than to lose that.
        let spread = entry.ping.options.runID == nil ? OrderedPing.usualSpread : OrderedPing.maxSpread
        if let index = foreign[node]?.firstIndex(where: { entry.isCopy(of: $0, within: spread) }) {
            foreign[node]?.removeFirst(index + 1)
            return change(node) { for index in $0.indices { $0[index].entry.isLate = true } }
        }
        // The newest ping of a job matters most.
        if count >= Self.maxCount || kept(of: node).count >= Self.maxKeptOfJob { change(node, Self.dropOldRun) }
        guard count < Self.maxCount else { return note(pending.answer(.notShared)) }
        change(node) { $0.append(Own(entry: entry, arrival: now, ticket: pending.ticket, waitedSince: waitedSince)) }
    }

    mutating func note(_ answer: PingAnswer?) { if let answer { answers.append(answer) } }

    /// Makes room among the kept pings of a job.
    ///
    /// If the end of a run were dropped and its start stayed, the run would seem to hang. So a start is dropped together with its
    /// end. The first few other pings stay, because they may end runs that began before etcd was lost.
    private static func dropOldRun(from pings: inout [Own]) {
        let protectedPings = 4
        let kept = pings.prefix(while: \.isKept).map(\.entry.ping)
        for (index, ping) in kept.enumerated() {
            let endsThisRun = { (other: Ping) in other.report != .started && other.options.runID == ping.options.runID }
            if ping.report == .started, let end = kept[index...].firstIndex(where: endsThisRun) {
                pings.remove(at: end)
                pings.remove(at: index)
                return
            }
            if index >= protectedPings {
                pings.remove(at: index)
                return
            }
        }
    }

    /// Keeps the pings that cannot wait for etcd, and answers the senders of those that are applied.
    mutating func advance(takesPart: Bool, to now: Instant, into effects: inout ClusterEffects) {
        effects.pingAnswers += exchange(&answers, with: [])
        for node in fresh.sortedByName() {
            change(node) { pings in
                for (index, ping) in pings.enumerated() where !ping.isKept {
                    guard !takesPart || now - (ping.arrival ?? now) >= Self.timeToOrder else { break }
                    pings[index].ticket = nil
                    pings[index].isKept = true
                    pings[index].entry.isLate = true
                    effects.requests.append(.ping(ping.pending))
                    // The other detectors would take an old ping for a new one.
                    let isOld = now - (ping.waitedSince ?? ping.arrival ?? now) >= Self.timeToOrder + Self.minStall
                    guard !ping.entry.isBroadcast, !ping.isWritten, !isOld else { continue }
                    pings[index].entry.isBroadcast = true
                    effects.forwardedPings.append(ping.pending)
                }
            }
        }
    }

    mutating func forgetForeignPings(at time: Timestamp) {
        let oldest = time.unixNanoseconds - OrderedPing.maxSpread
        foreign = foreign.mapValues { $0.filter { $0.at > oldest } }.filter { !$0.value.isEmpty }
    }

    /// The cluster's clock has jumped, and now has this offset from the monotonic clock.
    mutating func correctTimes(offset: Int64) {
        foreign = [:]
        for node in Array(own.keys) {
            change(node) { pings in
                for (index, ping) in pings.enumerated() {
                    guard let arrival = ping.arrival else { continue }
                    pings[index].entry.at = arrival.nanoseconds.addingSaturated(offset - (ping.entry.waited ?? 0))
                }
            }
        }
    }

    // MARK: From etcd

    /// - Parameter mayApply: False if the job is going to be replayed in any case.
    /// - Returns: The pings of a key, to be applied now; nil if the job must be replayed instead.
    mutating func receive(_ version: KeyVersion, of node: NodeIdentity, mayApply: Bool = true, time: Timestamp)
        -> [PendingPing]?
    {
        let entries = OrderedPing.all(in: version.value).filter { $0.ping.node.identity == node }
        let isInOrder =
            mayApply && own[node]?.first?.isKept != true
            && entries.allSatisfy {
                !$0.isLate && time.unixNanoseconds.subtractingSaturated($0.at) < SharedJob.maxDelay
            }
        let pings = entries.map { PendingPing($0.ping, ticket: removeOwnCopy(of: $0, node)) }
        if isInOrder { return pings }
        answers += pings.compactMap { $0.answer(.accepted) }
        return nil
    }

    /// Drops the pings that etcd has, although no watch has brought them.
    mutating func removeWritten(in view: ClusterView, after revision: Int64) {
        for node in Array(own.keys) {
            for entry in view.pings(of: node, after: revision) {
                let ticket = removeOwnCopy(of: entry, node)
                note(PendingPing(entry.ping, ticket: ticket).answer(.accepted))
            }
        }
    }

    /// Drops the pings that have waited through a stall, and that the cluster has got through another detector meanwhile.
    /// - Returns: Their jobs, to which the detector may have applied them.
    mutating func removeRepeated(in view: ClusterView) -> [NodeIdentity] {
        let waiting = own.filter { $0.value.contains { $0.waitedSince != nil } }
        return waiting.sortedByName().compactMap { node, pings in
            let known = view.pings(of: node, after: 0)
            let repeated = pings.filter { $0.isRepeated(in: known, checkpointAt: view.mark(of: node)?.at) }
            guard !repeated.isEmpty else { return nil }
            answers += repeated.compactMap { $0.pending.answer(.accepted) }
            change(node) { $0.removeAll { ping in repeated.contains { $0.entry.id == ping.entry.id } } }
            return node
        }
    }

    private mutating func removeOwnCopy(of entry: OrderedPing, _ node: NodeIdentity) -> Ticket? {
        if !entry.isBroadcast { foreign[node] = nil }
        let pings = own[node] ?? []
        guard
            let index = pings.firstIndex(where: { $0.entry.id == entry.id })
                ?? pings.firstIndex(where: { $0.entry.isCopy(of: entry) })
        else {
            if entry.isBroadcast { foreign[node, default: []].append(entry) }
            return nil
        }
        change(node) { pings in
            pings.remove(at: index)
            for overtaken in 0..<index { pings[overtaken].entry.isLate = true }
        }
        return pings[index].ticket
    }

    // MARK: To etcd

    /// The jobs that have pings to write. The job whose ping has waited longest comes first.
    private var unwritten: [(key: NodeIdentity, value: [Own])] {
        own.filter { written[$0.key] == nil }.sorted { one, other in
            let first = one.value[0].entry
            let second = other.value[0].entry
            return (first.at, first.id) < (second.at, second.id)
        }
    }

    mutating func writes(for member: ClusterMember, within limits: WriteLimits) -> [Transaction] {
        let view = member.view
        written = written.filter { $0.value > view.revision }
        proposed = [:]
        var parts: [Transaction] = []
        var bytes = 0
        for (node, pings) in unwritten {
            guard parts.count < limits.count, bytes < limits.bytes else { break }
            let entries = pings.prefix(min(Self.maxPingsInKey, limits.count)).map(\.entry)
            let range = view.keys.runs(of: node)
            let key = range.start + entries[0].id
            // An earlier attempt may have arrived, or another detector may have written its copy.
            var conditions: [Transaction.Condition] = [.revision(of: key, is: 0)]
            if entries.contains(where: \.isBroadcast) || pings.contains(where: { $0.waitedSince != nil }) {
                conditions += [.unchanged(range, since: view.revision), view.isUnchanged(.job(node))]
            }
            let json = OrderedPing.json(of: entries)
            bytes += json.count
            parts.append(Transaction(conditions: conditions, operations: [.put(key, json)]))
            proposed[node] = entries.map(\.id)
        }
        return parts
    }

    mutating func noteCommit(in revision: Int64) {
        for (node, ids) in proposed {
            written[node] = revision
            change(node) { pings in
                for index in pings.indices where ids.contains(pings[index].entry.id) { pings[index].isWritten = true }
            }
        }
    }

    /// The keys were read anew, perhaps from an etcd that has lost revisions.
    mutating func noteNewCopy() {
        written = [:]
        for node in fresh {
            change(node) { for index in $0.indices { $0[index].isWritten = false } }
        }
    }
}
