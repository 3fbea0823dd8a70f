import PhiAccrual
import PhiConfiguration
import PhiEvents

@testable import PhiDetectorCluster
@testable import WholeServiceTests

/// Nodes, detectors, and etcd in virtual time. It knows the truth, and notes where the cluster breaks a promise.
struct ClusterLife {
    struct Node {
        let announcement: NodeAnnouncement
        /// The detectors that it sends to.
        var knows: Set<String>
        var isUp = true
        var incarnation: UInt32 = 1
        var sequence: UInt32 = 0
        var pausedUntil: Instant?
        /// When it was last down, or no working detector could hear it. Then a suspicion is no fault of the cluster.
        var excused: Instant?
        /// When it last sent a heartbeat.
        var lastBeat = Instant(nanoseconds: 0)

        var identity: NodeIdentity { announcement.identity }
        var key: NodeKey { announcement.key }
    }
    /// The notices `away` and `back` that were not checked yet.
    private final class Absences { var unchecked: [(detector: String, node: NodeIdentity, isAway: Bool)] = [] }

    let server: EtcdServer
    let replicas: Int
    var nodes: [Node] = []
    /// Those that run.
    var detectors: [String: SimulatedService] = [:]
    private let absences = Absences()
    /// What happened, for the message of a failure.
    private(set) var story: [String] = []
    private(set) var broken: [String] = []
    private var names: [String] { detectors.keys.sorted() }

    init(replicas: Int, minLease: Duration) { (server, self.replicas) = (EtcdServer(minLease: minLease), replicas) }

    var now: Instant { server.now }
    mutating func note(_ what: String) { story.append("\(now.nanoseconds / 1_000_000_000) s: \(what)") }
    mutating func expect(_ isKept: Bool, _ promise: String) {
        if !isKept { broken.append("\(now.nanoseconds / 1_000_000_000) s: \(promise)") }
    }

    mutating func addNode(to group: String, knowing: Set<String>) throws {
        let identity = try NodeIdentity(group: group, name: "n\(nodes.count)")
        nodes.append(Node(announcement: try NodeAnnouncement(identity: identity, labels: [:]), knows: knowing))
    }

    /// - Parameter configuration: Nil gives the levels timeouts of 3 s and 6 s.
    mutating func start(_ name: String, configuration: ServiceConfiguration? = nil) throws {
        let own =
            try configuration
            ?? ServiceConfiguration(
                suspect: "mistakes=1/1d,after=3s,within=3500ms", evict: "mistakes=1/1d,after=6s,within=6500ms")
        let machine = SimulatedMachine(beside: server)
        machine.onEventOfCluster = { [absences] event in
            guard let node = event.node, case .absence(let change)? = event.meaning else { return }
            absences.unchecked.append((name, node, change.awayLevels > 0))
        }
        detectors[name] = try SimulatedService(
            own.asMember(name, replicas: replicas), on: machine, seed: server.random.next())
    }

    mutating func startAgain(_ detector: SimulatedService) throws {
        try detector.start()
        detectors[detector.name] = detector
    }

    var view: ClusterView {
        var view = ClusterView(EtcdServer.keys)
        for version in server.data.keys.values { view.apply(version) }
        return view
    }

    // MARK: Time

    mutating func pass(seconds: Int) {
        for _ in 0..<seconds where broken.isEmpty {
            server.endLeases()
            for index in nodes.indices { beat(index) }
            server.clock.run(names.compactMap { detectors[$0] }, until: now + .seconds(1))
            checkWrites()
            checkAbsences()
        }
    }

    mutating func beat(_ index: Int, isLeaving: Bool = false) {
        nodes[index].sequence += 1
        if nodes[index].isUp { nodes[index].lastBeat = now }
        let node = nodes[index]
        let heartbeat = Heartbeat(
            key: node.key, incarnation: node.incarnation, sequence: node.sequence, announcedInterval: 1_000_000_000,
            isLeaving: isLeaving)
        var (isHeard, isCut) = (false, false)
        for (name, detector) in detectors {
            guard node.isUp, node.knows.contains(name) else { continue }
            detector.send(heartbeat, from: node.announcement)
            isHeard = isHeard || detector.takesPart && !detector.machine.isCutFromNodes
            isCut = isCut || detector.machine.isCutFromNodes
        }
        // A lone vote decides.
        let isAtMercy = isCut && (replicas == 1 || !node.knows.isSuperset(of: detectors.keys))
        if !isHeard || isAtMercy { nodes[index].excused = now }
    }

    // MARK: Promises

    /// What must hold for each write.
    private mutating func checkWrites() {
        for (version, seen) in exchange(&server.written, with: []) {
            if version.key.hasPrefix(EtcdServer.leaders), let token = Stored<LeaderRecord>(version).token {
                expect(token > seen, "token: a detector gave \(token) after it saw \(seen)")
            }
            guard version.key.hasPrefix(EtcdServer.keys.feed.start + "suspect/"),
                case .transition(let change)? = ClusterEvent(version)?.message, change.to == .suspected,
                let node = nodes.first(where: { $0.identity.name == change.node })
            else { continue }
            expect(
                node.excused.map { now - $0 < .seconds(15) } ?? false,
                "blame: the living \(node.identity) is suspected. \(change.explanation)")
        }
        for (name, detector) in detectors {
            expect(detector.refusal == nil, "refusal of \(name): \(detector.refusal ?? "")")
        }
    }

    /// No pause takes a living node from the members, or brings a dead one back.
    private mutating func checkAbsences() {
        for (name, identity, isAway) in exchange(&absences.unchecked, with: []) {
            guard let node = nodes.first(where: { $0.identity == identity }) else { continue }
            let isExcused = node.excused.map { now - $0 < .seconds(15) } ?? false
            // A detector without etcd knows only what it hears itself.
            let isAlone = detectors[name]?.cluster?.part.member.table.isAlone == true
            expect(!isAway || isExcused || isAlone, "blame: the living \(identity) is away at \(name)")
            expect(isAway || now - node.lastBeat < .seconds(15), "revival: the dead \(identity) is back at \(name)")
        }
    }

    /// The promises that are broken at present. Each may be, for a while after a fault.
    var differences: [String] {
        let view = view
        var found: [String] = []
        for node in nodes {
            let (name, isPresent) = (node.identity, view.presence(of: node.identity) != 0)
            let verdicts = view.nodes[name]?.record.value?.verdicts ?? []
            // People are told of a node whose only detector is gone.
            if !isPresent,
                detectors.values.allSatisfy({ $0.cluster?.part.member.doubts.unheard.lasting.contains(name) == true })
            {
                let isHeard = node.isUp && node.knows.contains { detectors[$0] != nil }
                if !isHeard { continue }
            }
            let isMember = detectors.values.flatMap { $0.isMemberAtLevels(name) }
            guard node.isUp else {
                if node.pausedUntil != nil, isMember.contains(true) {
                    found.append("dead: \(name) is a member")
                }
                if isPresent { found.append("dead: \(name) is present") }
                if verdicts.contains(.trusted),
                    node.pausedUntil.map({ $0 < now - .seconds(10) }) ?? true
                {
                    found.append("dead: \(name) is trusted")
                }
                continue
            }
            // Otherwise the node itself says that no detector receives it.
            guard node.knows.contains(where: { detectors[$0]?.shards.contains(node.key.firstByte) == true }) else {
                if verdicts.first == .trusted { found.append("unwatched: \(name) is trusted") }
                continue
            }
            if !isPresent { found.append("living: \(name) is absent") }
            if isMember.contains(false) { found.append("living: \(name) is no member") }
            let owners = detectors.values.first?.cluster?.part.member.owners[node.key.firstByte] ?? []
            if node.knows.isDisjoint(with: owners),
                detectors.values.allSatisfy({ $0.cluster?.part.status.warning == nil })
            {
                found.append("unreported: \(name) reaches none of its owners")
            }
        }
        for (name, group) in view.groups {
            guard let leader = group.leader.value, let token = group.leader.token,
                group.present.keys.contains(where: { $0.name == leader.node })
            else {
                found.append("leader: \(name) has none that is present")
                continue
            }
            let seen = detectors.values.compactMap { $0.cluster?.etcd.tokens[EtcdServer.keys.leader(name)] }.max() ?? 0
            if token < seen { found.append("token: \(name) has \(token) after \(seen)") }
        }
        let leases = Dictionary(grouping: server.data.keys.values.map(\.lease).filter { $0 != 0 }) { $0 }
        if let most = leases.values.map(\.count).max(), most > 210 { found.append("lease: one has \(most) keys") }
        if view.nodes.values.contains(where: { !$0.opinions.keys.allSatisfy { detectors[$0] != nil } }) {
            found.append("garbage: opinions of a detector that is gone")
        }
        return found
    }

    /// Waits until the cluster has kept all promises for some seconds, and has written nothing meanwhile.
    mutating func expectCalm(within seconds: Int) {
        for _ in 0..<seconds / 4 where broken.isEmpty {
            let revision = server.data.revision
            pass(seconds: 4)
            if server.data.revision == revision, detectors.values.allSatisfy(\.takesPart), differences.isEmpty {
                return
            }
        }
        expect(!broken.isEmpty, differences.first ?? "restless: the detectors never stop writing")
    }
}
