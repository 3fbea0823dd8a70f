import PhiAccrual
import PhiTestSupport
import PhiTraces
import Testing

/// The checks of some probers among the requests of visitors, in one of the formats of logs. All follows from a seed.
private struct VisitedLog {
    var text = ""
    var heartbeats = 0
    let probers: Int
    let visits: Int
    /// Whether several probers take turns so evenly that one faster prober would have the same times.
    var looksLikeOneProber = false

    init(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let layout = Int(seed % 4)
        let interval = [5000, 30_000, 600_000].shuffled(using: &random)[0]
        let rounds = Int.random(in: 60...150, using: &random)
        probers = .random(in: 1...3, using: &random)
        visits = [0, 12, 150, 600].shuffled(using: &random)[0]
        var lines: [(time: Int, client: String, isCheck: Bool)] = []
        var phases: [Int] = []
        for prober in 1...probers {
            let phase = Int.random(in: 0..<interval, using: &random)
            phases.append(phase)
            let outage = Int.random(in: 20...2 * rounds, using: &random)
            for round in 0..<rounds where !(outage..<outage + 9).contains(round) {
                lines.append(
                    (
                        phase + round * interval + .random(in: 0...interval / 50, using: &random), "10.0.0.\(prober)",
                        true
                    ))
            }
        }
        heartbeats = lines.count
        phases.sort()
        let gaps = zip(phases, phases.dropFirst() + [phases[0] + interval]).map { $1 - $0 }
        looksLikeOneProber = probers > 1 && gaps.allSatisfy { abs($0 * probers - interval) * 4 <= interval }
        for _ in 0..<visits {
            lines.append(
                (
                    .random(in: 0..<rounds * interval, using: &random),
                    "192.0.2.\(Int.random(in: 1...60, using: &random))", false
                ))
        }
        for (time, client, isCheck) in lines.sorted(by: { $0.time < $1.time }) {
            let beat = Beat(node: 0, number: 0, row: 0, milliseconds: time)
            let path = isCheck ? "/ready" : ["/", "/about", "/shop/\(time % 97)"].shuffled(using: &random)[0]
            text += Self.line(beat, client, path, isCheck: isCheck, layout: layout) + "\n"
        }
    }

    private static func line(_ beat: Beat, _ client: String, _ path: String, isCheck: Bool, layout: Int) -> String {
        let message = isCheck ? "renewed the lease of \(client)" : "served \(path) to \(client)"
        switch layout {
        case 0:
            let agent = isCheck ? "balancer/2.0" : "Mozilla/5.0"
            return
                "\(client) - - [\(beat.written("%d/%b/%Y:%T +0000"))] \"GET \(path) HTTP/1.1\" 200 2 \"-\" \"\(agent)\""
        case 1:
            return
                "\(beat.written("I%m%d %T")).\(beat.fraction)000       1 \(isCheck ? "lease.go:71" : "server.go:9")] \(message)"
        case 2:
            return
                #"{"time":"\#(beat.iso)","client":"\#(client)",\#(isCheck ? #""queue":3"# : #""path":"\#(path)","status":200"#)}"#
        default: return "\(beat.iso) INFO \(message)"
        }
    }
}

@Suite struct `The check of the pace` {
    @Test(.slow, arguments: seeds(200, quickly: 8, kept: [30]))
    func `lets no visitor pass for a node in silence, and doubts no steady node`(seed: UInt64) throws {
        let log = VisitedLog(seed: seed)
        var reading = Reading(log.text)
        if log.visits > 0, reading.rows.count != log.heartbeats {
            let advice = try #require(
                reading.error?.reason ?? reading.summary?.warnings.first, "\(log.text.prefix(300))")
            let pattern = advice.firstMatch(of: /--pattern (?:'([^']+)'|(\S+))/).flatMap { $0.1 ?? $0.2 }
            let column = advice.firstMatch(of: /--node-column (\S+)/)?.1
            reading = Reading(
                log.text, options: TraceOptions(nodeColumn: column.map(String.init), pattern: pattern.map(String.init)))
        }
        #expect(reading.rows.count == log.heartbeats && reading.nodes.count == log.probers, "\(reading.summary as Any)")
        let warnings = reading.summary?.warnings ?? []
        #expect(warnings.allSatisfy { log.looksLikeOneProber && $0.hasSuffix("--node-column none") }, "\(warnings)")
    }

    @Test(arguments: ["unit:a@,seq:#", "seq:#,unit:a@", "/beat/a@/#"])
    func `asks for a group if several nodes hide inside a word`(form: String) {
        let log = MadeTable(nil) {
            "\($0.iso) INFO heartbeat "
                + form.replacing("@", with: "\($0.node + 1)").replacing("#", with: "\($0.number)")
        }
        #expect(log.read().summary?.doubts.first?.contains("--pattern") == true)
        log.read(TraceOptions(pattern: #"[:/]a(\d)"#)).expect()
    }

    @Test func `is passed by the column with which the nodes keep a pace, whatever its name says`() {
        MadeTable("time,type") { "\($0.iso),\($0.name)" }.read().expect()
    }

    @Test func `names two columns if the nodes need both`() {
        let table = MadeTable("time,type,region", Beat.made(nodes: 4, each: 40)) {
            "\($0.iso),t\($0.node / 2),r\($0.node % 2)"
        }
        #expect(table.read().says("--node-column type,region"))
    }

    @Test(arguments: seeds(20, quickly: 2)) func `accepts a sender with much jitter`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let beats = (0..<200).map {
            Beat(node: 0, number: $0, row: $0, milliseconds: $0 * 30_000 + .random(in: 0..<30_000, using: &random))
        }
        MadeTable("time,host", beats) { "\($0.iso),\($0.name)" }.read().expect(beats)
    }

    @Test func `does not arise from readings, which never name nodes`() {
        let table = MadeTable("Time,worker1,worker2", Beat.ofOneNode) {
            "\($0.iso),\($0.number / 10 == 2 ? "" : "0.\($0.row % 7)1"),\($0.row % 9).25"
        }
        #expect(table.read().nodes == ["worker1", "worker2"])
    }

    /// `#` counts, `@` goes round, `%` is random, `&` is a random state, and `~` is a clock.
    @Test(arguments: [
        "node:a1,seq:#", "seq:@,uptime:#", "#", "%", "queue:%,seq:#", "in @ms", "load:0.@,seq:#",
        "state:&,seq:#",
        "clock:~", "on pool-1-thread-@",
    ])
    func `has no doubt about counters, amounts, and states`(form: String) {
        var random = SplitMix64(seed: 1)
        let log = MadeTable(nil, Beat.ofOneNode) { beat in
            let values = [
                ("#", "\(beat.number)"), ("@", "\(beat.number % 4)"), ("%", "\(Int.random(in: 1...3, using: &random))"),
                ("&", Bool.random(using: &random) ? "idle" : "busy"), ("~", beat.written("%T")),
            ]
            return values.reduce("\(beat.iso) INFO heartbeat " + form) { $0.replacing($1.0, with: $1.1) }
        }
        log.read().expect(Beat.ofOneNode)
    }
}

@Suite struct `The table of nodes` {
    @Test(arguments: seeds(60, quickly: 6)) func `has the counts and gaps of the file`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let (good, bad) = [("UP", "DOWN"), ("12.5", "-1"), ("SLOW", "timeout")].randomElement(using: &random)!
        var text = "time_ms,host,\(good == "12.5" ? "rtt" : "note")\n"
        var heard: [[Int]] = [[], [], []]
        let start = Int.random(in: 0...20, using: &random)
        for time in 0..<300 {
            for node in 0..<3 {
                let answers = node == 0 ? time >= start : node == 1 && Int.random(in: 0...9, using: &random) > 0
                let instant = time * 1000 + node * 100 + .random(in: 0...50, using: &random)
                text += "\(instant),unit-\(node),\(answers ? good : bad)\n"
                if answers { heard[node].append(instant) }
            }
        }
        let nodes = try #require(Reading(text).summary).nodes.sorted { $0.name < $1.name }
        #expect(
            nodes.map(\.heartbeats) == heard.map(\.count) && nodes.map(\.failedChecks) == heard.map { 300 - $0.count })
        #expect((nodes[0].failedSince == nil) == (start == 0) && nodes[2].usualGap == nil)
        for (node, times) in zip(nodes, heard.prefix(2)) {
            let gaps = zip(times.dropFirst(), times).map { Double($0 - $1) / 1000 }
            let sorted = gaps.sorted()
            #expect(
                node.longestGap == sorted.last
                    && times[gaps.firstIndex(of: node.longestGap)!] * 1_000_000 == node.startOfLongestGap)
            for (share, found) in [(0.5, node.usualGap), (0.99, node.gapP99)] {
                #expect(
                    abs(try #require(found) / sorted[Int((share * Double(sorted.count)).rounded(.up)) - 1] - 1) < 0.004)
            }
        }
    }
}
