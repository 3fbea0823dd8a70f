import DetectorService
import HeartbeatProtocol
import PhiAccrual

@testable import DetectorCluster

/// One run of `phi detect --cluster` without its threads: the real detector, and the real session.
final class ClusteredDetector {
    /// What its state folder has.
    struct State {
        var run = DetectorRun.State()
        var tokens = SeenTokens()
        /// As `EtcdConnection.tokens`.
        var passedTokens: [String: Int64] = [:]
    }
    let run: DetectorRun
    let etcd: EtcdConnection
    private(set) var session: ClusterSession<EtcdConnection>
    private var isJoined = false
    private(set) var refusal: String?
    private(set) var shards: Set<UInt8> = []
    /// Whether no heartbeat reaches it.
    var isCutFromNodes = false
    private var nextAttempt = Instant(nanoseconds: 0)

    static let joinWithin = DetectorRun.joinWithin

    /// - Parameter configuration: With the levels `suspect` and `evict`. Nil gives them timeouts of 3 s and 6 s.
    init(
        _ name: String, replicas: Int, state: State, server: EtcdServer,
        configuration: Detector<AdaptiveModel>.Configuration? = nil
    ) throws {
        let levels = try [("suspect", 3), ("evict", 6)].map {
            try Level(name: $0, policy: Policy(parsing: "mistakes=1/1d,after=\($1)s,within=\($1 * 1000 + 500)ms"))
        }
        let configuration = configuration ?? .init(levels: levels, model: .init(), seed: 1)
        run = DetectorRun(configuration, state: state.run, at: server.now)
        etcd = EtcdConnection(to: server)
        etcd.tokens = state.passedTokens
        let member = ClusterMember(
            name: name, cluster: "c", levels: levels.map(\.name),
            retention: configuration.rules.all.retention.map { .nanoseconds($0) } ?? .seconds(3600),
            joinWithin: Self.joinWithin, tokens: state.tokens)
        let identity = ClusterIdentity(
            cluster: "c", id: "id", levels: levels.map(\.name), replicas: replicas, presence: "suspect")
        session = ClusterSession(member, identity, etcd: etcd)
        for (_, transitions) in state.run.verdicts.sorted(by: { $0.key.description < $1.key.description }) {
            session.member.receive(
                .published(transitions.compactMap { $0.map(EventMessage.transition) }), at: server.now)
        }
        session.member.receive(.paused(Array(state.run.pauses.keys)), at: server.now)
    }

    /// - Parameter isLearned: False if it is killed before it has stored what it learned.
    func state(isLearned: Bool, at now: Instant) -> State {
        State(run: run.state(isLearned: isLearned, at: now), tokens: session.member.tokens, passedTokens: etcd.tokens)
    }

    // MARK: Nodes

    func receive(_ heartbeat: Heartbeat, of node: NodeIdentity, labels: [String: String] = [:], at now: Instant) {
        guard !isCutFromNodes, shards.contains(heartbeat.key.firstByte) else { return }
        run.receive(heartbeat, of: node, labels: labels, at: now)
    }

    /// As a maintenance window does, also for nodes that the detector has only just got.
    func pause(_ node: NodeIdentity, until: Instant, at now: Instant) {
        guard let status = run.detector.status(of: NodeKey(of: node), at: now), status.pause == nil else { return }
        run.apply(.pause(status.key, until: until, reason: "", at: now))
    }

    func advance(to now: Instant) { run.apply(.advance(to: now)) }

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
        for message in run.dequeueMessages(at: now) {
            if case .notice(let notice) = message, notice.code == Notice.Code.paused.rawValue,
                let node = try? NodeIdentity(group: notice.group ?? "", name: notice.node ?? "")
            {
                session.member.receive(.paused([node]), at: now)
            }
            session.member.receive(.published([message]), at: now)
        }
        session.member.note(isListening: true, holds: run.holds.map { $0.map(GroupName.init) ?? .all }, at: now)
        return !requests.isEmpty
    }

    private func apply(_ request: ClusterLink.Request, at now: Instant) {
        switch request {
        case .watch(let shards):
            self.shards = shards
            for (key, _) in run.detector.inspector.identities where !shards.contains(key.firstByte) {
                run.apply(.forgetting(key, at: now))
            }
        case .expect(let node, let time): run.apply(.expectation(node, NodeKey(of: node), until: now + time, at: now))
        case .expectNoLonger(let node): run.apply(.noExpectation(NodeKey(of: node), at: now))
        case .catchUp, .adopt: break
        case .reportSilence(let node):
            let silence = run.detector.status(of: NodeKey(of: node), at: now).map {
                ClusterLink.Silence($0, joinWithin: nil, at: now)
            }
            session.member.receive(.silence(node, silence), at: now)
        }
    }
}
