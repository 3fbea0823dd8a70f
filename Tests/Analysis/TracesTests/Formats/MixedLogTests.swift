import PhiAccrual
import PhiTestSupport
import PhiTraces
import Testing

/// A log with a known heartbeat among other messages. Its layout, words, nodes, and faults follow from a seed.
private struct MixedLog {
    private struct Line {
        let milliseconds: Int
        let host: String
        let text: String
        var level = "INFO"
    }

    var text = ""
    /// The number of heartbeats of each node, in ascending order.
    var counts: [Int] = []
    /// Whether another regular message may as well be the heartbeat.
    var isAmbiguous = false

    private var random: SplitMix64
    private var lines: [Line] = []

    /// `@` is the node, `#` a number, and `%` one of a few words.
    private static let telling = [
        "heartbeat sent", "Got a heartbeat.", "keepalive ok in # ms", "still alive, state %", "GET /healthz 200",
        "heartbeat from @", "@ is alive, load #.#", "heartbeat node=@ rtt=#ms", "Received ping of @ (# bytes)",
    ]
    private static let plain = ["tick", "poll finished: # items", "Lease renewed for @", "reading of @ is #.# C"]
    private static let noise = [
        "served a page of # bytes", "mail sent", "GET /items/# 200", "GET /% 200", "user % logged in from 10.1.#.#:#",
        "request from @ took # ms", "job # started", "job # finished", "Searching for files in /srv/%",
        "cache miss key=%",
        "Connection to db failed: timeout", "@ is busy, load #.#",
    ]
    private static let chores = ["stats: # requests, # MB", "Checkpoint written", "metrics sent"]
    private static let names = [
        ["web-1", "web-2", "db-1", "db-2"], ["alpha", "bravo", "charlie", "delta"],
        ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.1.9"],
    ]

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        let layout = number(0...8)
        let message = pick(Self.telling + Self.plain)
        let namesHosts = layout >= 6 && !message.contains("@")
        let nodes = Array(pick(Self.names).prefix(message.contains("@") || namesHosts ? number(1...4) : 1))
        let interval = pick([5, 10, 30, 300]) * 1000
        let rounds = number(40...120)
        let end = rounds * interval
        func host(_ node: String) -> String { namesHosts ? node : "gateway" }
        lines.append(
            Line(milliseconds: 0, host: host(nodes[0]), text: "Starting with Options(host='0.0.0.0', port=81)"))
        for node in nodes {
            let phase = number(1...interval)
            let outage = number(15...2 * rounds)
            let heard = (0..<rounds).filter { !(outage..<outage + rounds / 5).contains($0) && number(0...40) > 0 }
            for round in heard {
                add(message, of: node, on: host(node), at: phase + round * interval + number(0...interval / 20))
            }
            counts.append(heard.count)
        }
        counts.sort()
        for message in Self.noise.shuffled(using: &random).prefix(number(0...6)) {
            for _ in 0..<pick([1, 3, 20, 100, 300]) {
                let node = pick(nodes)
                add(message, of: node, on: host(node), at: number(1...end))
            }
        }
        if number(0...1) == 0 {
            let chore = pick(Self.chores)
            let period = interval * pick([1, 3, 6, 20]) / 2
            isAmbiguous = Self.plain.contains(message)
            for time in stride(from: number(1...period), to: end, by: period) {
                add(chore, of: "", on: host(nodes[0]), at: time)
            }
        }
        text = (0..<pick([0, 0, 5, 400])).map { "  option\($0) = dict(size=\($0),\n" }.joined()
        for line in lines.sorted(by: { $0.milliseconds < $1.milliseconds }) {
            text += written(line, layout) + "\n"
            if line.level == "ERROR", layout < 4 { text += "  at Pool.connect(Pool.java:71)\n" }
        }
    }

    private mutating func add(_ message: String, of node: String, on host: String, at time: Int) {
        let parts = message.map { sign in
            switch sign {
            case "@": node
            case "#": "\(number(1...250))"
            case "%": pick(["idle", "green", "blue"])
            default: String(sign)
            }
        }
        lines.append(
            Line(
                milliseconds: time, host: host, text: parts.joined(),
                level: message.contains("failed") ? "ERROR" : "INFO"))
    }

    private mutating func written(_ line: Line, _ layout: Int) -> String {
        let time = Beat(node: 0, number: 0, row: 0, milliseconds: line.milliseconds)
        let stamp = "\(time.written("%F %T")),\(time.fraction)"
        switch layout {
        case 0: return "\(stamp) - app.core - \(line.level) - \(line.text)"
        case 1: return "[\(stamp): \(line.level)/MainProcess] \(line.text)"
        case 2: return "\(stamp) [pool-1-thread-\(number(1...4))] \(line.level)  com.example.App - \(line.text)"
        case 3: return "\(line.level)  App: \(stamp)-\(line.text)"
        case 4: return "time=\(time.iso) level=\(line.level) msg=\"\(line.text)\" size=\(number(1...999))"
        case 5: return #"{"time":"\#(time.iso)","level":"\#(line.level)","msg":"\#(line.text)"}"#
        case 6: return "\(time.written("%b %e %T")) \(line.host) app[812]: \(line.text)"
        case 7: return "\(time.written("%FT%T+0000")) \(line.host) app[\(number(100...999))]: \(line.text)"
        default:
            return
                #"{"__REALTIME_TIMESTAMP":"\#(time.unixMilliseconds)000","_HOSTNAME":"\#(line.host)","MESSAGE":"\#(line.text)"}"#
        }
    }

    private mutating func number(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }
    private mutating func pick<Element>(_ all: [Element]) -> Element { all[number(0...all.count - 1)] }
}

extension Reading {
    fileprivate var counts: [Int] { Dictionary(grouping: rows, by: \.node).values.map(\.count).sorted() }

    /// The patterns of the commands that its error offers.
    fileprivate var patterns: [String] {
        (error?.reason ?? "").matches(of: /--pattern '?([^'\n]+)/).map { String($0.1) }
    }
}

@Suite struct `A log with several kinds of message` {
    @Test(.slow, arguments: seeds(600, quickly: 4))
    func `gives the true counts, or is refused with a command that does`(seed: UInt64) {
        let log = MixedLog(seed: seed)
        let reading = Reading(log.text)
        let shown: Comment =
            "\(reading.error as Any) \(reading.nodes) \(reading.summary?.choice ?? "") \(log.text.suffix(200))"
        guard reading.error != nil else {
            #expect(reading.counts == log.counts, shown)
            #expect(reading.summary?.doubts == [])
            return
        }
        #expect(log.isAmbiguous, shown)
        let offered = reading.patterns.map { Reading(log.text, options: TraceOptions(pattern: $0)).counts }
        #expect(offered.contains(log.counts), shown)
    }

    @Test func `has its nodes in the first group of a pattern`() {
        let table = MadeTable(nil) { "\($0.iso) job <\($0.name)> ran\n\($0.iso) job <other> slept" }
        let reading = table.read(TraceOptions(pattern: #"<unit-(\d)> ran"#))
        reading.expect()
        #expect(reading.nodes == ["1", "2", "3"] && reading.summary?.dropped == [.otherKind: 120])
        #expect(table.read(TraceOptions(pattern: "walked")).says("no line with a time matches"))
    }

    @Test func `counts once what its program writes in several lines`() {
        let table = MadeTable(nil) {
            "\($0.iso) Starting job of \($0.name)\n\($0.iso) Finished job of \($0.name)\n\($0.iso) saved"
        }
        table.read().expect()
        #expect(table.read().summary?.messages?.heartbeat == "Starting job of *")
    }

    @Test(arguments: [{ $0 > 25 }, { $0 % 11 == 5 }] as [@Sendable (Int) -> Bool])
    func `keeps heartbeats that have further words`(isLonger: @Sendable (Int) -> Bool) {
        let table = MadeTable(nil, Beat.ofOneNode) {
            "\($0.iso) running for \(isLonger($0.number) ? "1 day and " : "")7 h"
        }
        #expect(table.read().rows.count == 40)
    }

    @Test func `names the lines that come in place of heartbeats`() {
        let table = MadeTable(nil, Beat.ofOneNode) {
            "\($0.iso) \((20..<25).contains($0.number) ? "waiting for a lock" : "tick")"
        }
        #expect(table.read().rows.count == 35 && table.read().shows(row: "waiting for a lock"))
    }

    @Test func `takes neither keys nor places in the code for nodes`() {
        MadeTable(nil, Beat.ofOneNode) {
            "\($0.iso) fit.cpp:20] step 7, loss = 1\n\($0.iso) fit.cpp:44] step 7, rate = 2"
        }.read().expect(Beat.ofOneNode)
    }

    @Test func `takes no amount for the code of an error`() {
        MadeTable(nil, Beat.ofOneNode) { "\($0.iso) speed down \(100 + $0.number * 137 % 800) Mbit" }.read().expect(
            Beat.ofOneNode)
    }

    @Test func `may have nodes whose text changes at random`() {
        let texts = ["idle", "all good", "busy with a task"]
        MadeTable(nil, Beat.all) { "\($0.iso) \($0.name) \(texts[$0.row * $0.row * 7 % 101 % 3])" }.read().expect()
    }

    @Test func `may have its messages under any key`() {
        let table = MadeTable(nil, Beat.ofOneNode) { beat in
            let texts = [
                "the heartbeat of the pump came", "served" + String(repeating: " one more", count: 1 + beat.number % 7),
            ]
            return texts.map { #"{"time":"\#(beat.iso)","what":"\#($0)"}"# }.joined(separator: "\n")
        }
        table.read().expect(Beat.ofOneNode)
    }

    @Test func `has no heartbeat in a flood`() {
        let beats = (0..<90).map { Beat(node: 0, number: $0, row: $0, milliseconds: $0) }
        #expect(
            MadeTable(nil, beats) { "\($0.iso) login attempt\n\($0.iso) closing it now" }.read().patterns.count == 2)
    }

    @Test(arguments: [("Pinging the server", "Pinging the server"), ("", "waiting for a heartbeat")])
    func `takes no attempt and no complaint for the heartbeat`(usual: String, inOutage: String) {
        let table = MadeTable(nil, Beat.ofOneNode) { beat in
            let texts = (20..<32).contains(beat.number) ? [inOutage] : [usual, "Got a reply in 3 ms"]
            return texts.filter { !$0.isEmpty }.map { "\(beat.iso) \($0)" }.joined(separator: "\n")
        }
        #expect(table.read().patterns.map { table.read(TraceOptions(pattern: $0)).counts }.contains([28]))
    }

    @Test func `has a node that dies early, and names that look like verbs or come twice`() {
        let beats = Beat.all.filter { $0.node == 0 || $0.number < 4 }
        let names = ["web", "billing", "staging"]
        MadeTable(nil, beats) { "\($0.iso) \(names[$0.node]) (app.\(names[$0.node])) alive" }.read().expect(beats)
    }

    @Test func `keeps the rows of stated nodes whose text varies`() {
        let texts = ["all is good here", "all is good here", "all is good here", "idle"]
        let table = MadeTable(nil) {
            #"{"time":"\#($0.iso)","node":"\#($0.name)","msg":"\#(texts[$0.row * $0.row % 23 % 4])"}"#
        }
        #expect(table.read().counts == [40, 40, 40])
    }

    @Test func `has one heartbeat in each burst of lines, and says so`() {
        let beats = (0..<90).map { Beat(node: 0, number: $0, row: $0, milliseconds: $0 / 3 * 60_000 + $0 * $0 % 17) }
        let reading = MadeTable(nil, beats) { "\($0.iso) wrote a block" }.read()
        #expect(reading.rows.count == 30 && reading.says("60 rows were taken for copies"))
    }

    @Test func `takes no frequent chore for the heartbeat if that hides an outage`() {
        let beats = (0..<300).map { Beat(node: 0, number: $0, row: $0, milliseconds: $0 * 2000) }
        func log(outage: Range<Int>) -> MadeTable {
            MadeTable(nil, beats) {
                let polls = $0.number % 5 == 0 && !outage.contains($0.number)
                return "\($0.iso) Flushed rows" + (polls ? "\n\($0.iso) Polled the pump" : "")
            }
        }
        let table = log(outage: 100..<150)
        #expect(table.read().patterns.map { table.read(TraceOptions(pattern: $0)).counts } == [[300], [50]])
        #expect(log(outage: 0..<0).read().counts == [300])
    }

    @Test func `has the peers of a server that are too busy for a keep-alive`() {
        let table = MadeTable(nil) {
            "\($0.seconds): Received \($0.node == 0 ? "DATA from \($0.name) (7 bytes)" : "PING from \($0.name)")\n\($0.seconds): Sending ACK to \($0.name)"
        }
        table.read().expect()
    }
}
