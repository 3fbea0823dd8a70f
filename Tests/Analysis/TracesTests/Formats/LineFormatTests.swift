import PhiTraces
import Testing

/// One of 60 heartbeats of three nodes that take turns, one each second from 2025-03-17 13:05:00 UTC on.
struct LoggedBeat {
    let index: Int

    static let all = (0..<60).map(LoggedBeat.init)

    /// 1, 2, or 3.
    var node: Int { index % 3 + 1 }
    var unix: Int { 1_742_216_700 + index }

    /// Replaces `$N` (the node), `$S` (the second), `$U` (Unix time), `$I` (the index), and `$Q` (the node's sequence number).
    func filling(_ form: String) -> String {
        form.replacing("$N", with: "\(node)").replacing("$S", with: (index < 10 ? "0" : "") + "\(index)")
            .replacing("$U", with: "\(unix)").replacing("$I", with: "\(index)").replacing("$Q", with: "\(index / 3)")
    }

    static func lines(_ form: String) -> String { all.map { $0.filling(form) + "\n" }.joined() }
}

extension Reading {
    /// Expects all heartbeats of `LoggedBeat`, a second apart.
    func expectBeats(of name: String, as format: String, sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(
            error == nil && summary?.format == format, "\(error as Any), \(summary as Any)",
            sourceLocation: sourceLocation)
        #expect(nodes == LoggedBeat.all.prefix(3).map { $0.filling(name) }, sourceLocation: sourceLocation)
        #expect(rows.map(\.node) == LoggedBeat.all.map { $0.node - 1 }, sourceLocation: sourceLocation)
        let seconds = rows.map { Double($0.arrival - rows[0].arrival) / 1e9 }
        #expect(seconds == LoggedBeat.all.map { Double($0.index) }, sourceLocation: sourceLocation)
    }
}

@Suite struct `A log` {
    @Test(arguments: [
        ("2025-03-17T13:05:$S+0000 fleet/u$N/state on", "fleet/u$N/state"), ("$U.000000000 /u$N [1 $I]", "/u$N"),
        ("Mar 17 13:05:$S u$N agent[1$I]: heartbeat", "u$N"), ("<34>1 2025-03-17T13:05:$SZ u$N app - - hi", "u$N"),
        ("2025-03-17 13:05:$S,000 - app - INFO - heartbeat from u$N seq=$Q", "u$N"),
        ("2025-03-17 13:05:$S.000 | INFO     | m:f:1 - heartbeat u$N", "u$N"), ("[13:05:$S INF] u$N is here", "u$N"),
        ("[INFO] [$U.000000] [u$N]: alive", "u$N"), ("[   $S.500000] u$N: tick", "u$N"),
        ("\u{1B}[32m2025-03-17 13:05:$S\u{1B}[0m u$N alive", "u$N"), ("13:05:$S.000 -> packet from node $N", "$N"),
        ("2025/03/17 13:05:$S ping from 192.0.2.$N:400$S", "192.0.2.$N"),
        (#"$U.5 beats {"node":"u$N"}"#, "u$N"), (#"time="2025-03-17T13:05:$SZ" level=info msg="a b" node=u$N"#, "u$N"),
    ]) func `has a heartbeat on each line`(form: String, name: String) {
        Reading("-- Boot 1 --\n" + LoggedBeat.lines(form)).expectBeats(of: name, as: "log")
    }

    @Test(arguments: [
        "ERROR u1 is here", "u1 is DOWN", "u1 ping failed: no route", "u1 gave no answer", "u1 state=offline",
    ])
    func `has none on a line that reports a failure`(message: String) {
        let text =
            LoggedBeat.lines("13:05:$S u$N ok, 0 lost, no error, timeout 5s") + "13:06:00 \(message)\n  at line 7\n"
        let reading = Reading(text)
        reading.expectBeats(of: "u$N", as: "log")
        #expect(reading.summary?.dropped == [.otherKind: 1, .noTime: 1])
        #expect(
            Reading(text, options: TraceOptions(nodeColumn: "2", statusColumn: "none")).summary?.dropped[.failedCheck]
                == nil)
    }

    @Test func `may have zeros after a power cut`() {
        Reading(LoggedBeat.lines("13:05:$S u$N up").replacing("13:05:50", with: "\0\0\0\013:05:50")).expectBeats(
            of: "u$N", as: "log")
    }

    @Test func `keeps a node that is named like a zone`() {
        let text = LoggedBeat.all.map {
            $0.filling("2025-03-17 13:05:$S \(["WEST", "NORTH", "SOUTH"][$0.node - 1]) tick\n")
        }
        let reading = Reading(text.joined())
        #expect(reading.nodes == ["WEST", "NORTH", "SOUTH"] && reading.summary?.wasSorted == false)
    }

    @Test(arguments: [("", "13:05:$S,u$N"), ("", "13:05:$S\tu$N a"), ("time host load\n", "2025-03-17 13:05:$S u$N 5")])
    func `is not seen in a table`(header: String, form: String) {
        #expect(Reading(header + LoggedBeat.lines(form)).summary?.format == "table")
    }
}

@Suite struct `JSON with an object for each arrival` {
    @Test(arguments: [
        (#"{"time":"2025-03-17T13:05:$SZ","host":"u$N","ok":true}"#, "u$N"),
        (
            #" { "a" : [{"}": "\"]"}], "ts" : $U000 , "host" : { "name" : "\u00e9\ud83d\ude00\/$N\n" }, "b": null },"#,
            "é😀/$N"
        ),
        (#"{"tst":"2025-03-17T13:05:$S.000000Z+0000","topic":"u/$N","payload":{"temp":$I}}"#, "u/$N"),
        (#"{"__SEQNUM":"$I","__MONOTONIC_TIMESTAMP":"$I","__REALTIME_TIMESTAMP":"$U000000","_HOSTNAME":"u$N"}"#, "u$N"),
        (#"{"__REALTIME_TIMESTAMP":"$U000000","_HOSTNAME":"gw","_SYSTEMD_UNIT":"u$N.service"}"#, "u$N.service"),
    ]) func `may have one on each line`(form: String, name: String) {
        let reading = Reading(LoggedBeat.lines(form))
        reading.expectBeats(of: name, as: "json_lines")
        #expect(reading.summary?.columns?.sequence == nil)
    }

    @Test func `loses only the lines that are damaged`() {
        let deep = String(repeating: #"{"a":"#, count: 5000)
        let reading = Reading(LoggedBeat.lines(#"{"time":$U,"host":"u$N"}"#) + "\(deep)\n{\"time\" 1}\n{\"time\":17")
        reading.expectBeats(of: "u$N", as: "json_lines")
        #expect(reading.summary?.dropped == [.unreadable: 2, .incomplete: 1])
    }

    @Test func `may be an array, or indented`() {
        let objects = LoggedBeat.all.map { $0.filling("{\n \"time\": $U,\n \"host\": \"u$N\"\n}") }
        Reading(objects.joined(separator: "\n")).expectBeats(of: "u$N", as: "json")
        Reading("[" + objects.joined(separator: ",").filter { $0 != "\n" } + "]").expectBeats(of: "u$N", as: "json")
    }

    @Test(arguments: [
        #"{"data":[{"time":1},{"time":2}]}"#, "{\n\"data\": [{\"time\":1}]\n}", "[1,2,3]", "[\n[1,2],\n[3,4]\n]",
    ])
    func `is refused with the command that converts it if it has another shape`(text: String) {
        #expect(Reading(text).error?.reason.contains("jq -c") == true)
    }
}

@Suite struct `Output of candump` {
    @Test(arguments: [
        "($U.000000) can0 70$N#05", "($U.000000) can0 70$N##1112233 R", " (0$S.000000)  can0  70$N   [1]  05",
        " (2025-03-17 13:05:$S.000000)  can0  TX - -  70$N  [03]  11 22 33",
    ]) func `has a node for each identifier`(form: String) {
        Reading(LoggedBeat.lines(form)).expectBeats(of: "70$N", as: "candump")
    }

    @Test func `tells buses apart, and leaves out errors and requests`() {
        let frames = ["can0 701#05", "can1 701#05", "can0 702#R", "can0 20000004#00", "can0 18FEF100#01"]
        let reading = Reading(frames.map { "(1742216707.000000) \($0)\n" }.joined())
        #expect(reading.nodes == ["701", "can1/701", "18FEF100"] && reading.summary?.dropped == [.otherKind: 2])
    }

    @Test func `needs times`() {
        #expect(Reading(LoggedBeat.lines("  can0  70$N   [1]  05")).error?.reason.contains("candump -l") == true)
    }
}

@Suite struct `An access log` {
    @Test(arguments: [
        #"192.0.2.$N - - [17/Mar/2025:13:05:$S +0000] "GET /up HTTP/1.1" 200 2 "-" "a \"b\"""#,
        #"example.org:443 192.0.2.$N - ann [17/Mar/2025:14:05:$S +0100] "GET / HTTP/1.1" 304 -"#,
        #"Mar 17 13:05:$S gw nginx[7]: 192.0.2.$N - - [17/Mar/2025:13:05:$S +0000] "GET / HTTP/1.1" 200 2"#,
        #"192.0.2.$N, 10.0.0.1 - - [17/Mar/2025 13:05:$S] "GET / HTTP/1.1" 204 -"#,
    ]) func `has a node for each client, and no heartbeat for an error`(form: String) {
        let reading = Reading(
            LoggedBeat.lines(form) + #"192.0.2.1 - - [17/Mar/2025:13:06:00 +0000] "GET / HTTP/1.1" 503 2"#)
        reading.expectBeats(of: "192.0.2.$N", as: "access_log")
        #expect(reading.summary?.dropped == [.failedCheck: 1])
    }

    @Test func `may have its nodes in the path`() {
        let text = LoggedBeat.lines(#"10.0.0.1 - - [17/Mar/2025:13:05:$S +0000] "GET /u$N?n=$I HTTP/1.1" 200 2"#)
        Reading(text, options: TraceOptions(nodeColumn: "path")).expectBeats(of: "/u$N", as: "access_log")
    }
}

@Suite struct `A file that Phi does not read` {
    @Test(arguments: [
        ("PK\u{3}\u{4}\u{14}\0[Content_Types].xml", "soffice"), ("PK\u{3}\u{4}\u{14}\0a.csv", "unzip"),
        ("#ROSBAG V2.0\n", "rostopic"), ("\u{89}MCAP0\r\n", "mcap cat"), ("SQLite format 3\0", "sqlite3"),
        ("(\u{B5}/\u{FD}$", "zstd -dc"),
    ]) func `is named with the command that converts it`(start: String, command: String) {
        #expect(Reading(start.unicodeScalars.map { UInt8($0.value) }).error?.reason.contains(command) == true)
    }
}
