import HeartbeatProtocol
import PhiAccrual
import TestSupport
import Testing

@testable import DetectorCluster
@testable import DetectorService
@testable import Notifications

/// One random history goes to a single detector without faults, and to three of which one is killed, emptied, restored, or cut off. The single
/// detector is the judge.
private final class TwinHistory {
    private enum Fault: CaseIterable { case killed, emptied, restored, cutFromEtcd, cutFromNodes, cutFromAll }
    private struct Side {
        let receivers = [ModelReceiver(.pagerduty), ModelReceiver(.webhook)]
        /// In this episode, when each node was paged.
        var pages: [String: [Int]] = [:]
    }
    /// Seconds by which a page of the cluster may be later.
    private static let maxDelay = 10
    private static let warmUp = 45
    private static let episode = 150

    private var random: SplitMix64
    private let server = EtcdServer(minLease: .seconds(1))
    private let single: WholeDetector
    private(set) var members: [WholeDetector?] = []
    private var sides: [Side]
    let nodes: [NodeAnnouncement]
    private var stopped: Set<NodeIdentity> = []
    private var failing: Set<NodeIdentity> = []
    private var backups: [WholeDetector.Folder] = []
    private var second = 0
    private var episodeStart = 0
    /// By the start of an episode, the jobs that have reported to a detector without etcd. The others learn of that only afterwards, so
    /// their pages may be late or false. At the end of the episode, all must agree again.
    private var stranded: [Int: Set<String>] = [:]
    private(set) var story: [String] = []
    private(set) var violations: [String] = []

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        nodes = try (0..<12).map {
            try NodeAnnouncement(
                identity: NodeIdentity(group: $0 < 10 ? "web" : "jobs", name: "n\($0)"), labels: ["rack": "r\($0 / 2)"])
        }
        let sides = [Side(), Side()]
        self.sides = sides
        single = try WholeDetector(
            "single", replicas: nil, folder: .init(), receivers: sides[0].receivers.map(\.receiver), server: server)
        members = try (0..<3).map { try start($0, in: .init()) }
    }

    private func start(_ index: Int, in folder: WholeDetector.Folder) throws -> WholeDetector {
        try WholeDetector(
            "d\(index)", replicas: 3, folder: folder, receivers: sides[1].receivers.map(\.receiver), server: server)
    }

    private var all: [WholeDetector] { [single] + members.compactMap(\.self) }
    /// A client that is refused turns to another detector.
    private func addressees() -> [WholeDetector] {
        [single] + all.dropFirst().filter(\.takesPart).shuffled(using: &random).prefix(1)
    }

    func run() throws {
        for _ in 0..<Self.warmUp { try step() }
        for _ in 0..<6 where violations.isEmpty { try runEpisode() }
        if let first = violations.first { story += eventsInEtcd(ofNodesIn: first) }
    }

    func eventsInEtcd(ofNodesIn text: String) -> [String] {
        var lines: [String] = []
        let keys = ClusterKeys(cluster: "c")
        for version in server.data.history where version.key.hasPrefix(keys.feed.start) {
            for event in (ClusterEvent(version).map { [$0] } ?? SharedHistory.events(in: version, of: keys)).map(
                \.message)
            {
                guard let node = event.node, text.contains("\(node)") else { continue }
                lines.append("in etcd: " + String(decoding: event.json, as: UTF8.self))
            }
        }
        return lines
    }

    func wait(_ seconds: Int) throws { for _ in 0..<seconds { try step() } }
    func stop(_ index: Int) { stopped.insert(nodes[index].identity) }

    func replace(_ index: Int) throws -> WholeDetector {
        let new = try start(index, in: .init())
        members[index] = new
        return new
    }

    private func runEpisode() throws {
        episodeStart = second
        let fault = Fault.allCases[Int.random(in: 0..<Fault.allCases.count, using: &random)]
        let victim = Int.random(in: 0..<3, using: &random)
        let begin = Int.random(in: 0..<35, using: &random)
        let end = begin + .random(in: 1..<35, using: &random)
        var folder = fault == .restored && !backups.isEmpty ? backups[victim] : WholeDetector.Folder()
        backups = members.compactMap { $0?.backup }
        for tick in 0..<Self.episode {
            if tick == begin {
                story.append("\(second): d\(victim) is \(fault) for \(end - begin) s")
                members[victim]?.etcd?.isCut = fault == .cutFromEtcd || fault == .cutFromAll
                members[victim]?.isCutFromNodes = fault == .cutFromNodes || fault == .cutFromAll
                if fault == .killed { folder = members[victim]?.kill() ?? folder }
                if [.killed, .emptied, .restored].contains(fault) { members[victim] = nil }
            } else if tick == end {
                members[victim] = try members[victim] ?? start(victim, in: folder)
                members[victim]?.etcd?.isCut = false
                members[victim]?.isCutFromNodes = false
            }
            if tick == 15 { try act() }
            try step()
        }
        judge()
        try judgeAvailability()
    }

    private func act() throws {
        let troubled = nodes.filter { stopped.contains($0.identity) || failing.contains($0.identity) }
        let candidates =
            troubled.isEmpty || Bool.random(using: &random) ? [0, 1, 2, 10, 11].map { nodes[$0] } : troubled
        let node = candidates[Int.random(in: candidates.indices, using: &random)]
        let identity = node.identity
        let selection =
            try Bool.random(using: &random)
            ? NodeSelection(.node(identity))
            : NodeSelection(groups: [], nodes: [], labels: ["rack=\(node.labels["rack"] ?? "")"])
        func command(_ text: String, _ action: BulkChange.Action, _ selection: NodeSelection) {
            let detectors = addressees()
            story.append("\(second): \(text) \(selection) at \(detectors[1].name)")
            for detector in detectors { detector.change(action, selection, sink: ReplySink { _ in }) }
        }
        switch Int.random(in: 0..<10, using: &random) {
        case 0, 1:
            let request = try PauseRequest(.all(selection), for: .seconds(3600), endsWhenHeard: false, reason: "work")
            command("pause", .pause(request, until: server.now + request.duration), selection)
        case 2, 3: command("resume", .resume, selection)
        case 4 where stopped.contains(identity): command("forget", .forget, NodeSelection(.node(identity)))
        case 4 where identity.group == "jobs":
            stopped.insert(identity)
            story.append("\(second): \(identity) leaves")
            for detector in addressees() { detector.receive(Ping(.leaving, of: node, interval: 0, reason: nil)) }
        case 5:
            let policy = Bool.random(using: &random) ? try Policy(parsing: "timeout=30s") : nil
            story.append("\(second): tune \(policy?.description ?? "nothing")")
            for detector in addressees() { detector.tune(.group("web"), to: policy) }
        case 6 where identity.group == "jobs":
            failing.formSymmetricDifference([identity])
            story.append("\(second): failing are \(failing)")
        default:
            stopped.formSymmetricDifference([identity])
            story.append("\(second): stopped are \(stopped)")
        }
    }

    private func step() throws {
        second += 1
        server.now = Instant(nanoseconds: 0) + .seconds(second)
        server.endLeases()
        for node in nodes where !stopped.contains(node.identity) {
            if node.identity.group == "web" {
                for detector in all {
                    detector.receive(Heartbeat(key: node.key, incarnation: 1, sequence: UInt32(second)), of: node)
                }
            } else if second % 30 == 10 {
                var ping = Ping(
                    failing.contains(node.identity) ? .failed : .alive, of: node, interval: 30_000_000_000, reason: nil)
                ping.options = try JobOptions(texts: ["grace": "8s"])
                for member in all.dropFirst().shuffled(using: &random).prefix(1) {
                    if !member.takesPart {
                        story.append("\(second): \(node.identity) reports to \(member.name), which takes no part")
                        stranded[episodeStart, default: []].insert(node.identity.description)
                    }
                    member.receive(ping)
                }
                single.receive(ping)
            }
        }
        for detector in all { detector.advance() }
        for _ in 0..<8 { guard all.map({ $0.turn() }).contains(true) else { break } }
        for detector in all { try detector.send { try deliver($0, from: detector) } }
    }

    private func deliver(_ delivery: Delivery, from detector: WholeDetector) throws -> Outcome {
        let side = detector === single ? 0 : 1
        let isLog = delivery.receiver.kind == .webhook
        for message in delivery.messages where isLog {
            story.append(
                "\(second):   \(detector.name) sends \(message.phase) \(message.incident.id.suffix(4)): \(message.incident.summary.prefix(70))"
            )
            for node in message.incident.nodes where message.phase == .firing {
                sides[side].pages[node, default: []].append(second)
            }
        }
        return try sides[side].receivers[isLog ? 1 : 0].receive(
            delivery, second: second, time: Timestamp(virtual: server.now))
    }

    /// Compares all episodes so far, because a new detector must know the past too.
    private func judgeAvailability() throws {
        for start in stride(from: Self.warmUp, to: second, by: Self.episode) {
            let from = Instant(nanoseconds: 0) + .seconds(start)
            let figures = try all.map { try $0.availability(from: from, for: .seconds(Self.episode)) }
            for (member, found) in zip(all, figures).dropFirst() {
                for node in nodes.map(\.identity.description) where stranded[start]?.contains(node) != true {
                    let times = [found[node], figures[0][node]].map { each in
                        [each?.trusted, each?.suspected, each?.paused, each?.unknown].map { Int($0 ?? 0) }
                    }
                    guard zip(times[0], times[1]).contains(where: { abs($0 - $1) > Self.maxDelay }) else { continue }
                    violations.append(
                        "at \(second) s, \(member.name) has for \(node) from \(start) s: \(times[0]) instead of \(times[1])"
                    )
                }
            }
        }
    }

    private func judge() {
        func expect<Value: Equatable>(_ found: Value, _ wanted: Value, _ what: String) {
            if found != wanted { violations.append("at \(second) s, \(what): \(found) instead of \(wanted)") }
        }
        for (wanted, found) in zip(sides[0].receivers, sides[1].receivers) {
            expect(
                Set(found.alerts.values.flatMap(\.nodes)), Set(wanted.alerts.values.flatMap(\.nodes)),
                "alerts at \(found.receiver.kind)")
            expect(found.alerts.values.count { $0.kind == .blind }, 0, "alerts about the cluster")
        }
        for member in all.dropFirst() {
            expect(
                member.states.filter { $1 != .trusted }, single.states.filter { $1 != .trusted },
                "states at \(member.name)")
            expect(member.states.count, single.states.count, "nodes at \(member.name)")
            expect(member.nodesInIncidents, single.nodesInIncidents, "incidents at \(member.name)")
            expect(member.headline, single.headline, "headline at \(member.name)")
            expect(member.exitStatus, single.exitStatus, "exit status at \(member.name)")
        }
        let (wanted, found) = (exchange(&sides[0].pages, with: [:]), exchange(&sides[1].pages, with: [:]))
        for (node, times) in wanted where stranded[episodeStart]?.contains(node) != true {
            expect(found[node]?.first ?? .max <= times[0] + Self.maxDelay, true, "\(node) is paged in time")
        }
        for (node, times) in found where stranded[episodeStart]?.contains(node) != true {
            expect(times.count <= (wanted[node]?.count ?? 0) + 1, true, "at most one repeated page for \(node)")
            expect(wanted[node] != nil || single.states[node] != .trusted, true, "no page for the healthy \(node)")
        }
    }
}

@Suite struct `Three detectors on etcd` {
    @Test func `give a new one the incidents of nodes that died one by one`() throws {
        let history = try TwinHistory(seed: 1)
        for node in 0..<6 {
            try history.wait(80)
            history.stop(node)
        }
        try history.wait(30)
        let new = try history.replace(0)
        try history.wait(60)
        #expect(new.nodesInIncidents == Set((0..<6).map { ["web/n\($0)"] }))
    }

    @Test func `notice that a new one hears no node, although it knows the jobs`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        let new = try history.replace(2)
        new.isCutFromNodes = true
        try history.wait(90)
        #expect(new.isDeaf)
    }

    @Test func `end the alert for a run whose ping has waited at one without etcd`() throws {
        let history = try TwinHistory(seed: 1)
        try history.wait(45)
        history.stop(10)
        history.members[2]?.etcd?.isCut = true
        try history.wait(25)
        history.members[2]?.receive(Ping(.alive, of: history.nodes[10], interval: 86_400_000_000_000, reason: nil))
        try history.wait(25)
        #expect(history.members[0]?.nodesInIncidents.contains(["jobs/n10"]) == true)
        history.members[2]?.etcd?.isCut = false
        try history.wait(60)
        #expect(
            history.members[0]?.nodesInIncidents == [],
            "\(history.eventsInEtcd(ofNodesIn: "jobs/n10").joined(separator: "\n"))")
    }

    @Test(Soak.twins.trait) func `alert and answer like one that never fails`() async throws {
        let first = try Soak.twins.seed(short: 0)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for seed in (0..<(Soak.isFull ? 1000 : 24) as Range<UInt64>).map({ first &+ $0 }) + [
                75, 290, 480, 543, 608,
            ] {
                group.addTask {
                    let history = try TwinHistory(seed: seed)
                    try history.run()
                    guard !history.violations.isEmpty else { return }
                    Issue.record("\((["seed \(seed)"] + history.violations + history.story).joined(separator: "\n"))")
                }
            }
            try await group.waitForAll()
        }
    }
}
