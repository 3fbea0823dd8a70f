import PhiTestSupport
import PhiTraces
import Testing

@Suite struct `Each format` {
    private static let files: [MadeTable] = [
        MadeTable("node,seq,sent_ns,arrival_ns") { "\($0.name),\($0.number),,\($0.unixMilliseconds)000000" },
        MadeTable("time,host,seq") { "\($0.iso),\($0.name),\($0.number)" },
        MadeTable(nil) { "\($0.iso) 64 bytes from \($0.name): icmp_seq=\($0.number) ttl=9 time=1 ms" },
        MadeTable(nil) { "\($0.iso) beat from \($0.name) seq=\($0.number)" },
        MadeTable(nil) { #"{"time":"\#($0.iso)","host":"\#($0.name)","seq":\#($0.number)}"# },
    ]

    @Test(arguments: files) func `skips and counts an odd line`(file: MadeTable) {
        var lines = file.text.split(separator: "\n")
        lines[60].replace(/[0-9]/, with: "?")
        let reading = Reading(lines.joined(separator: "\n") + "\n")
        #expect(
            reading.rows.count == 119 && reading.summary?.dropped.values.reduce(0, +) == 1, "\(reading.error as Any)")
    }

    @Test(arguments: files, cases(["size = 12\n", "a=1 b=2\n", "    0.5, 17,\n"], quicklyOneIn: 3))
    func `may follow a long preamble`(file: MadeTable, line: String) {
        let reading = Reading(String(repeating: line, count: 700) + file.text)
        #expect(reading.rows == file.read().rows, "\(reading.error as Any)")
    }

    @Test(arguments: files) func `can be filtered by a pattern`(file: MadeTable) {
        #expect(file.read(TraceOptions(pattern: "unit-([13])")).nodes == ["1", "3"])
    }

    @Test(arguments: ["delay", "rtt", "latency_ms"], ["inf", "Infinity", "NaN", "timeout"])
    func `takes a round trip that is no finite number for a failed check`(name: String, value: String) {
        let table = MadeTable("time,\(name)", Beat.ofOneNode) {
            "\($0.iso),\($0.number < 30 ? "1.\($0.number)" : value)"
        }
        #expect(table.read().summary?.dropped == [.failedCheck: 10])
        #expect(table.read(TraceOptions(statusColumn: name)).summary?.dropped == [.failedCheck: 10])
    }

    @Test func `is a table if a column is named`() {
        let table = MadeTable("at,host,output") { "\($0.iso),\($0.name),64 bytes from gw: icmp_seq=1 ttl=9 time=1 ms" }
        #expect(table.read(TraceOptions(timeColumn: "at")).nodes.count == 3)
    }

    @Test func `joins the runs of ping to one name`() {
        func runs(withHeaders: Bool) -> MadeTable {
            MadeTable(nil, Beat.ofOneNode) {
                let address = "192.0.2.\($0.number / 10)"
                let header = withHeaders && $0.number % 10 == 0 ? "PING gw (\(address)) 56(84) bytes of data.\n" : ""
                return header + "[\($0.seconds)] 64 bytes from \(address): icmp_seq=\($0.number % 10 + 1) ttl=9"
            }
        }
        runs(withHeaders: true).read().expect(Beat.ofOneNode, warning: "one node")
        runs(withHeaders: false).read(TraceOptions(nodeColumn: "none")).expect(Beat.ofOneNode)
    }
}
