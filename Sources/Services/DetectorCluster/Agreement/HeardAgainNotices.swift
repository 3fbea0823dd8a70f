import PhiAccrual
import PhiEvents

/// Decides which of this detector's notices `heard-again` and `silent-again` the cluster's feed needs. Pure.
///
/// For a subscriber, the last of these notices says whether a suspected node is down. So a `heard-again` that is written late could
/// hide a death, and a `silent-again` from a detector with a bad link could page for a node that the others hear.
///
/// Each detector therefore writes only its latest notice about a node, and only if the feed does not say the same. If the feed
/// contradicts a `heard-again` of this detector, the detector writes it only after it has received a further heartbeat.
struct HeardAgainNotices: Sendable {
    private enum Unwritten: Equatable {
        case heard
        case silent(silenceSeconds: Double)
    }

    /// Without etcd, further notices are not passed on.
    private static let maxCount = 10_000
    /// A `heard-again` in the feed stands for that of this detector, unless it expires sooner by more than this.
    private static let tolerance = Duration.seconds(10)

    /// When the last `heard-again` of this detector expires.
    private var own: [NodeIdentity: Instant] = [:]
    /// When the last `heard-again` of the feed expires.
    private var common: [NodeIdentity: Instant] = [:]
    /// When the feed said that a node is silent which this detector counts as heard.
    private var contradicted: [NodeIdentity: Instant] = [:]
    /// A notice stays here until the feed has it.
    private var unwritten: [NodeIdentity: Unwritten] = [:]

    var hasUnwritten: Bool { !unwritten.isEmpty }
    /// The nodes of which `noteHeartbeat` must learn.
    var contradictedNodes: [NodeIdentity] { contradicted.keys.sortedByName() }

    // MARK: This detector

    mutating func noteHeard(_ node: NodeIdentity, seconds: Double, at now: Instant) {
        own[node] = now + Duration(secondsFromEtcd: seconds)
        assertHeard(node)
    }

    mutating func noteSilent(_ node: NodeIdentity, silenceSeconds: Double) {
        // A `heard-again` that is not in the feed yet may be on its way there.
        let needsCorrection = common[node] != nil || unwritten[node] == .heard
        withdraw(node)
        if needsCorrection { enqueue(.silent(silenceSeconds: silenceSeconds), about: node) }
    }

    /// A transition of the first level. If the cluster suspects the node already, a suspicion by this detector gives no event there.
    mutating func note(own transition: TransitionMessage, of node: NodeIdentity) {
        guard transition.to == .suspected else { return withdraw(node) }
        noteSilent(node, silenceSeconds: transition.silenceSeconds)
    }

    mutating func noteHeartbeat(of node: NodeIdentity, at arrival: Instant) {
        if let since = contradicted[node], arrival > since { assertHeard(node) }
    }

    private mutating func assertHeard(_ node: NodeIdentity) {
        contradicted[node] = nil
        unwritten[node] = nil
        if !isInFeed(node) { enqueue(.heard, about: node) }
    }

    private func isInFeed(_ node: NodeIdentity) -> Bool {
        guard let ownEnd = own[node], let commonEnd = common[node] else { return false }
        return commonEnd + Self.tolerance >= ownEnd
    }

    private mutating func withdraw(_ node: NodeIdentity) {
        own[node] = nil
        contradicted[node] = nil
        if unwritten[node] == .heard { unwritten[node] = nil }
    }

    private mutating func enqueue(_ notice: Unwritten, about node: NodeIdentity) {
        if unwritten.count < Self.maxCount || unwritten[node] != nil { unwritten[node] = notice }
    }

    // MARK: The feed

    /// - Parameter age: How long ago the event was written.
    mutating func note(common event: EventMessage, firstLevel: String, age: Duration = .zero, at now: Instant) {
        switch event {
        case .transition(let transition):
            guard !own.isEmpty || !common.isEmpty, transition.level == firstLevel, let node = event.node else { return }
            common[node] = nil
            if transition.to == .suspected { contradict(node, at: now) }
        case .notice(let notice):
            guard let node = event.node else { return }
            if case .heardAgain(let seconds) = notice.meaning {
                common[node] = now + Duration(secondsFromEtcd: seconds) - age
                if isInFeed(node) { assertHeard(node) }
            } else if case .silentAgain = notice.meaning {
                common[node] = nil
                unwritten[node] = nil
                contradict(node, at: now)
            }
        }
    }

    private mutating func contradict(_ node: NodeIdentity, at now: Instant) {
        guard own[node] != nil else { return }
        contradicted[node] = now
        unwritten[node] = nil
    }

    /// The notices to write. A `heard-again` has only the time that is left of it.
    mutating func notices(at now: Instant) -> [NodeNotice] {
        for node in unwritten.keys where own[node].map({ $0 <= now }) == true { withdraw(node) }
        return unwritten.sortedByName().map { node, notice in
            switch notice {
            case .heard: NodeNotice(.heardAgain(seconds: (own[node, default: now] - now).nanoseconds.seconds), node)
            case .silent(let silence): NodeNotice(.silentAgain(silenceSeconds: silence), node)
            }
        }
    }

    mutating func advance(to now: Instant) {
        for (node, end) in own where end <= now { withdraw(node) }
        common = common.filter { $0.value > now }
    }

}
