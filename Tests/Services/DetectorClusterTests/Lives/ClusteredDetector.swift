import DetectorService
import HeartbeatProtocol
import PhiAccrual

@testable import DetectorCluster

/// One run of `phi detect --cluster` without its threads: the real detector, and the real session.
final class ClusteredDetector {
    /// What its state folder has.
    struct State {
        var nodes: [PersistedNode] = []
        var verdicts: [NodeIdentity: [TransitionMessage?]] = [:]
        var pauses: [NodeIdentity: Pause] = [:]
        var tokens = SeenTokens()
        /// As `EtcdConnection.tokens`.
        var passedTokens: [String: Int64] = [:]
    }
    let etcd: EtcdConnection
    private(set) var session: ClusterSession<EtcdConnection>
    private var isJoined = false
    private(set) var refusal: String?
    private(set) var shards: Set<UInt8> = []
    /// Whether no heartbeat reaches it.
    var isCutFromNodes = false
    private var detector: Detector<AdaptiveModel>
    private var events: [Event] = []
    private var published: [NodeIdentity: [TransitionMessage?]]
    private var holds: Set<GroupName> = []
    private var nextAttempt = Instant(nanoseconds: 0)

    static let joinWithin = Duration.seconds(60)

    init(_ name: String, replicas: Int, state: State, server: EtcdServer) throws {
        let levels = try [("suspect", 3), ("evict", 6)].map {
            try Level(name: $0, policy: Policy(parsing: "mistakes=1/1d,after=\($1)s,within=\($1 * 1000 + 500)ms"))
        }
        detector = Detector(.init(levels: levels, model: .init(), seed: 1))
        etcd = EtcdConnection(to: server)
        (etcd.tokens, published) = (state.passedTokens, state.verdicts)
        let member = ClusterMember(
            name: name, cluster: "c", levels: levels.map(\.name), retention: .seconds(3600),
            joinWithin: Self.joinWithin,
            tokens: state.tokens)
        let identity = ClusterIdentity(
            cluster: "c", id: "id", levels: levels.map(\.name), replicas: replicas, presence: "suspect")
        session = ClusterSession(member, identity, etcd: etcd)
        restore(state, at: server.now)
    }

    // MARK: State

    /// - Parameter isLearned: False if it is killed before it has stored what it learned.
    func state(isLearned: Bool, at now: Instant) -> State {
        let pauses = detector.identities.compactMap { key, node in
            detector.status(of: key, at: now)?.pause.map { (node, $0) }
        }
        return State(
            nodes: isLearned ? detector.persistedNodes(from: 0, limit: .max, at: now).page : [], verdicts: published,
            pauses: Dictionary(uniqueKeysWithValues: pauses), tokens: session.member.tokens, passedTokens: etcd.tokens)
    }

    private func restore(_ state: State, at now: Instant) {
        let learned = Dictionary(uniqueKeysWithValues: state.nodes.map { ($0.identity, $0) })
        for (node, transitions) in state.verdicts.sorted(by: { $0.key.description < $1.key.description }) {
            let (key, last) = (NodeKey(of: node), transitions.compactMap(\.self))
            detector.restore(
                node, key: key, bytes: learned[node]?.bytes, verdicts: transitions.map { $0?.to },
                incarnation: last.first?.incarnation ?? 0, persistedArrival: learned[node]?.lastArrival,
                soonest: now + SelfObservation.reconnectionTime, latest: now + Self.joinWithin,
                timeouts: transitions.map { $0?.threshold.seconds.map { Int64($0 * 1e9) } }, at: now, into: &events)
            session.member.receive(.published(last.map(EventMessage.transition)), at: now)
            if let pause = state.pauses[node] { detector.restore(pause, of: key) }
        }
        session.member.receive(.paused(Array(state.pauses.keys)), at: now)
    }

    // MARK: Nodes

    func receive(_ heartbeat: Heartbeat, of node: NodeIdentity, at now: Instant) {
        guard !isCutFromNodes, shards.contains(heartbeat.key.firstByte),
            !heartbeat.isLeaving || detector.knows(heartbeat.key)
        else { return }
        if !detector.knows(heartbeat.key) { detector.announce(node, key: heartbeat.key, at: now, into: &events) }
        detector.receive(heartbeat, at: now, into: &events)
    }

    /// As a maintenance window does, also for nodes that the detector has only just got.
    func pause(_ node: NodeIdentity, until: Instant, at now: Instant) {
        guard let status = detector.status(of: NodeKey(of: node), at: now), status.pause == nil else { return }
        detector.pause(status.key, Pause(until: until, reason: ""), at: now, into: &events)
    }

    func advance(to now: Instant) { detector.advance(to: now, into: &events) }

    // MARK: The cluster

    var takesPart: Bool { isJoined && session.member.isRegistered }

    /// - Returns: Whether it has more to do.
    func turn() -> Bool {
        guard !etcd.isBusy, etcd.now >= nextAttempt else { return etcd.isBusy }
        do {
            if !isJoined { isJoined = try session.join { _ in } }
            if isJoined { isJoined = try session.follow() }
            let hasAsked = passMessages(at: etcd.now)
            return try !isJoined || session.act() != nil || hasAsked
        } catch let error as EtcdError {
            session.note(error)
        } catch {
            refusal = "\(error)"
        }
        (isJoined, nextAttempt) = (false, etcd.now + .milliseconds(300))
        session.member.goOnAlone(at: etcd.now)
        _ = passMessages(at: etcd.now)
        return false
    }

    private func passMessages(at now: Instant) -> Bool {
        let requests = session.member.dequeueRequests()
        for request in requests { apply(request, at: now) }
        for event in exchange(&events, with: []) { publish(event, at: now) }
        session.member.note(isListening: true, holds: Array(holds), at: now)
        return !requests.isEmpty
    }

    private func publish(_ event: Event, at now: Instant) {
        let message = EventMessage(event, levels: detector.levels) { _, _ in
            EventPosition(epoch: 0, sequence: 0, previous: 0, at: etcd.civilTime)
        }
        let names = message.topic.names
        let node = try? NodeIdentity(group: names.group ?? "", name: names.node ?? "")
        switch (message, node) {
        case (.transition(let change), let node?):
            published[node, default: [nil, nil]][change.level == "suspect" ? 0 : 1] = change
            if change.to == .forgotten { published[node] = nil }
        case (.notice(let notice), let node?) where notice.code == Notice.Code.paused.rawValue:
            session.member.receive(.paused([node]), at: now)
        case (.notice(let notice), let node?) where notice.code == Notice.Code.restarted.rawValue:
            let incarnation = UInt32(notice.numbers["new_incarnation"] ?? 0)
            for level in 0..<2 { published[node]?[level]?.incarnation = incarnation }
        case (.notice(let notice), _) where notice.kind == .hold:
            let scope = notice.group.map(GroupName.init) ?? .all
            if notice.code == HoldChange.Phase.begins.rawValue { holds.insert(scope) } else { holds.remove(scope) }
        default: break
        }
        session.member.receive(.published([message]), at: now)
    }

    private func apply(_ request: ClusterLink.Request, at now: Instant) {
        switch request {
        case .watch(let shards):
            self.shards = shards
            for (key, _) in detector.identities where !shards.contains(key.firstByte) {
                detector.forget(key, at: now, into: &events)
            }
        case .expect(let node, let time):
            detector.expect(node, key: NodeKey(of: node), until: now + time, at: now, into: &events)
        case .expectNoLonger(let node): detector.expectNoLonger(NodeKey(of: node), at: now, into: &events)
        case .reportSilence(let node):
            let silence = detector.status(of: NodeKey(of: node), at: now).map {
                ClusterLink.Silence($0, joinWithin: nil, at: now)
            }
            session.member.receive(.silence(node, silence), at: now)
        }
    }
}
