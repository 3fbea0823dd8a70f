import PhiTestSupport
import PhiTraces
import Testing

@Suite struct `The status of a check` {
    private static let early = Beat.all.filter { $0.number < 30 }

    /// A table in which the last ten checks of each node fail.
    private static func table(_ name: String?, _ good: String, _ bad: String) -> MadeTable {
        MadeTable(name.map { "time,host,\($0)" }) { "\($0.iso),\($0.name),\($0.number < 30 ? good : bad)" }
    }

    private static func log(_ good: String, _ bad: String) -> MadeTable {
        MadeTable(nil) { "\($0.iso) \($0.name) \($0.number < 30 ? good : bad)" }
    }

    @Test(
        .slow,
        arguments: [
            "Connection failed", "Site is down", "host not responding", "is unhealthy", "DNS error", "Fehler",
        ])
    func `has the same words in tables and logs`(failure: String) {
        for name in ["message", "status", nil] { Self.table(name, "Site is up", failure).read().expect(Self.early) }
        Self.log("Site is up", failure).read().expect(Self.early)
    }

    @Test(arguments: ["0% packet loss", "no error", "done without error", "error rate 0.1", "errors: 0", "timeout 5s"])
    func `is no failure in a sentence that only mentions one`(remark: String) {
        Self.log(remark, remark).read().expect()
        Self.table("message", remark, remark).read().expect()
    }

    private static let unknown: [(MadeTable, String)] = [
        (table("status", "✅", "❌"), "✅"), (table("estado", "Activo", "Caído"), "activo"),
        (table("状态", "正常", "异常"), "正常"), (table("Связь", "есть", "нет"), "есть"),
        (table(nil, "Activo", "Parado"), "Activo"), (table("status", "UP", "Parado"), "UP"),
        (table("status", "UP", ""), "UP"), (table("http_code", "200", ""), "200"),
        (table("message", "Respuesta en 12 ms", "Sin respuesta"), "Respuesta en*"),
        (table("detail", "12 ms", "Connection refused"), "12 ms"), (log("activo", "parado"), "activo"),
        (log("status=bien", "status=mal"), "bien"), (log("ok", "mal"), "ok"),
        (table("note", "Site is up", "Could not connect"), "Site is up"), (table("check", "Good", "Bad"), "Good"),
    ]
    @Test(arguments: cases(unknown, quicklyOneIn: 3)) func `needs an option if Phi does not know its words`(
        table: MadeTable, success: String
    ) {
        #expect(table.read().says("--success-values") || table.read().shows())
        table.read(TraceOptions(successValues: [success])).expect(Self.early)
        table.read(TraceOptions(statusColumn: "none")).expect()
    }

    @Test func `is doubted if only some of its failures are known`() {
        let table = MadeTable("time,host,status") {
            "\($0.iso),\($0.name),\($0.number < 30 ? "up" : ["down", "roto"][$0.number % 2])"
        }
        #expect(table.read().says(#"whether "roto" in the column "status""#))
    }

    @Test(arguments: ["battery_ok", "gps_available", "crc_error"], [("1", "0"), ("true", "false")])
    func `is not in a column about something else`(name: String, values: (String, String)) {
        let reading = Self.table(name, values.0, values.1).read()
        #expect(reading.rows.count == 120 && reading.summary?.columns?.status == nil)
    }

    @Test(arguments: ["uplink_up", "nas_reachable", "tunnel_connected", "pump_online", "sync_success"])
    func `is known by a word such as up, whatever was checked`(name: String) {
        Self.table(name, "1", "0").read().expect(Self.early)
        Self.table("sync_failed", "0", "1").read().expect(Self.early)
    }

    @Test func `is doubted in a column such as mail_ok that changes often, or stands beside a status`() {
        let flaky = MadeTable("time,host,mail_ok") { "\($0.iso),\($0.name),\($0.number % 3 == 0 ? 0 : 1)" }
        flaky.read().expect(warning: #"in the column "mail_ok""#)
        Self.table("status,mail_ok", "ok,1", "ok,0").read().expect(warning: #"in the column "mail_ok""#)
    }

    @Test func `is doubted in any column where a lasting word replaces the usual one`() {
        for table in [Self.log("Draait", "Gestopt"), Self.table("pomp", "Draait", "Gestopt")] {
            table.read().expect(warning: #"whether "Draait" or "Gestopt""#)
        }
    }

    @Test func `is a negative number only in the columns of those nodes that use it as a mark`() {
        let table = MadeTable("time,probe1,probe2,probe3", Beat.ofOneNode) {
            "\($0.iso),\($0.number == 9 ? "-99" : "4.\($0.row % 7)"),-20.\($0.row % 5),-99"
        }
        func heartbeats(statusColumn: String?) -> [Int]? {
            table.read(TraceOptions(nodeColumn: "headers", statusColumn: statusColumn)).summary?.nodes.map(\.heartbeats)
        }
        #expect(heartbeats(statusColumn: nil) == [39, 40, 0])
        #expect(heartbeats(statusColumn: "none") == [40, 40, 40])
    }

    @Test(arguments: [("-1.0", 40), ("-127.0", 38)])
    func `is no negative reading that the other readings approach`(lowest: String, heartbeats: Int) {
        func reading(_ beat: Beat) -> String {
            (19...20).contains(beat.number) ? lowest : "\(abs(2 * beat.number - 39) / 2).5"
        }
        let wide = MadeTable("time,probe1,probe2", Beat.ofOneNode) { "\($0.iso),\(reading($0)),4.\($0.row % 7)" }
        #expect(wide.read(TraceOptions(nodeColumn: "headers")).summary?.nodes.map(\.heartbeats) == [heartbeats, 40])
        #expect(MadeTable(nil, Beat.ofOneNode) { "\($0.iso),\(reading($0))" }.read().rows.count == heartbeats)
    }

    @Test func `is an abrupt mark also if the round trips are longer at other times`() {
        let table = MadeTable(nil, Beat.ofOneNode) { beat in
            let roundTrip = "\(beat.number < 15 ? 11 : 42).\(beat.number % 7)"
            return "\(beat.iso),\((8...9).contains(beat.number) ? "-1" : roundTrip)"
        }
        #expect(table.read().rows.count == 38)
    }

    @Test(arguments: [("status_type", "Rodando", "Parado"), ("response", "2xx", "5xx")])
    func `is unknown if a lasting word replaces the usual one`(name: String, usual: String, other: String) {
        let table = MadeTable("time,\(name)", Beat.ofOneNode) {
            "\($0.iso),\((20...27).contains($0.number) ? other : usual)"
        }
        #expect(table.read().summary?.unknownStatuses?.column == name)
    }

    @Test(.slow, arguments: ["mode", "Power Mode", "profile", "firmware"], [("auto", "manual"), ("1", "0")])
    func `is not unknown because of a column that names a choice`(name: String, values: (String, String)) {
        let reading = Self.table(name, values.0, values.1).read()
        reading.expect(warning: "was not read as a status")
        #expect(reading.summary?.unknownStatuses == nil)
        let beside = Self.table("\(name),pomp", "\(values.0),Draait", "\(values.1),Gestopt").read()
        #expect(beside.summary?.unknownStatuses?.column == "pomp")
    }

    @Test func `may be a failure in a second column`() {
        let table = MadeTable("time,host,status,result") {
            "\($0.iso),\($0.name),\($0.number < 30 ? "up" : "down"),\($0.number == 3 ? "timeout" : "ok")"
        }
        table.read().expect(Self.early.filter { $0.number != 3 })
    }

    @Test func `is doubted for a word that only the rows outside the sample have`() {
        let rows = (0..<24_100).map { "\(1_742_216_707 + $0),\($0 == 24_001 ? "roto" : "up")\n" }
        #expect(Reading("time,status\n" + rows.joined()).says(#"whether "roto" in"#))
    }

    @Test(arguments: [",", " "]) func `may be a negative number that a node has only at times`(separator: String) {
        func table(_ isNegative: (Beat) -> Bool) -> MadeTable {
            MadeTable(nil) {
                [$0.iso, $0.name, isNegative($0) ? "-1" : "\(20 + $0.row * 7 % 50).5"].joined(separator: separator)
            }
        }
        table { $0.number >= 30 }.read().expect(Self.early)
        table { $0.node == 1 }.read().expect()
    }

    @Test func `may be a failure in every row of a table without a header`() {
        #expect(Self.table(nil, "DOWN", "DOWN").read().error?.reason.contains("120 failed checks") == true)
    }

    @Test func `may be named for a table in which each column is a node`() {
        let table = MadeTable("time,web,db", Beat.ofOneNode) { "\($0.iso),✅,\($0.number < 30 ? "✅" : "❌")" }
        #expect(table.read(TraceOptions(nodeColumn: "headers")).says("--success-values"))
        #expect(table.read(TraceOptions(nodeColumn: "headers", successValues: ["✅"])).rows.count == 70)
    }

    @Test func `cannot have values of success that fit no column or several`() {
        #expect(Self.table("status", "a", "b").read(TraceOptions(successValues: ["c"])).says("no column has"))
        let table = Self.table("x,y", "si,si", "no,no")
        #expect(table.read(TraceOptions(successValues: ["si"])).error?.reason.contains("--status-column") == true)
        table.read(TraceOptions(statusColumn: "y", successValues: ["si"])).expect(Self.early)
        #expect(table.read(TraceOptions(statusColumn: "none", successValues: ["si"])).error != nil)
    }
}
