import Foundation
import PhiArrivals
import PhiTraces
import Testing

@Suite struct `Recorded delays` {
    private func delays(_ lines: [String]) throws -> [Int64] {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).csv")
        defer { try? FileManager.default.removeItem(at: file) }
        let text = (["node,seq,sent_ns,arrival_ns"] + lines).joined(separator: "\n") + "\n"
        try text.write(to: file, atomically: true, encoding: .utf8)
        return try RecordedDelays(ofFile: file.path).delays
    }

    @Test func `are what heartbeats take longer than the fastest ones, whatever the clocks say`() throws {
        let late: [Int64] = [0, 5, 0, 300, 20]
        let rows = late.enumerated().map { "a,\($0),\(7000 * $0),\(900_000 + 7000 * Int64($0) + $1)" }
        #expect(try delays(["b,1,,1"] + rows) == late)
    }
    @Test func `follow from sequence numbers if there are no send times`() throws {
        let rows = [0, 1, 2, 4].map { "a,\($0),,\(1000 * $0 + ($0 == 2 ? 70 : 0))" }
        #expect(try delays(rows) == [0, 0, 70, 0])
    }
    @Test func `need two heartbeats of one node`() {
        #expect(throws: TraceError.self) { try delays(["a,1,,5", "b,1,,6"]) }
    }
}
