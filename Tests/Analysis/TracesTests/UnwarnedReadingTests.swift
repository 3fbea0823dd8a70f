import PhiTestSupport
import Testing

/// A file that is misread, and for which the report only shows the data.
private struct MisreadFile: CustomTestStringConvertible {
    let table: MadeTable
    /// The words that a warning would need.
    let warning: String
    /// How many heartbeats each node really has, the most first.
    let heartbeats: [Int]
    /// How many heartbeats the nodes are known to get too many or too few.
    let miscounted: Int

    var testDescription: String { table.testDescription }

    func miscounted(in reading: Reading) -> Int {
        let found = Dictionary(grouping: reading.rows, by: \.node).values.map(\.count).sorted(by: >)
        let matched = zip(found, heartbeats).map { min($0, $1) }.reduce(0, +)
        let surplus = reading.rows.count - matched
        let missing = heartbeats.reduce(0, +) - matched
        return surplus + missing
    }

    /// Two nodes that take turns so evenly that they look like one.
    private static let even = (0..<80).map { Beat(node: $0 % 2, number: $0 / 2, row: $0, milliseconds: $0 * 3000) }

    static let all = [
        MisreadFile(
            table: MadeTable(nil, even) { "\($0.iso) INFO heartbeat node:a\($0.node + 1),seq:\($0.number)" },
            warning: "--pattern", heartbeats: [40, 40], miscounted: 80),
        MisreadFile(
            table: MadeTable(nil, even) { "\($0.iso) INFO ping \($0.node + 1)" },
            warning: "--node-column", heartbeats: [40, 40], miscounted: 80),
        MisreadFile(
            table: MadeTable("time,job") { "\(1_742_216_707 + 2 * $0.row),\($0.name)" },
            warning: "--node-column", heartbeats: [40, 40, 40], miscounted: 160),
        MisreadFile(
            table: MadeTable(nil) { "\($0.iso),\($0.name),\($0.number < 30 ? "Activo" : "Parado")" },
            warning: "--success-values", heartbeats: [30, 30, 30], miscounted: 30),
        MisreadFile(
            table: MadeTable("time,host,value") { "\($0.iso),\($0.name),\($0.number < 30 ? 1 : 0)" },
            warning: "--status-column", heartbeats: [30, 30, 30], miscounted: 30),
        MisreadFile(
            table: MadeTable("time,host,battery_ok") { "\($0.iso),\($0.name),\($0.number < 30 ? 1 : 0)" },
            warning: "--status-column none", heartbeats: [40, 40, 40], miscounted: 30),
        MisreadFile(
            table: MadeTable(nil, Beat.ofOneNode) { "\($0.iso) alive, 7 jobs, \($0.number / 30) failed" },
            warning: "--status-column none", heartbeats: [40], miscounted: 10),
        MisreadFile(
            table: MadeTable(nil, Beat.ofOneNode) {
                "\($0.iso) \((20..<25).contains($0.number) ? "waiting for a lock" : "tick")"
            }, warning: "waiting for a lock", heartbeats: [40], miscounted: 5),
        MisreadFile(
            table: MadeTable("time,host") { "\($0.row == 1 ? "1970-01-01T00:00:09Z" : $0.iso),\($0.name)" },
            warning: "before its clock was set", heartbeats: [40, 40, 39], miscounted: 1),
    ]
}

@Suite struct `A misread file` {
    @Test(arguments: MisreadFile.all) fileprivate func `gets a warning`(file: MisreadFile) {
        let reading = file.table.read()
        #expect(reading.error == nil)
        knownLoss(
            "If the nodes of a misread file keep a pace, a user learns of the misreading only from the data in the report.",
            measured: reading.says(file.warning) ? 0 : file.miscounted(in: reading), known: file.miscounted,
            acceptable: 0)
    }

    @Test func `whose nodes stand in lines without a time gets a warning, and its report shows those lines`() {
        let reading = MadeTable(nil) { "\($0.iso) IP (ttl 64)\n    10.0.0.\($0.node) > 10.0.0.9: reply" }.read()
        #expect(reading.says("the heartbeats are irregular"))
        #expect(reading.shows(row: "> 10.0.0.9: reply"))
    }
}
