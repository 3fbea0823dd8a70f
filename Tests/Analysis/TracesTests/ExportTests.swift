import PhiTraces
import Testing

@Suite struct `The exports of other programs` {
    private static let early = Beat.all.filter { $0.number < 30 }

    private static let ordinary: [MadeTable] = [
        MadeTable("time,host,area_code") { "\($0.iso),\($0.name),\([212, 415, 303][$0.node])" },
        MadeTable("time,host,timeout") { "\($0.iso),\($0.name),30s" },
        MadeTable("time,host,status") { "\($0.iso),\($0.name),unknown" },
        MadeTable("node,time") { "#\($0.node),\($0.iso)" },
        MadeTable("time,destination,bytes") { "\($0.iso),\($0.name),64" },
        MadeTable("itemid,clock") { "\(2300 + $0.node),\($0.seconds)" },
        MadeTable("시간,장치") { "\($0.written("%F 오후 %-I:%M:%S")).\($0.fraction),\($0.name)" },
        MadeTable("时间,设备") { "\($0.written("%Y/%-m/%d 下午%-I:%M:%S")).\($0.fraction),\($0.name)" },
        MadeTable("日時,機器") { "\($0.written("%Y年%-m月%d日 %H時%M分%S")).\($0.fraction)秒,\($0.name)" },
        MadeTable(nil) { "[\($0.name)] [INFO] [\($0.seconds)] [talker]: heartbeat \($0.number)" },
        MadeTable(nil) {
            #"{"log":"beat from \#($0.name) seq=\#($0.number)\n","stream":"stdout","time":"\#($0.iso)"}"#
        },
    ]
    @Test(arguments: ordinary) func `are read as a clean file is`(table: MadeTable) { table.read().expect() }

    private static let checks: [MadeTable] =
        [
            ("Status", "Success", "DestinationHostUnreachable"), ("Status", "OK", "Fehler"),
            ("error_message", "", "connection reset"), ("level", "info", "error"), ("http_code", "200", "503"),
            ("state", "OK", "CRITICAL"), ("temperature", "20.5", "unavailable"), ("state", "21.5", "unknown"),
            ("state", "on", "Unknown"),
        ].map { (name: String, good: String, bad: String) in
            MadeTable("time,host,\(name)") { "\($0.iso),\($0.name),\($0.number < 30 ? good : bad)" }
        } + [
            MadeTable(nil) { "[pod/\($0.name)/app] \($0.iso) \($0.number < 30 ? "beat sent" : "check failed")" },
            MadeTable(nil) { "\($0.name)  | \($0.iso) \($0.number < 30 ? "beat sent" : "error: no route")" },
            MadeTable(nil) { "[\($0.seconds)] HOST ALERT: \($0.name);\($0.number < 30 ? "UP" : "DOWN");HARD" },
        ]
    @Test(arguments: checks) func `may mark failed checks`(table: MadeTable) { table.read().expect(Self.early) }

    @Test(arguments: [
        ("value", "1", "0"), ("value", "0.5", "null"), ("exit_code", "0", "7"), ("value", "12.5", "null"),
        ("value", "200", "000"),
    ])
    func `may have values that only the user knows as failures`(name: String, good: String, bad: String) {
        let table = MadeTable("time,host,\(name)") { "\($0.iso),\($0.name),\($0.number < 30 ? good : bad)" }
        #expect(table.read().says("--status-column") || table.read().shows(column: name))
        table.read(TraceOptions(statusColumn: name)).expect(Self.early)
    }

    @Test(arguments: [
        (#""up{instance=""web""}","up{instance=""db""}""#, "1", "0"), ("10.0.0.1:9100,10.0.0.2:9100", "1", "0"),
        ("web-1,web-2", "12 ms", ""), ("web-1,web-2", "UP", "DOWN"),
    ])
    func `may have a column for each node`(names: String, good: String, bad: String) {
        let reading = MadeTable("Time,\(names)", Beat.ofOneNode) { "\($0.iso),\($0.number < 30 ? good : bad),\(good)" }
            .read()
        #expect(reading.nodes.count == 2 && reading.rows.count == 70 && reading.says("each column was read as a node"))
    }

    @Test(arguments: ["web-1,web-2", "db1,cache2", "a.example.org,b.example.org", "alpha,bravo"])
    func `may have a full column for each node`(names: String) {
        let table = MadeTable("Time,\(names)", Beat.ofOneNode) { "\($0.iso),\($0.number % 7).5,\($0.number % 9).5" }
        table.read().expect(Beat.ofOneNode, warning: "--node-column headers")
        #expect(table.read(TraceOptions(nodeColumn: "headers")).rows.count == 80)
    }

    @Test func `may have several measurements of one node`() {
        MadeTable("Time,temp,humidity", Beat.ofOneNode) { "\($0.iso),20.\($0.number),55.\($0.number)" }.read()
            .expect(Beat.ofOneNode)
    }

    @Test(arguments: ["%-m/%d/%Y %-I:%M:%S.# %p", "%F %T.#"])
    func `may have blanks between cells and within times`(pattern: String) {
        let table = MadeTable("\nAddress TimeStamp   StatusCode\n------- ---------   ----------") {
            "\($0.name)  \($0.written(pattern).replacing("#", with: $0.fraction)) \($0.number < 30 ? 0 : 11010)"
        }
        #expect(table.read().shows(column: "StatusCode"))
        table.read(TraceOptions(statusColumn: "StatusCode")).expect(Self.early)
    }

    @Test(arguments: [("Received PINGREQ from", "Sending PINGRESP to"), ("INFO got a ping from", "INFO sent pong to")])
    func `may have what was sent beside what was received`(received: String, sent: String) {
        let reading = MadeTable("1742216700: New connection from 192.0.2.1:5000 on port 1883.") {
            "\($0.seconds): \(received) \($0.name)\n\($0.seconds): \(sent) \($0.name)"
        }.read()
        reading.expect()
        #expect(reading.summary?.dropped == [.otherKind: 121])
    }

    @Test(arguments: ["Total,120,,", "Total,2340,,5", "Grand Total,1,1,1\nAverage,2,2,2", "Σ,2340,,#", "Summe,,,2E+20"])
    func `may end with totals`(totals: String) {
        let sum = Beat.all.reduce(0) { $0 + $1.milliseconds }
        let table = MadeTable("node,seq,sent_ns,arrival_ns", end: totals.replacing("#", with: "\(sum)000000") + "\n") {
            "\($0.name),\($0.number),,\($0.milliseconds)000000"
        }
        let reading = table.read()
        #expect(reading.error == nil && reading.nodes.count == 3 && reading.rows.count == 120)
        #expect(reading.summary?.dropped[.otherKind] == totals.split(separator: "\n").count)
        #expect(Reading(streaming: Array(table.text.utf8)).error?.needsSorting == true)
    }

    @Test func `may have a node with the name of totals`() {
        let reading = Reading(lines: "a,1,,10", "a,2,,20", "max,1,,25", "total,1,,26", "a,3,,30", "max,2,,35")
        #expect(reading.nodes == ["a", "max", "total"] && reading.rows.map(\.arrival) == [10, 20, 25, 26, 30, 35])
    }

    @Test func `may have units below the header of Phi's own format`() {
        #expect(Reading(lines: "-,#,[ns],[ns]", "a,1,,10").rows.count == 1)
        #expect(Reading(lines: ",,ms,ms", "a,1,,10").says("contradicts the header"))
    }

    @Test func `may name the node in a message`() {
        let table = MadeTable("@timestamp,@message") { "\($0.iso),heartbeat from \($0.name): number \($0.number)" }
        table.read().expect()
        table.read(TraceOptions(nodeColumn: "@message:3")).expect()
    }

    private static let doubtful: [(MadeTable, String)] = [
        (MadeTable(",elapsed,host") { "\($0.row),0 days \($0.written("%T")),\($0.name)" }, "cannot read the time"),
        (MadeTable(nil) { "\($0.name),\($0.number)" }, "--time-column"),
        (MadeTable("time,site,sensor") { "\($0.iso),s\($0.node / 2),t\($0.node % 2)" }, "--node-column"),
        (MadeTable("time,job") { "\(1_742_216_707 + 2 * $0.row),\($0.name)" }, "--node-column"),
        (MadeTable("time", Beat.ofOneNode) { "0\($0.number / 10):\($0.number % 10 * 5 + 10)" }, "minutes and seconds"),
        (MadeTable("time,host,status") { "\($0.iso),\($0.name),\($0.number < 30 ? 1 : 2)" }, "--status-column"),
        (MadeTable(nil) { "\($0.iso) \($0.name) \($0.number < 30 ? 0 : 11010)" }, "--status-column"),
        (MadeTable(nil) { "-[ RECORD \($0.row) ]---\nhost | \($0.name)\ntime | \($0.iso)" }, "psql --csv"),
        (MadeTable(nil) { "******** \($0.row). row ********\nhost: \($0.name)\ntime: \($0.iso)" }, "mysql --batch"),
        (MadeTable(nil) { #"{__name__="up", instance="\#($0.name)"} 1 \#($0.unixMilliseconds)"# }, "dump-openmetrics"),
        (MadeTable(nil) { "{'ts': \($0.seconds), 'host': '\($0.name)'}" }, "json.dumps"),
    ]
    @Test(arguments: doubtful) func `are not misread silently`(table: MadeTable, words: String) {
        let reading = table.read()
        #expect(
            reading.says(words) || words.hasSuffix("-column") && reading.shows(),
            "\(reading.error as Any) \(reading.summary as Any)")
    }
}
