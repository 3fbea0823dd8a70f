import PhiTestSupport
import Testing

@Suite struct `The rows of a trace` {
    private static let orders: [[Beat]] = [
        Beat.all, Beat.all.reversed(), Beat.all.sorted { $0.node > $1.node },
        Beat.all.sorted { $0.row * 7919 % 127 < $1.row * 7919 % 127 },
    ]

    private static let rowsInOrder = MadeTable("time,host") { "\($0.seconds),\($0.name)" }.read().rows

    @Test(arguments: orders.indices, [1, 7, 120, 1000]) func `may come in any order, in memory and on disk`(
        order: Int, rowsInMemory: Int
    ) {
        let table = MadeTable("time,host,seq", Self.orders[order]) { "\($0.seconds),\($0.name),\($0.number)" }
        let reading = withFile(of: Array(table.text.utf8)) { Reading(path: $0, rowsInMemory: rowsInMemory) }
        #expect(reading.nodes == ["unit-1", "unit-2", "unit-3"])
        #expect(reading.rows == Self.rowsInOrder)
        #expect(reading.summary?.wasSorted == (order > 0))
    }
    @Test(arguments: [5, 1000]) func `with equal times are reversed with a file that has the newest first`(
        rowsInMemory: Int
    ) {
        let lines = (0..<60).reversed().map { "a,\($0),,\($0 / 3)\n" }.joined()
        let reading = withFile(of: Array((header + lines).utf8)) { Reading(path: $0, rowsInMemory: rowsInMemory) }
        #expect(reading.rows.map(\.sequence) == Array(0..<60))
    }
    @Test func `are sorted in a temporary file if they are many`() {
        let count: Int64 = 140_000  // above 4 MiB
        let lines = (0..<count).map { "a,\($0 * 7919 % count),,\($0 * 7919 % count)\n" }.joined()
        let reading = withFile(of: Array((header + lines).utf8)) { Reading(path: $0, rowsInMemory: 30_000) }
        let isSorted = reading.rows.map(\.arrival) == Array(0..<count)
        #expect(isSorted)
    }
    @Test(.slow, arguments: [false, true])
    func `show their nodes even if they are more than are sampled`(isSortedByNode: Bool) {
        let lines = (0..<42_000).map { row in
            let (node, second) = isSortedByNode ? (row / 21_000, row % 21_000) : (row % 2, row / 2)
            return "\(second).\(node * 5),hall \(node)\n"
        }
        #expect(Reading("time,place\n" + lines.joined()).nodes == ["hall 0", "hall 1"])
    }
    @Test func `ask for a second reading if they were presumed to be in order`() {
        let error = Reading(streaming: Array((header + "a,2,,9\na,1,,5\n").utf8)).error
        #expect(error?.needsSorting == true && error?.line == 3)
    }
}

@Suite struct `Sequence numbers` {
    /// Each row has its number and its time.
    private func read(_ rows: [(number: Int64, time: Int64)]) -> Reading {
        let text = header + rows.map { "n,\($0.number),,\($0.time)\n" }.joined()
        #expect(Reading(streaming: Array(text.utf8)).rows == Reading(text).rows)
        return Reading(text)
    }

    @Test(
        arguments: [
            ([253, 254, 255, 0, 1], [253, 254, 255, 256, 257]), ([65_534, 65_535, 1], [65_534, 65_535, 65_537]),
            ([254, 255, 1, 0, 2, 254, 3], [254, 255, 257, 256, 258, 254, 259]),
            ([250, 3, 250, 4], [250, 259, 250, 260]),
            ([300, 299, 301], [300, 299, 301]), ([70_000, 3], [70_000, 70_001]),
            ([0, 100, 50, 101], [0, 100, 50, 101]),
            ([5, 6, 6, 5, 7], [5, 6, 6, 5, 7]),
        ] as [([Int64], [Int64])]) func `continue where they turn over, and stay out of order`(
            found: [Int64], expected: [Int64]
        )
    {
        #expect(read(found.enumerated().map { ($1, Int64($0)) }).rows.map(\.sequence) == expected)
    }
    @Test(arguments: [2, 4, 7, 10, 16, 100, 150, 198] as [Int64]) func `may start again at any number`(range: Int64) {
        let reading = read((0..<200).map { ($0 % range, $0 * 1000) })
        #expect(reading.rows.map(\.sequence) == Array(0..<200) && reading.rows.allSatisfy { $0.silence == .gap })
    }
    @Test(arguments: [0, 777, 900_000] as [Int64]) func `may start again from any number`(start: Int64) {
        let reading = read((0..<40).map { (row: Int64) in (row + (row < 20 ? 5000 : start - 20), row * 1000) })
        #expect(reading.rows.map(\.sequence) == Array(5000..<5040) && reading.summary?.restarts == 1)
    }
    @Test(arguments: [16, 4096, 1 << 32] as [Int64]) func `show losses across a turn`(range: Int64) {
        let sent = ((range - 12)..<(range + 12)).filter { abs($0 - range) > 1 }
        #expect(read(sent.map { ($0 % range, $0 * 1000) }).rows.map(\.sequence) == sent)
    }
    @Test func `that start again after a silence show a restart, and no losses`() {
        let reading = read((0..<170).map { (row: Int64) in (row % 150, row * 1000 + (row < 150 ? 0 : 30_000)) })
        #expect(reading.rows.map(\.sequence) == Array(0..<170))
        #expect(reading.rows.indices.filter { reading.rows[$0].silence == .restart } == [150])
    }
    @Test func `of heartbeats that were held up and come in a burst are out of order`() {
        let held = (20..<50 as Range<Int64>).map { (number: $0, time: 50_000 + $0) }
        let usual = { (numbers: Range<Int64>) in numbers.map { (number: $0, time: $0 * 1000) } }
        let rows = usual(0..<20) + usual(50..<51) + held + usual(51..<60)
        #expect(read(rows).rows.map(\.sequence) == rows.map(\.number) && read(rows).summary?.repeated == 30)
    }
    @Test func `may jump after a heartbeat that was very late`() {
        let rows = (0..<20 as Range<Int64>).map { (number: $0, time: $0 * 1000) } + [(20, 999_000), (1000, 1_000_000)]
        #expect(read(rows).rows.last?.sequence == 1000)
    }
    @Test func `may have gaps and decimals, as pandas writes them`() {
        MadeTable("time,node,seq") { "\($0.iso),\($0.name),\($0.number % 9 == 4 ? "" : "\($0.number).0")" }.read()
            .expect()
    }
}
