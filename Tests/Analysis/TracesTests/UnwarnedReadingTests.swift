import PhiTraces
import Testing

/// A file that is easy to misread.
private struct TrickyFile: CustomTestStringConvertible {
    let table: MadeTable
    /// The words of the warning that it needs; nil if it must be read rightly without options.
    var warning: String?
    /// What the warning advises.
    var options = TraceOptions()
    /// How many heartbeats each node really has.
    let heartbeats: [Int]

    var testDescription: String { table.testDescription }

    /// Two nodes that take turns so evenly that they look like one.
    private static let even = (0..<80).map { Beat(node: $0 % 2, number: $0 / 2, row: $0, milliseconds: $0 * 3000) }

    static let all = [
        TrickyFile(
            table: MadeTable(nil, even) { "\($0.iso) INFO heartbeat node:a\($0.node + 1),seq:\($0.number)" },
            heartbeats: [40, 40]),
        TrickyFile(
            table: MadeTable(nil, even) { "\($0.iso) INFO ping \($0.node + 1)" },
            warning: "--node-column 4", options: TraceOptions(nodeColumn: "4"), heartbeats: [40, 40]),
        TrickyFile(
            table: MadeTable("time,job") { "\(1_742_216_707 + 2 * $0.row),\($0.name)" },
            warning: "--node-column job", options: TraceOptions(nodeColumn: "job"), heartbeats: [40, 40, 40]),
        TrickyFile(
            table: MadeTable(nil) { "\($0.iso),\($0.name),\($0.number < 30 ? "Activo" : "Parado")" },
            warning: "--success-values", options: TraceOptions(successValues: ["Activo"]), heartbeats: [30, 30, 30]),
        TrickyFile(
            table: MadeTable("time,host,value") { "\($0.iso),\($0.name),\($0.number < 30 ? 1 : 0)" },
            warning: "--success-values", options: TraceOptions(successValues: ["1"]), heartbeats: [30, 30, 30]),
        TrickyFile(
            table: MadeTable("time,host,battery_ok") { "\($0.iso),\($0.name),\($0.number < 30 ? 1 : 0)" },
            heartbeats: [40, 40, 40]),
        TrickyFile(
            table: MadeTable(nil, Beat.ofOneNode) { "\($0.iso) alive, 7 jobs, \($0.number / 30) failed" },
            warning: "--status-column none", options: TraceOptions(statusColumn: "none"), heartbeats: [40]),
        TrickyFile(
            table: MadeTable(nil, Beat.ofOneNode) {
                "\($0.iso) \((20..<25).contains($0.number) ? "waiting for a lock" : "tick")"
            }, warning: "waiting for a lock", options: TraceOptions(pattern: "tick|waiting"), heartbeats: [40]),
    ]
}

@Suite struct `A file that is easy to misread` {
    @Test(arguments: TrickyFile.all)
    fileprivate func `is read rightly, or gets a warning whose option mends the reading`(file: TrickyFile) {
        if let warning = file.warning {
            #expect(file.table.read().says(warning), "\(file.table.read().summary as Any)")
        }
        #expect(file.table.read(file.options).summary?.nodes.map(\.heartbeats) == file.heartbeats)
    }

    @Test func `gets a warning for a row from before a clock was set`() {
        let table = MadeTable("time,host") { "\($0.row == 1 ? "1970-01-01T00:00:09Z" : $0.iso),\($0.name)" }
        #expect(table.read().says("before its clock was set"))
    }

    @Test func `whose nodes stand in lines without a time gets a warning, and its report shows those lines`() {
        let reading = MadeTable(nil) { "\($0.iso) IP (ttl 64)\n    10.0.0.\($0.node) > 10.0.0.9: reply" }.read()
        #expect(reading.says("the heartbeats are irregular"))
        #expect(reading.shows(row: "> 10.0.0.9: reply"))
    }
}
