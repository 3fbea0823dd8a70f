import PhiAccrual
import PhiTestSupport
import PhiTraces
import Testing

@Suite struct `A log that is read as one node` {
    /// Two nodes that take turns so evenly that they look like one.
    private static let even = (0..<80).map { Beat(node: $0 % 2, number: $0 / 2, row: $0, milliseconds: $0 * 3000) }

    private static func logs(_ beats: [Beat], _ message: (Beat) -> String) -> [MadeTable] {
        [
            MadeTable(nil, beats) { "\($0.iso) INFO \(message($0))" },
            MadeTable(nil, beats) { "\($0.iso) gateway app[812]: \(message($0))" },
            MadeTable(nil, beats) { #"{"time":"\#($0.iso)","msg":"\#(message($0))"}"# },
        ]
    }

    @Test(
        arguments: cases(
            ["node:a@,seq:#", "node=a@,seq=#", "seq:#,node:a@", "/beat/a@/#", "id:@,seq:#"], quicklyOneIn: 3),
        [true, false])
    func `asks for a group if names take turns inside a word`(form: String, isEven: Bool) {
        let beats = isEven ? Self.even : Beat.all
        let logs = Self.logs(beats) {
            "heartbeat " + form.replacing("@", with: "\($0.node + 1)").replacing("#", with: "\($0.number)")
        }
        for log in logs {
            #expect(log.read().says("group in --pattern"), "\(log.testDescription)")
            log.read(TraceOptions(pattern: #"(?:[:=/]a|id:)(\d)"#)).expect(beats)
        }
    }

    @Test(arguments: ["Heartbeat from @", "Worker @ reported in", "ping @", "Heartbeat to @ acknowledged"])
    func `names the column in which numbers take turns`(form: String) throws {
        for log in Self.logs(Self.even, { form.replacing("@", with: "\($0.node + 1)") }) {
            let warning = try #require(log.read().summary?.warnings.first, "\(log.testDescription)")
            let column = try #require(warning.firstMatch(of: /--node-column "(.+)"/)).1
            log.read(TraceOptions(nodeColumn: String(column))).expect(Self.even)
            #expect(!log.read(TraceOptions(nodeColumn: "none")).says("one node"))
        }
    }

    /// `#` counts, `@` goes round, `%` is random, `&` is a random state, and `~` is a clock.
    @Test(arguments: [
        "node:a1,seq:#", "seq:@,uptime:#", "#", "%", "queue:%,seq:#", "rtt:@,seq:#", "in @ ms", "in @ms",
        "load:0.@,seq:#",
        "state:&,seq:#", "is:&,seq:#", "clock:~", "on pool-1-thread-@",
    ])
    func `has no doubt about counters, amounts, and states`(form: String) {
        var random = SplitMix64(seed: 1)
        let logs = Self.logs(Beat.ofOneNode) { beat in
            let values = [
                ("#", "\(beat.number)"), ("@", "\(beat.number % 4)"), ("%", "\(Int.random(in: 1...3, using: &random))"),
                ("&", Bool.random(using: &random) ? "idle" : "busy"), ("~", beat.written("%T")),
            ]
            return values.reduce("heartbeat " + form) { $0.replacing($1.0, with: $1.1) }
        }
        for log in logs {
            let reading = log.read()
            #expect(reading.nodes.count == 1 && !reading.says("take turns"), "\(log.testDescription)")
        }
    }
}
