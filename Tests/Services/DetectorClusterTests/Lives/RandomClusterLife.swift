import PhiAccrual
import PhiRequests

@testable import PhiDetectorCluster
@testable import WholeServiceTests

/// Faults of nodes, detectors, and etcd, one after the other. Nodes die and return during each.
struct RandomClusterLife {
    enum Fault: CaseIterable {
        case growth, shrinking, restart, restartOfAll, splitFromEtcd, splitFromNodes, outage, restore, loss, pause,
            teaching
    }
    private(set) var world: ClusterLife
    private var random: SplitMix64
    private var lastDetector = 0
    /// Some lives begin with a large fleet on a slow etcd.
    private let isCrowded: Bool
    /// So that few lives have each of the faults with the most variants.
    private let first: Fault
    /// In some lives no detector outlasts the loss of etcd's data, only their state folders.
    private let restoresAll: Bool

    /// A hold, the search for a node that no owner hears, and a lease of 15 s may follow each other.
    private static let maxRecovery = 80

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        restoresAll = seed % 12 == 4
        first = restoresAll ? .loss : [.growth, .restore, .restartOfAll][Int(seed % 3)]
        isCrowded = seed % 12 == 11
        world = ClusterLife(replicas: [2, 2, 2, 1, 3][Int(seed % 5)], minLease: .seconds(seed % 4 == 3 ? 15 : 1))
        for _ in 0..<draw(2...3) { try addDetector() }
        for index in 0..<(isCrowded ? 260 : 10) {
            try world.addNode(to: index < 3 ? "small" : "large", knowing: Set(names))
        }
    }

    private var names: [String] { world.detectors.keys.sorted() }
    private mutating func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }
    private mutating func anyDetector() -> String { names[draw(0...names.count - 1)] }

    mutating func run() throws {
        if isCrowded { world.server.timePerPart = .milliseconds(25) }
        world.pass(seconds: 20)
        world.expectCalm(within: Self.maxRecovery)
        world.server.timePerPart = .zero
        guard !isCrowded else { return }
        for turn in 0..<6 where world.broken.isEmpty {
            let fault = turn == 0 ? first : Fault.allCases[draw(0...Fault.allCases.count - 1)]
            world.note("\(fault)")
            try cause(fault)
            world.expectCalm(within: Self.maxRecovery)
        }
        world.note("all nodes are up, and know all detectors")
        for index in world.nodes.indices {
            world.nodes[index].knows.formUnion(names)
            if !world.nodes[index].isUp { restart(index) }
        }
        world.pass(seconds: 25)
        world.expectCalm(within: Self.maxRecovery)
        let shards = world.detectors.values.reduce(0) { $0 + $1.shards.count }
        // A deaf detector without nodes in its share has no reason to change its mind.
        let hasDeaf = world.detectors.values.contains { $0.isDeaf }
        world.expect(
            hasDeaf || shards == 256 * min(world.replicas, names.count), "handover: \(shards) shards are watched")
    }

    private mutating func cause(_ fault: Fault) throws {
        switch fault {
        case .growth: try grow()
        case .teaching:
            for index in world.nodes.indices where draw(0...2) > 0 { world.nodes[index].knows.formUnion(names) }
            churn(for: 5)
        case .shrinking:
            guard names.count > 1 else { return }
            let name = anyDetector()
            world.note("\(name) stops")
            if let lease = world.detectors.removeValue(forKey: name)?.cluster?.session.lease?.id {
                world.server.data.end(lease: lease)
            }
            churn(for: 5)
        case .restart:
            let stopped = stop([anyDetector()])
            churn(for: draw(0...8))
            try start(stopped)
        case .restartOfAll: try restartAll()
        case .splitFromEtcd:
            let detector = world.detectors[anyDetector()]
            detector?.cluster?.etcd.isCut = true
            churn(for: draw(3...25))
            detector?.cluster?.etcd.isCut = false
        case .splitFromNodes:
            let detector = names.count > 1 ? world.detectors[anyDetector()] : nil
            detector?.machine.isCutFromNodes = true
            churn(for: draw(3...45))
            detector?.machine.isCutFromNodes = false
        case .outage:
            world.server.stop()
            churn(for: draw(1...20))
            world.server.start()
        case .restore, .loss: try restore(fault == .loss ? SimulatedEtcd() : world.server.data)
        case .pause: try pause()
        }
    }

    // MARK: Detectors

    /// No node knows the new detectors yet, or only some do.
    private mutating func grow() throws {
        let (old, isKnown) = (names, draw(0...1) == 0)
        let wereKnown = world.nodes.allSatisfy { $0.knows.isSuperset(of: old) }
        for _ in 0..<2 where names.count < 5 { try addDetector() }
        for index in world.nodes.indices where isKnown && index % 2 == 0 { world.nodes[index].knows.formUnion(names) }
        world.note("\(isKnown ? "every other node knows" : "no node knows") all of \(names)")
        world.pass(seconds: 20)
        let isDeaf = { [world] (name: String) in
            world.view.nodes.values.contains { $0.opinions[name]?.value?.isMiss == true }
        }
        if !isKnown, wereKnown, names.filter({ !old.contains($0) }).allSatisfy(isDeaf) {
            let watched = Set(old.flatMap { world.detectors[$0]?.shards ?? [] })
            world.expect(
                watched.count == 256, "growth: detectors that hear nothing have taken \(256 - watched.count) shards")
        }
        churn(for: draw(0...10))
    }

    private mutating func addDetector() throws {
        lastDetector += 1
        try world.start("d\(lastDetector)")
    }

    private mutating func stop(_ names: [String], keepsState: Bool = false) -> [SimulatedService] {
        names.compactMap { name in
            let detector = world.detectors.removeValue(forKey: name)
            switch draw(keepsState ? 1...2 : 0...2) {
            case 0:
                world.note("\(name) loses its state")
                detector?.loseState()
            case 1:
                world.note("\(name) is killed")
                detector?.kill()
            default:
                world.note("\(name) is stopped")
                detector?.stop()
            }
            return detector
        }
    }

    private mutating func start(_ stopped: [SimulatedService]) throws {
        for detector in stopped { try world.startAgain(detector) }
    }

    private mutating func restartAll() throws {
        let (stopped, index) = (stop(names), draw(0...world.nodes.count - 1))
        world.server.stop()
        let isWatched = world.nodes[index].isUp && world.nodes[index].pausedUntil == nil
        crash(index)
        world.pass(seconds: draw(1...5))
        world.server.start()
        try start(stopped)
        world.pass(seconds: 40)
        let isTrusted = world.view.nodes[world.nodes[index].identity]?.record.value?[0] == .trusted
        world.expect(
            !isWatched || !isTrusted,
            "late: the dead \(world.nodes[index].identity) is trusted 40 s after a restart of all")
    }

    // MARK: etcd

    private mutating func restore(_ snapshot: SimulatedEtcd) throws {
        if let index = leader() { crash(index) }
        churn(for: draw(5...20))
        world.server.stop()
        let stopped = draw(0...2) == 0 || restoresAll ? stop(names, keepsState: true) : []
        churn(for: draw(1...8))
        world.server.data = snapshot
        let writes = [0, 3, 30, 300, 300][draw(0...(restoresAll ? 0 : 4))]
        world.note("etcd is back at revision \(snapshot.revision), and other programs write \(writes) times")
        for _ in 0..<writes { world.server.data.commit(Transaction(operations: [.put("/other", [])])) }
        world.server.start()
        try start(stopped)
        churn(for: 3)
    }

    // MARK: Nodes

    private mutating func leader() -> Int? {
        let name = world.view.groups[GroupName(draw(0...1) == 0 ? "small" : "large")]?.leader.value?.node
        return world.nodes.firstIndex { $0.identity.name == name }
    }

    private mutating func pause() throws {
        guard let index = leader() else { return }
        world.note("\(world.nodes[index].identity) is paused")
        let time = Duration.seconds(draw(0...1) == 0 ? 20 : 3600)
        world.nodes[index].pausedUntil = world.now + time
        world.detectors[anyDetector()]?.ask(.detector(.pause(try PauseRequest(world.nodes[index].identity, for: time))))
        world.pass(seconds: 2)
        crash(index)
        world.pass(seconds: draw(0...8))
        if draw(0...1) == 0 { try start(stop(draw(0...1) == 0 ? names : [anyDetector()])) }
    }

    private mutating func crash(_ index: Int) {
        if world.nodes[index].isUp { world.note("\(world.nodes[index].identity) crashes") }
        world.nodes[index].isUp = false
    }

    private mutating func restart(_ index: Int) {
        world.note("\(world.nodes[index].identity) starts")
        world.nodes[index].isUp = true
        world.nodes[index].incarnation += 1
        world.nodes[index].sequence = 0
    }

    private mutating func churn(for seconds: Int) {
        for _ in 0..<seconds {
            let index = draw(0...world.nodes.count - 1)
            switch draw(0...15) {
            case 0: crash(index)
            case 1 where world.nodes[index].isUp:
                world.note("\(world.nodes[index].identity) leaves")
                world.beat(index, isLeaving: true)
                world.nodes[index].isUp = false
            case 2: restart(index)
            case 3...8 where !world.nodes[index].isUp: restart(index)
            default: break
            }
            world.pass(seconds: 1)
        }
    }
}
