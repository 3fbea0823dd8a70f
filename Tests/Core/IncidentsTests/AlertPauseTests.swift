import PhiAccrual
import PhiIncidents
import PhiRequests
import PhiTestSupport
import Testing

struct `A pause of alerts` {
    private var watch = Watch(unlabelled("web", 6).merging(unlabelled("db", 6)) { $1 })

    private mutating func pauseAlerts(of targets: [NodeTarget], at start: Double, until end: Double) {
        watch.run(to: start)
        let until = Timestamp(unixNanoseconds: watch.time.unixNanoseconds + Int64((end - start) * 1e9))
        watch.apply(.alertPauses(targets.map { AlertPause(of: $0, until: until, secondsLeft: end - start) }))
    }

    private static func group(_ name: String) -> NodeTarget { .all(NodeSelection(groups: [name])) }

    @Test(.slow, arguments: historySeeds(200, quickly: 30))
    func `spares people exactly while it covers a node, and hides no death`(seed: UInt64) throws {
        var history = AlertPauseHistory(seed: seed)
        for _ in 0..<60 { try history.takeStep() }
    }

    @Test mutating func `ends by itself if no further list comes, and the alert has the time of the death`() {
        pauseAlerts(of: [Self.group("web")], at: 0, until: 1000)
        watch.set(["web/web-1"], .suspected, at: 100)
        let death = watch.time
        watch.run(to: 1000)
        #expect(watch.tracker.open.map(\.isSilenced) == [true])
        watch.run(to: 1006)
        #expect(watch.tracker.open.map(\.isSilenced) == [false])
        #expect(watch.tracker.open.map(\.began) == [death])
    }

    @Test mutating func `has no gap before a window that follows it`() {
        pauseAlerts(of: [Self.group("web")], at: 0, until: 1000)
        watch.set(["web/web-1"], .suspected, at: 100)
        pauseAlerts(of: [Self.group("web")], at: 1003, until: 2000)
        watch.run(to: 1999)
        #expect(watch.messages.map(\.incident.isSilenced).contains(false) == false)
        #expect(watch.opened.count == 1)
    }

    @Test mutating func `leaves the healthy nodes that it covers in the counts`() {
        pauseAlerts(of: [Self.group("web")], at: 0, until: 1000)
        var unpaused = Watch(watch.labels)
        let dead = ["web/web-1", "web/web-2", "web/web-3"]
        watch.set(dead, .suspected, at: 100)
        unpaused.set(dead, .suspected, at: 100)
        watch.run(to: 200)
        unpaused.run(to: 200)
        #expect(watch.opened.count == 1 && watch.lines == unpaused.lines)
    }

    @Test(arguments: [("web", true), ("db", false)])
    mutating func `silences the mass silence that its nodes explain`(paused: String, isSilenced: Bool) {
        pauseAlerts(of: [Self.group(paused)], at: 0, until: 500)
        watch.notice("begins", at: 10) { notice in
            notice.kind = .hold
            notice.group = "web"
        }
        watch.run(to: 400)
        #expect(watch.tracker.open.map(\.isSilenced) == [isSilenced])
        watch.run(to: 600)
        #expect(watch.tracker.open.map(\.isSilenced) == [false])
    }
}

/// Nodes die, return, and move, while operators pause and resume their alerts, and the observer restarts.
private struct AlertPauseHistory {
    private struct Request {
        let pause: AlertPause
        let end: Double
        /// The judge's own reading of the target: a node, a group, or a rack.
        let word: String
        let resumed: String
    }

    private static let names = ["web", "db"].flatMap { group in (1...5).map { "\(group)/\(group)-\($0)" } }
    /// Every wait for an alert is shorter.
    private static let longestWait = 100.0

    private var watch: Watch
    private var random: SplitMix64
    private var now = 0.0
    private var requests: [Request] = []
    private var deaths: [String: Double] = [:]
    private var lastRestart = 0.0
    private var log: [String] = []

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        let racks = Self.names.enumerated().map { ($1, ["rack": "r\($0 % 3)"]) }
        watch = Watch(Dictionary(uniqueKeysWithValues: racks))
    }

    mutating func takeStep() throws {
        let node = pick(Self.names)
        let step = pick(["die", "die", "return", "move", "pause", "pause", "resume", "restart"])
        log.append("\(now): \(step) \(node)")
        switch step {
        case "die" where deaths[node] == nil:
            deaths[node] = now
            watch.set([node], .suspected, at: now)
        case "return" where deaths[node] != nil:
            deaths[node] = nil
            watch.set([node], .trusted, at: now)
        case "move" where deaths[node] == nil:
            watch.labels[node] = ["rack": pick(["r0", "r1", "r2"])]
            watch.set([node], .trusted, at: now)
        case "pause": try pause(pick([node, "web", "db", "r0", "r1"]), except: pick(Self.names))
        case "resume":
            requests = Array(requests.dropFirst())
            sendList()
        case "restart":
            lastRestart = now
            try watch.restore(watch.saved)
            sendList()
            watch.apply(snapshot: watch.snapshot)
            watch.apply(.pauses([:], watch.time))
        default: break
        }
        try wait(for: pick([0.5, 4, 30, 200]))
    }

    private mutating func pause(_ word: String, except resumed: String) throws {
        let seconds = pick([20.25, 100.25, 900.25])
        let target: NodeTarget =
            switch word {
            case "web", "db": .all(NodeSelection(groups: [word]))
            case "r0", "r1": .all(try NodeSelection(groups: [], nodes: [], labels: ["rack=\(word)"]))
            default: .node(identity(word))
            }
        let until = Timestamp(unixNanoseconds: watch.time.unixNanoseconds + Int64(seconds * 1e9))
        let pause = AlertPause(of: target, except: [identity(resumed)], until: until, secondsLeft: seconds)
        requests.append(Request(pause: pause, end: now + seconds, word: word, resumed: resumed))
        log.append("    \(word) except \(resumed) for \(seconds) s")
        sendList()
    }

    private mutating func sendList() {
        var pauses = requests.map(\.pause)
        for index in pauses.indices { pauses[index].secondsLeft = requests[index].end - now }
        watch.apply(.alertPauses(pauses))
    }

    /// The detector sends a new list when a pause ends.
    private mutating func wait(for seconds: Double) throws {
        let end = now + seconds
        while now < end {
            let next = min(end, requests.map(\.end).min() ?? end)
            let earlier = watch.messages.count
            watch.run(to: next)
            try judge(watch.messages[earlier...], at: next)
            now = next
            requests.removeAll { $0.end <= now }
            sendList()
        }
    }

    private func isCovered(_ node: String) -> Bool {
        let words = [node, identity(node).group, watch.labels[node]?["rack"]]
        return requests.contains { words.contains($0.word) && $0.resumed != node }
    }

    private func judge(_ messages: ArraySlice<Watch.Message>, at time: Double) throws {
        let story = Comment(rawValue: log.joined(separator: "\n"))
        for message in messages where message.incident.ended == nil && !message.incident.nodes.isEmpty {
            try #require(message.incident.isSilenced == message.incident.nodes.allSatisfy(isCovered), story)
        }
        let members = watch.states.values.flatMap(\.members)
        for member in members { try #require(member.isPaused == isCovered(member.identity.description), story) }
        for (node, death) in deaths where time - max(death, lastRestart) > Self.longestWait {
            try #require(members.contains { $0.identity == identity(node) }, story)
        }
    }

    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[.random(in: values.indices, using: &random)]
    }
}
