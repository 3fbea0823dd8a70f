import Foundation
import PhiTestSupport
import PhiTraces
import Testing

@Suite struct `The columns of a table` {
    private static let misleading: [MadeTable] = [
        MadeTable("id,host,received_at") { "\($0.row),\($0.name),\($0.iso)" },
        MadeTable("timestamp,namespace,pod") { "\($0.iso),shop-\($0.node % 2),\($0.name)" },
        MadeTable("ts,dst_ip,src_ip") { "\($0.seconds),10.0.0.\($0.row % 2),10.0.1.\($0.node)" },
        MadeTable("Zeitpunkt;Standort;Wert") { "\($0.iso);Halle \($0.node);2\($0.row % 7),5" },
        MadeTable("time,host,topic") { "\($0.iso),collector,fleet/\($0.name)" },
        MadeTable("time,host,floor") { "\($0.iso),collector,\(["cellar", "ground", "roof"][$0.node])" },
        MadeTable("time,device") { "\($0.iso),4.\($0.node + 1)" },
        MadeTable("timestamp,message_id,count") { "\($0.seconds),\(256 << $0.node),1" },
        MadeTable("host,rx_bytes,tx_power,no2,timestamp") {
            "\($0.name),\($0.row * 1500),14,\($0.row * 7 % 11),\($0.iso)"
        },
        MadeTable("No.,Time,Source") { "\($0.row),\($0.milliseconds / 1000).\($0.fraction),\($0.name)" },
        MadeTable("date,host,time") { "\($0.iso),\($0.name),\($0.row * 37 % 23).5" },
        MadeTable("sender,boot_time,last_seen") { "\($0.name),2025-01-0\($0.node + 1) 08:00:00,\($0.iso)" },
    ]
    @Test(arguments: misleading) func `are chosen by their contents as well as their names`(table: MadeTable) {
        table.read().expect()
    }

    @Test func `are separated by a comma between the number of a node and a time`() {
        MadeTable(nil) { "door \($0.node + 1),\($0.unixMilliseconds)" }.read().expect()
        MadeTable(nil) { "hall 2 door \($0.node + 1),\($0.unixMilliseconds)" }.read().expect()
        MadeTable(nil) { "door \($0.node + 1),\($0.milliseconds)" }.read(TraceOptions(unit: .milliseconds)).expect()
    }

    @Test func `have no nodes in the readings of a sensor`() {
        let table = MadeTable("time,sensor", Beat.ofOneNode) { "\($0.iso),20.\($0.row * $0.row % 19 % 4 + 1)" }
        table.read().expect(Beat.ofOneNode)
    }

    private static let times: [MadeTable] = [
        MadeTable("Time (ms),Node") { "\($0.milliseconds),\($0.name)" },
        MadeTable("timestampUs,node") { "\($0.milliseconds)000,\($0.name)" },
        MadeTable("time,node") { "\($0.milliseconds) ms,\($0.name)" },
        MadeTable("time_ms;node") {
            ($0.milliseconds < 1000 ? "\($0.milliseconds)" : "\($0.milliseconds / 1000).\($0.fraction)") + ";\($0.name)"
        },
        MadeTable("millis,node") { "\($0.milliseconds),\($0.name)" },
        MadeTable("Elapsed [min],node") { "\(Double($0.milliseconds) / 60_000),\($0.name)" },
        MadeTable("ts,node") { "\($0.unixMilliseconds),\($0.name)" },
        MadeTable("%time,node") { "\($0.unixMilliseconds)000000,\($0.name)" },
        MadeTable("time_ms,node") {
            "\"\($0.milliseconds < 1000 ? "\($0.milliseconds)" : "\($0.milliseconds / 1000),\($0.fraction)")\",\($0.name)"
        },
        MadeTable("ts;node") { "1.742.216.\(707 + $0.milliseconds / 1000),\($0.fraction);\($0.name)" },
        MadeTable("sec,nanosec,node") {
            "\($0.unixMilliseconds / 1000),\($0.milliseconds % 1000 * 1_000_000),\($0.name)"
        },
        MadeTable("Time,Date,node") { "\($0.written("%T")).\($0.fraction),\($0.written("%d/%m/%Y")),\($0.name)" },
        MadeTable("date,time,node") { "\($0.written("%Y%m%d,%H%M%S")).\($0.fraction),\($0.name)" },
        MadeTable("year,month,day,hour,minute,second,node") {
            "\($0.written("%Y,%m,%d,%H,%M,%S")).\($0.fraction),\($0.name)"
        },
    ]
    @Test(arguments: times) func `have times in many forms and units`(table: MadeTable) { table.read().expect() }

    @Test func `may have the day numbers of a spreadsheet`() {
        let table = MadeTable("Time,Host") { "\(Double($0.unixMilliseconds) / 86_400_000 + 25_569),\($0.name)" }
        table.read().expect(warning: "--unit s")
        table.read(TraceOptions(unit: .days)).expect()
        #expect(table.read().rows.first?.arrival == 1_742_216_707_000_000_000)
    }

    private static let checks: [MadeTable] = [
        ("status", "UP", "DOWN"), ("success", "True", "False"), ("up", "1", "0"), ("status_code", "200", "503"),
        ("result", "Reply", "Request timed out"), ("error", "", "connection reset"), ("packet_loss", "0%", "100%"),
        ("Befund", "ok", "fail"), ("state", "off", "unavailable"),
    ].map { (name: String, good: String, bad: String) in
        MadeTable("time,host,\(name)") { "\($0.iso),\($0.name),\($0.number < 30 ? good : bad)" }
    }
    @Test(arguments: cases(checks, quicklyOneIn: 3)) func `may mark failed checks, which are no heartbeats`(
        table: MadeTable
    ) {
        let reading = table.read()
        reading.expect(Beat.all.filter { $0.number < 30 })
        #expect(reading.summary?.dropped == [.failedCheck: 30])
        table.read(TraceOptions(statusColumn: "none")).expect()
    }

    @Test func `may each be a node`() {
        let table = MadeTable("Time,web,db", Beat.ofOneNode) {
            "\($0.iso),1,\($0.number < 20 ? "1" : $0.number < 30 ? "0" : "")"
        }
        table.read().expect(Beat.ofOneNode, warning: "--node-column headers")
        let reading = table.read(TraceOptions(nodeColumn: "headers"))
        #expect(reading.nodes == ["web", "db"] && reading.rows.count == 60)
        #expect(Reading(table.text.replacing("web,db", with: "web-1,web-2")).rows == reading.rows)
    }

    private static let states: [MadeTable] = [
        MadeTable("time,mode", Beat.ofOneNode) { "\($0.iso),\($0.number / 7 % 2 == 0 ? "eco" : "boost")" },
        MadeTable("time,mood", Beat.ofOneNode) {
            "\($0.iso),\([3, 5, 14, 17, 31, 36].contains($0.row) ? "odd" : "fine")"
        },
        MadeTable("time,weather", Beat.ofOneNode) {
            "\($0.iso),\(["sun", "rain", "fog"][$0.row * $0.row * 7 % 19 % 3])"
        },
    ]
    @Test(arguments: states) func `have states, which are no nodes`(table: MadeTable) {
        table.read().expect(Beat.ofOneNode)
    }

    private static let doubtful: [(MadeTable, String)] = [
        (MadeTable("time,node") { "\($0.milliseconds),\($0.name)" }, "--unit"),
        (MadeTable("time,host") { "1.74222E+09,\($0.name)" }, "the interval is 0"),
        (MadeTable("time,host") { "\($0.written("%F %H:%M")),\($0.name)" }, "too few digits"),
        (MadeTable("time,source") { "\($0.iso),10.0.0.1:\(5000 + $0.row)" }, "--node-column"),
        (MadeTable("time,host,sensor") { "\($0.iso),\($0.name),s\($0.number % 2)" }, "--node-column"),
        (MadeTable("time,host,status") { "\($0.iso),\($0.name),\($0.number < 30 ? 1 : 0)" }, "--status-column"),
        (MadeTable(nil) { "\($0.iso),\($0.name),\($0.number < 30)" }, "--status-column"),
        (MadeTable("time,host,status") { "\($0.iso),\($0.name),down" }, "no heartbeats"),
        (MadeTable("seq,time,host") { "\($0.row),\($0.iso),\($0.name)" }, "--sequence-column"),
        (MadeTable("host,position") { "\($0.name),\($0.milliseconds)" }, "--time-column"),
        (MadeTable("time_ms,host") { "\($0.milliseconds % 120_000),\($0.name)" }, "split the file"),
    ]
    @Test(arguments: doubtful) func `are not guessed silently where that is not safe`(table: MadeTable, words: String) {
        let reading = table.read()
        #expect(
            reading.says(words) || words.hasSuffix("-column") && reading.shows(),
            "\(reading.error as Any) \(reading.summary as Any)")
    }

    @Test func `are those that options name`() {
        let table = MadeTable("time,host,a,b,Tick Count,c") {
            "\($0.row),x,\($0.node / 2),\($0.node % 2),\($0.milliseconds),\($0.number * 2)"
        }
        let options = TraceOptions(
            unit: .milliseconds, timeColumn: "tick_count", nodeColumn: "a,4", sequenceColumn: "c")
        let reading = table.read(options)
        #expect(reading.nodes == ["0/0", "0/1", "1/0"])
        #expect(reading.rows.map(\.sequence) == Beat.all.map { Int64($0.number * 2) })
        #expect(reading.rows.map(\.arrival) == Beat.all.map { Int64($0.milliseconds) * 1_000_000 })
        #expect(
            table.read(TraceOptions(nodeColumn: "pod")).says(
                #"--node-column "pod" names no column: the columns are "time""#))
    }

    @Test func `are named in the summary`() throws {
        let table = MadeTable("id;host;seq;at_ms;status", Beat.all.reversed()) {
            "\($0.row);\($0.name);\($0.number);\($0.milliseconds);\($0.row == 7 ? "down" : "up")"
        }
        let summary = try #require(table.read().summary)
        #expect(
            summary.facts.map(\.value) == [
                "table with semicolons",
                #"time "at_ms" in milliseconds; node "host"; sequence "seq"; status "status"; ignored "id""#,
                "119 used after sorting; dropped: 1 failed check",
            ])
        let object = try #require(
            try JSONSerialization.jsonObject(with: JSONEncoder().encode(summary)) as? [String: Any])
        #expect(object["rows_used"] as? Int == 119 && object["unit"] as? String == "ms")
        #expect((object["rows_dropped"] as? [String: Int])?.filter { $0.value > 0 } == ["failed_check": 1])
    }
}
