import Testing

@Suite struct `The shape of a table` {
    private static let ordinary: [MadeTable] = [
        MadeTable("time,message,host") { #"\#($0.iso),"up, ""3"" users",\#($0.name)"# },
        MadeTable("time,message,host") { "\($0.iso),\"one,\n\ntwo\",\($0.name)" },
        MadeTable(",time,host") { "\($0.row - 1),\($0.iso),\($0.name)" },
        MadeTable(#""time","host""#) { #""\#($0.row)","\#($0.iso)","\#($0.name)""# },
        MadeTable(#""@timestamp";"host.name";温度"#) { #""\#($0.iso)";"\#($0.name)";1,5"# },
        MadeTable("Hall 2,,\nExported,2025-03-18 10:00:00,\n,,\ntime,host,v", end: ",,\n,,\n") {
            "\($0.iso),\($0.name),1"
        },
        MadeTable("sep=^\ntime^host") { "\($0.iso)^\($0.name)" },
        MadeTable("# time,node") { "\($0.seconds),\($0.node)" },
        MadeTable("time,host") { "\($0.iso),\($0.name)," + ($0.row % 50 == 0 ? "\n\n# again\ntime,host" : "") },
        MadeTable("| time | host |\n|---|---|") { "| \($0.iso) | \($0.name) |" },
        MadeTable("time            host") { "\($0.seconds)   \($0.name)" },
        MadeTable("Time\tNode\nms\t") { "\($0.milliseconds)\t\($0.name)" },
        MadeTable(nil) { "\($0.iso),\($0.name)" },
        MadeTable(nil) { "\($0.name);\($0.number);\($0.seconds)" },
        MadeTable("Hall 2\nnode,seq,sent_ns,arrival_ns") { "\($0.name),\($0.number),,\($0.milliseconds)000000" },
        MadeTable("node;seq;sent_ns;arrival_ns") { "\($0.name);\($0.number);;\($0.milliseconds)000000" },
    ]

    @Test(arguments: ordinary) func `does not change what is read`(table: MadeTable) { table.read().expect() }

    @Test func `may have a few lines that are no rows, which are counted and named`() {
        let table = MadeTable("time|host", end: "(120 rows)\n") {
            "\($0.iso)|\($0.name)" + ($0.row == 9 ? "\nboot ok\n|a" : "")
        }
        table.read().expect(warning: "2 rows were dropped; the first is line 11")
        #expect(table.read().summary?.dropped == [.unreadable: 2, .noTime: 1])
    }
    @Test func `is refused if many rows cannot be read`() {
        let error = MadeTable("time,host") { "\($0.row % 4 == 0 ? "later" : $0.iso),\($0.name)" }.read().error
        #expect(error?.line == 5 && error?.reason.contains(#""later""#) == true)
    }
    @Test func `is doubted if rows have more cells than the header`() {
        MadeTable("time,host,note") { "\($0.iso),\($0.name),a,b" }.read().expect(warning: "more cells than the header")
    }
    @Test func `does not make an early arrival of a torn last line`() {
        let error = MadeTable("host,time", end: "unit-1,174221") { "\($0.name),\($0.seconds)" }.read().error
        #expect(error?.line == 122 && error?.reason.contains("may be incomplete") == true)
    }
}
