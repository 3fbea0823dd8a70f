import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiWatching
import Testing

@testable import PhiCommands

private func node(
    _ title: String, _ state: String = "trusted", isLate: Bool = false, incarnation: UInt32 = 1
) -> NodesAnswer.Node {
    let names = title.split(separator: "/").map(String.init)
    let level = NodesAnswer.Node.AtLevel(
        state: state, since: Timestamp(unixNanoseconds: 60_000_000_000), secondsLeft: state == "trusted" ? 2 : nil,
        thresholdSeconds: 3)
    return NodesAnswer.Node(
        group: names[0], node: names[1], key: title, state: state, late: isLate, incarnation: incarnation, life: 1,
        restarts: 0, sequence: 9, phi: 1.5, silenceSeconds: 0.25, expectedSeconds: 1, missing: 0, discarded: 0,
        samples: 9, labels: [:], levels: ["suspect": level])
}

/// The cells of a line with one space between them, and without the colours of a terminal.
private func words(_ line: String) -> String {
    line.replacing(/\e\[\d+m/, with: "").split(separator: " ").joined(separator: " ")
}

@Suite struct `Aligned rows` {
    @Test func `have columns as wide as their widest cell, and no spaces at the end`() {
        #expect(aligned([["A", "φ", "C"], ["long", "12", ""]]) == ["A     φ   C", "long  12"])
        #expect(aligned([]).isEmpty)
    }
}

@Suite struct `The table of phi status` {
    private let table = StatusTable(
        levels: ["suspect"], times: TimeText(isUTC: true, today: Timestamp(unixNanoseconds: 0)))
    private let fleet = [
        node("app/a"), node("db/db-10", "suspected"), node("db/db-1", isLate: true), node("db/db-2", "suspected"),
    ]

    @Test func `lists what needs attention, the most urgent first, and then the groups`() {
        #expect(
            table.lines(fleet).map(words) == [
                "NODE φ THRESHOLD LEVEL SUSPECT SILENT INTERVAL MISSING",
                "db/db-2 1.5 - suspected, since 00:01:00 UTC 250 ms 1 s 0",
                "db/db-10 1.5 - suspected, since 00:01:00 UTC 250 ms 1 s 0",
                "db/db-1 1.5 - late, timeout in 2 s 250 ms 1 s 0",
                "group db: 3 nodes, 2 suspected, 1 late", "group app: 1 node, 1 trusted",
            ])
    }

    @Test func `has only totals for a healthy fleet`() {
        #expect(table.lines([node("app/a"), node("app/b", "left")]) == ["group app: 2 nodes, 1 trusted, 1 left"])
    }

    @Test func `counts the nodes beyond its limit`() {
        var table = table
        (table.listsAll, table.limit) = (true, 1)
        #expect(table.lines(fleet)[2] == "… and 3 more nodes")
    }

    @Test func `escapes names, and shows no state that it does not know`() {
        var table = table
        table.listsAll = true
        #expect(words(table.lines([node("a\u{7}/b", "dancing")])[1]).hasPrefix("a\\u{7}/b 1.5 - - 250 ms"))
    }
}

@Suite struct `The table of several detectors` {
    private struct Unreachable: Error {}

    /// - Parameter opinions: Of three detectors; nil for one that does not answer.
    private func table(_ opinions: [[NodesAnswer.Node]?]) throws -> OpinionTable {
        let detectors = try opinions.indices.map {
            try VantagePoint(events: Endpoint("ipc://e\($0)"), control: Endpoint("ipc://c\($0)"))
        }
        let reports = opinions.map { nodes -> Result<StatusReport, any Error> in
            guard let nodes else { return .failure(Unreachable()) }
            let service = StatusAnswer(
                epoch: 1, sequence: 1, uptimeSeconds: 1, levels: [.init(name: "suspect", policy: "phi=8")],
                nodes: nodes.count, heartbeats: [:], malformed: [:], timestampUncertaintySeconds: 0, endpoints: [:])
            return .success(StatusReport(service: service, nodes: nodes))
        }
        return OpinionTable(of: try Quorum(of: detectors), reports)
    }

    @Test func `lists the nodes in doubt, the most suspected first`() throws {
        let table = try table([
            [node("a/x", "suspected"), node("a/y", "suspected"), node("a/z")],
            [node("a/x"), node("a/y", "suspected"), node("a/z")], [node("a/x"), node("a/z")],
        ])
        let lines = table.lines(listsAll: false, states: [], limit: nil).map(words)
        #expect(lines[0] == "1 ipc://e0: 3 nodes")
        #expect(
            lines[4...] == [
                "NODE SUSPECTED BY 1 2 3", "a/y 2 of 3 suspected suspected -", "a/x 1 of 3 suspected trusted trusted",
            ])
        #expect(table.exitStatus == 1)
    }

    @Test func `does not add suspicions of different incarnations`() throws {
        let opinions = [[node("a/x", "suspected")], [node("a/x", "suspected", incarnation: 2)], [node("a/x")]]
        #expect(try table(opinions).exitStatus == 0)
    }

    @Test(arguments: [(0, 0), (1, 1), (2, 2)] as [(Int, Int32)])
    func `has an exit status that says whether a quorum answered`(silent: Int, status: Int32) throws {
        let table = try table((0..<3).map { $0 < silent ? nil : [node("a/x")] })
        #expect(table.exitStatus == status)
        #expect(table.lines(listsAll: false, states: [], limit: nil).last == "no node needs attention")
    }
}

@Suite struct `The table of phi top` {
    private let figures = """
        "state":"trusted","share":0.25,"phi":1.26,"silence_seconds":0.5,"seconds_left":1.5,"expected_seconds":1,\
        "jitter_seconds":0.00002,"gaps_seconds":[1,2,3,4],"since":"1970-01-01T00:30:00Z"
        """

    private func line(of node: String, _ fields: String, width: Int?, hasUnicode: Bool) throws -> String {
        let overview = try OverviewAnswer(of: [node], fields: fields)
        return TopTable(overview, width: width, text: TerminalText(hasUnicode: hasUnicode)).line(overview.nodes[0])
    }

    @Test(arguments: [(true, "20µs 0.0% ⣠⣾"), (false, "20us 0.0% _-=#")])
    func `has short figures, in ASCII where the terminal needs it`(hasUnicode: Bool, middle: String) throws {
        #expect(
            try words(line(of: "a", figures, width: nil, hasUnicode: hasUnicode))
                == "edge/a 25% 1.3 - 500ms in 1.5s 1.0s \(middle) 30m")
    }

    @Test func `caps huge figures, and marks missing ones`() throws {
        let fields = #""state":"held","share":1e300,"phi":1e300,"gaps_seconds":[]"#
        #expect(
            try words(line(of: "a", fields, width: nil, hasUnicode: true)) == "edge/a over >999 - - held - - 0.0% - -")
    }

    @Test func `keeps the reason at 80 columns, and reads well for a daily job`() throws {
        let fields = """
            "state":"suspected","down":true,"silence_seconds":129600,"expected_seconds":86400,"gaps_seconds":[],\
            "since":"1970-01-01T00:51:18Z","reason":"its connection closed without a goodbye"
            """
        #expect(
            try words(line(of: "a", fields, width: 79, hasUnicode: true))
                == "edge/a - - 1d12h down its connection closed without a goodbye")
    }

    @Test func `says that a node without a timeout is never suspected`() throws {
        let fields = #""state":"learning","silence_seconds":45000,"gaps_seconds":[]"#
        #expect(try words(line(of: "a", fields, width: 79, hasUnicode: true)) == "edge/a - - 12h never")
    }

    @Test func `fits the terminal by cutting the beginning of a name`() throws {
        let fields = figures + #","reason":"its connection closed without a goodbye""#
        let line = try line(of: String(repeating: "x", count: 100) + "-17", fields, width: 79, hasUnicode: true)
        #expect(line.count == 79 && line.hasPrefix("…xxx") && line.contains("x-17 ") && line.hasSuffix("closed…"))
    }

    @Test func `escapes what a name could do to a terminal, and counts wide characters twice`() {
        let text = TerminalText(hasUnicode: true)
        #expect(text.name("a b\u{1B}[2J", within: 40) == "a\\u{20}b\\u{1b}[2J")
        #expect(text.cut("東京東京", to: 6) == "東京…")
        #expect(text.wrap("one two three", to: 7) == ["one two", "three"])
    }
}
