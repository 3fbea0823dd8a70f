import PhiAccrual
import PhiEvents
import PhiIncidents

@testable import PhiNotifications

/// A random fleet with an installation of Phi and its receivers, which a judge watches in each second.
final class AlertLife {
    var random: SplitMix64
    var fleet = TrueFleet()
    let installation: Installation
    var settings = IncidentSettings()
    var judges: [AlertJudge]
    private(set) var now = 0
    /// What happened, for the message of a failure.
    private var faults: [(second: Int, text: String)] = []
    private var workingSince: Int? = 0
    private var planned: [Int: [() throws -> Void]] = [:]

    static let racks = ["1", "2", "3"]
    static let teams = ["a", "b"]

    /// Each of the three racks has two nodes of `db`, three of `web`, one of `api`, a slow meter, and a job. Outside the racks, a
    /// switch connects a shop's two tills, a meter, and a job.
    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        let layout = Installation.Layout(seed: seed)
        settings.level = seed / 4 % 3 == 0 ? "evict" : nil
        if layout != .shards {
            settings.minTrusted = ["api": 3]
            settings.members = ["pod": .replaceable]
        }
        let receivers = Self.receivers(seed: seed, using: &random)
        judges = receivers.map { AlertJudge(ModelReceiver($0)) }
        installation = try Installation(layout, holds: seed / 12 % 2 == 0, settings: settings, receivers: receivers)
        for rack in Self.racks {
            for group in ["db", "db", "web", "web", "web", "api"] {
                try fleet.add(to: group, labels(["rack": rack]), at: 0)
            }
            try fleet.add(to: "meter", labels(["rack": rack]), every: 20, at: 0)
            try fleet.add(to: "job", labels(["rack": rack]), every: 30, isJob: true, at: 0)
        }
        let behindSwitch = ["parent": fleet[try fleet.add(to: "net", labels([:]), at: 0)].name]
        for _ in 0..<2 { try fleet.add(to: "till", labels(behindSwitch), at: 0) }
        try fleet.add(to: "meter", labels(behindSwitch), every: 20, at: 0)
        try fleet.add(to: "job", labels(behindSwitch), every: 30, isJob: true, at: 0)
        note("\(layout), at the level \(settings.level ?? "suspect")")
    }

    private static func receivers(seed: UInt64, using random: inout SplitMix64) -> [Receiver] {
        let chat = [Receiver.Kind.slack, .email, .ntfy][Int(seed % 3)]
        let kinds = [.pagerduty, .pagerduty, .alertmanager, chat, seed % 5 == 0 ? .exec : .webhook]
        return kinds.enumerated().map { index, kind in
            var receiver = Receiver(kind, "http://receiver-\(index).invalid")
            receiver.secret = kind == .pagerduty ? Array("key-\(index)".utf8) : nil
            receiver.name = "\(kind)-\(index)"
            receiver.every = .seconds(60)
            if index > 0 { chooseFilter(of: &receiver, using: &random) }
            return receiver
        }
    }

    static func chooseFilter(of receiver: inout Receiver, using random: inout SplitMix64) {
        let filters: [(group: String?, labels: [String: String])] = [
            (nil, [:]), (nil, ["team": "a"]), (nil, ["team": "b", "env": "prod"]), ("db", [:]),
            ("web", ["env": "prod"]),
        ]
        let filter = filters[Int.random(in: filters.indices, using: &random)]
        receiver.group = filter.group
        receiver.labels = filter.labels
    }

    /// Adds a random team and environment.
    func labels(_ place: [String: String]) -> [String: String] {
        place.merging(["team": pick(Self.teams), "env": pick(["prod", "staging"])]) { $1 }
    }

    func number(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    func pick<Element>(_ elements: [Element]) -> Element { elements[number(0...elements.count - 1)] }
    func note(_ what: String) { faults.append((now, what)) }

    func after(_ seconds: Int, _ action: @escaping () throws -> Void) {
        planned[now + seconds, default: []].append(action)
    }

    /// Phi may need its full time again from now on.
    func noteDisturbance() { workingSince = nil }

    var violations: [AlertJudge.Violation] { judges.flatMap(\.violations) }

    /// The faults, the incidents, and the events about the nodes that the violations name.
    var story: [String] {
        let named = Set(violations.flatMap { $0.sentence.split { " ,\"".contains($0) } }.map(String.init))
        var lines = faults
        for (time, event) in installation.events {
            guard let node = event.node?.description, named.contains(where: { $0.hasSuffix(node) }) else {
                continue
            }
            let text =
                switch event {
                case .transition(let change): "\(change.to) at \(change.level), \(change.cause ?? "no cause")"
                case .notice(let notice): notice.code
                }
            lines.append((second(of: time), "    \(node): \(text)"))
        }
        for (time, change) in installation.notices {
            lines.append((second(of: time), "    \(change.step): \(change.incident.summary)"))
        }
        return lines.sorted { $0.second < $1.second }.map { "\($0.second) s: \($0.text)" }
    }

    private func second(of time: Instant) -> Int { now - Int((installation.now - time).components.seconds) }

    var openAlerts: Int { judges.reduce(0) { $0 + $1.model.alerts.count } }

    // MARK: Time

    func pass(seconds: Int) throws { for _ in 0..<seconds { try passSecond() } }

    /// Lets all planned actions happen, and waits until no alert is open. That is a promise too.
    func passUntilQuiet() throws {
        while !planned.isEmpty { try passSecond() }
        try pass(seconds: 45)
        for _ in 0..<AlertJudge.calm + AlertJudge.delay where openAlerts > 0 { try passSecond() }
        for index in judges.indices {
            let open = judges[index].model.alerts.keys.sorted()
            judges[index].expect(open.isEmpty, .quiet, "all nodes are healthy, and \(open) stay open", at: now)
        }
    }

    private func passSecond() throws {
        while let actions = planned.removeValue(forKey: now) { for action in actions { try action() } }
        for index in fleet.nodes.indices {
            guard let heartbeat = fleet.message(of: index, at: now) else { continue }
            installation.receive(heartbeat, from: fleet[index])
            if !fleet[index].isFailing, installation.reaches(heartbeat.key) { fleet[index].lastReached = now }
            if installation.hears(heartbeat.key) { fleet.noteArrival(from: index, at: now) }
        }
        try installation.pass(second: now, deliveringTo: judges.map(\.model))
        workingSince = installation.isComplete ? workingSince ?? now : nil
        let circumstances = AlertJudge.Circumstances(
            now: now, workingSince: workingSince,
            timeoutIntervals: (Installation.timeoutIntervals[settings.level ?? "suspect"] ?? 0) + 1,
            minimum: settings.minTrusted["api"])
        for index in judges.indices { judges[index].judge(fleet, circumstances) }
        now += 1
    }
}
