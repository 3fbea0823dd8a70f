import Testing
import Traces

@Suite struct `The exports of other programs` {
    private static let early = Beat.all.filter { $0.number < 30 }

    private static let ordinary: [MadeTable] = [
        MadeTable("time,host,area_code") { "\($0.iso),\($0.name),\([212, 415, 303][$0.node])" },
        MadeTable("time,host,timeout") { "\($0.iso),\($0.name),30s" },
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
        ].map { (name: String, good: String, bad: String) in
            MadeTable("time,host,\(name)") { "\($0.iso),\($0.name),\($0.number < 30 ? good : bad)" }
        } + [
            MadeTable(nil) { "[pod/\($0.name)/app] \($0.iso) \($0.number < 30 ? "beat sent" : "check failed")" },
            MadeTable(nil) { "\($0.name)  | \($0.iso) \($0.number < 30 ? "beat sent" : "error: no route")" },
            MadeTable(nil) { "[\($0.seconds)] HOST ALERT: \($0.name);\($0.number < 30 ? "UP" : "DOWN");HARD" },
        ]
    @Test(arguments: checks) func `may mark failed checks`(table: MadeTable) { table.read().expect(Self.early) }

    @Test(arguments: [
        ("value", "1", "0"), ("value", "0.5", "null"), ("exit_code", "0", "7"), ("state", "OK", "CRITICAL"),
        ("value", "200", "000"),
    ])
    func `may have values that only the user knows as failures`(name: String, good: String, bad: String) {
        let table = MadeTable("time,host,\(name)") { "\($0.iso),\($0.name),\($0.number < 30 ? good : bad)" }
        table.read().expect(warning: "--status-column")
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

    @Test func `may name the node in a message`() {
        let table = MadeTable("@timestamp,@message") { "\($0.iso),heartbeat from \($0.name): number \($0.number)" }
        #expect(table.read().says(#"--node-column "@message:3""#))
        table.read(TraceOptions(nodeColumn: "@message:3")).expect()
    }

    private static let doubtful: [(MadeTable, String)] = [
        (MadeTable(",elapsed,host") { "\($0.row),0 days \($0.written("%T")),\($0.name)" }, "cannot read the time"),
        (MadeTable(nil) { "\($0.name),\($0.number)" }, "--time-column"),
        (MadeTable("time,site,sensor") { "\($0.iso),s\($0.node / 2),t\($0.node % 2)" }, "choose one or both"),
        (MadeTable("time,job") { "\(1_742_216_707 + 2 * $0.row),\($0.name)" }, "--node-column"),
        (MadeTable("time", Beat.ofOneNode) { "0\($0.number / 10):\($0.number % 10 * 5 + 10)" }, "minutes and seconds"),
    ]
    @Test(arguments: doubtful) func `are not misread silently`(table: MadeTable, words: String) {
        let reading = table.read()
        #expect(reading.says(words), "\(reading.error as Any) \(reading.summary as Any)")
    }
}
