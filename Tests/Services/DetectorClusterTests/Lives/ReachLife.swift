import PhiAccrual
import PhiConfiguration
import PhiEvents

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import WholeServiceTests

/// Senders that reach a changing subset of the detectors, as behind a load balancer or a firewall, and goodbyes that only some
/// detectors get. Meanwhile detectors restart and are cut off, and one of them may have a lossy link and long timeouts.
struct ReachLife {
    struct Sender {
        enum Kind: CaseIterable { case zeroMQ, http, probed }
        enum State { case up, dead, left }

        let node: NodeAnnouncement
        let kind: Kind
        var state = State.up
        var reach: Set<String>
        var incarnation: UInt32
        var sequence: UInt32 = 0
        /// The second in which its state or its reach has last changed.
        var changedAt = 0
        /// When a detector last got a heartbeat that no detector had got before.
        var newsAt = 0
        var highestHeard: UInt32 = 0
        var goodbyeAt: Int?
        /// By detector, the seconds in which its present run has got heartbeats of the present start.
        var arrivals: [String: [Int]] = [:]
        /// What TCP has yet to deliver over the lossy link.
        var delayed: [Heartbeat] = []

        var identity: NodeIdentity { node.identity }
    }

    /// The timeouts of the two levels at a detector with a good link, in seconds.
    static let timeouts = [3, 6]

    var world: ClusterLife
    private(set) var senders: [Sender] = []
    let names: [String]
    let lossy: String?
    private(set) var second = 0
    /// The last second in which a detector was away.
    private(set) var troubleAt = Int.min / 2
    /// The detector that is cut off or stopped.
    private(set) var away: (detector: SimulatedService, until: Int)?
    private var random: SplitMix64

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        names = (1...[3, 3, 3, 2, 5][Int(seed % 5)]).map { "d\($0)" }
        lossy = seed % 2 == 1 && names.count > 2 ? names[0] : nil
        world = ClusterLife(replicas: names.count, minLease: .seconds(1))
        for name in names { try start(name) }
        for (index, kind) in (Sender.Kind.allCases + [.zeroMQ, .http]).enumerated() {
            let node = try NodeAnnouncement(identity: NodeIdentity(group: "g\(index)", name: "\(kind)"), labels: [:])
            senders.append(
                Sender(node: node, kind: kind, reach: Set(names), incarnation: kind == .zeroMQ ? 1 : 0))
        }
    }

    /// - Returns: The first promise that the cluster has broken.
    mutating func run() throws -> String? {
        var judge = ReachJudge()
        while second < 300 {
            second += 1
            if (20..<240).contains(second) {
                for index in senders.indices where isDue(senders[index]) { change(index) }
                if away == nil, second - troubleAt > 40, chance(oneIn: 30) { disturbDetector() }
            }
            if second == 240 { for index in senders.indices { revive(index, reaching: Set(names)) } }
            try endTrouble()
            for index in senders.indices { send(index) }
            world.pass(seconds: 1)
            if let broken = world.broken.first ?? judge.brokenPromise(in: self) { return "\(second) s: \(broken)" }
        }
        return nil
    }

    private mutating func chance(oneIn count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }

    private mutating func someDetectors() -> Set<String> {
        let count = chance(oneIn: 2) ? 1 : Int.random(in: 1...names.count, using: &random)
        return Set(names.shuffled(using: &random).prefix(count))
    }

    // MARK: Senders

    private mutating func isDue(_ sender: Sender) -> Bool { second - sender.changedAt >= 8 && chance(oneIn: 15) }

    private mutating func change(_ index: Int) {
        guard senders[index].state == .up else { return revive(index, reaching: someDetectors()) }
        senders[index].changedAt = second
        switch Int.random(in: 0..<6, using: &random) {
        case 0, 1:
            world.note("\(senders[index].identity) dies")
            senders[index].state = .dead
        case 2: sayGoodbye(index)
        default: revive(index, reaching: someDetectors())
        }
    }

    private mutating func revive(_ index: Int, reaching reach: Set<String>) {
        if senders[index].state != .up, senders[index].kind == .zeroMQ {
            senders[index].incarnation += 1
            senders[index].arrivals = [:]
            senders[index].delayed = []
        }
        senders[index].state = .up
        senders[index].reach = reach
        senders[index].changedAt = second
        world.note("\(senders[index].identity) reaches \(reach.sorted())")
    }

    /// A URL that is removed from some lists goes on at the other detectors.
    private mutating func sayGoodbye(_ index: Int) {
        let sender = senders[index]
        let addressees = sender.reach.intersection(someDetectors()).filter { $0 != lossy && $0 != away?.detector.name }
        guard addressees.contains(where: { sender.arrivals[$0, default: []].count > 3 }) else { return }
        world.note("\(sender.identity) says goodbye to \(addressees.sorted())")
        senders[index].goodbyeAt = second
        senders[index].sequence += 1
        var goodbye = heartbeat(of: senders[index])
        goodbye.report = .leaving
        for name in addressees { send(goodbye, of: sender, to: world.detectors[name]) }
        if sender.kind == .probed, addressees != sender.reach, chance(oneIn: 2) {
            senders[index].reach.subtract(addressees)
        } else {
            senders[index].state = .left
        }
    }

    private func heartbeat(of sender: Sender) -> Heartbeat {
        Heartbeat(
            key: sender.node.key, incarnation: sender.incarnation, sequence: sender.sequence,
            announcedInterval: 1_000_000_000)
    }

    private mutating func send(_ index: Int) {
        if senders[index].state == .up {
            senders[index].sequence += 1
            let next = heartbeat(of: senders[index])
            for name in senders[index].reach.sorted() where name != lossy { deliver(next, of: index, to: name) }
            if lossy.map(senders[index].reach.contains) == true { senders[index].delayed.append(next) }
        }
        guard let lossy else { return }
        if Int.random(in: 0..<10, using: &random) >= 4 {
            for late in exchange(&senders[index].delayed, with: []) { deliver(late, of: index, to: lossy) }
        } else if senders[index].kind != .zeroMQ {
            senders[index].delayed = []
        }
    }

    private func send(_ heartbeat: Heartbeat, of sender: Sender, to detector: SimulatedService?) {
        switch sender.kind {
        case .zeroMQ: detector?.send(heartbeat, from: sender.node)
        case .http: detector?.send(HeartbeatCall(heartbeat.report, of: sender.node, interval: 1_000_000_000))
        case .probed:
            detector?.send(FailureReason(naming: "tcp://site:80", of: sender.identity).frame, through: nil)
            detector?.send(heartbeat, of: sender.node)
        }
    }

    private mutating func deliver(_ heartbeat: Heartbeat, of index: Int, to name: String) {
        guard let detector = world.detectors[name], !detector.machine.isCutFromNodes else { return }
        send(heartbeat, of: senders[index], to: detector)
        guard detector.shards.contains(heartbeat.key.firstByte) else { return }
        if senders[index].arrivals[name]?.last != second { senders[index].arrivals[name, default: []].append(second) }
        if heartbeat.sequence > senders[index].highestHeard { senders[index].newsAt = second }
        senders[index].highestHeard = max(senders[index].highestHeard, heartbeat.sequence)
    }

    // MARK: Detectors

    private mutating func start(_ name: String) throws {
        let policies = Self.timeouts.map { "timeout=\(name == lossy ? 5 * $0 : $0)s" }
        try world.start(name, configuration: ServiceConfiguration(suspect: policies[0], evict: policies[1]))
    }

    private mutating func disturbDetector() {
        guard let name = names.randomElement(using: &random), let detector = world.detectors[name] else { return }
        away = (detector, second + .random(in: 2...25, using: &random))
        guard chance(oneIn: 2) else {
            world.note("\(name) is cut off")
            detector.cluster?.etcd.isCut = true
            return detector.machine.isCutFromNodes = true
        }
        world.note("\(name) stops")
        detector.stop()
        world.detectors[name] = nil
    }

    private mutating func endTrouble() throws {
        guard let (detector, end) = away else { return }
        troubleAt = second
        guard second >= end else { return }
        world.note("\(detector.name) is back")
        away = nil
        for index in senders.indices { senders[index].arrivals[detector.name] = nil }
        try world.startAgain(detector)
        detector.cluster?.etcd.isCut = false
        detector.machine.isCutFromNodes = false
    }
}
