import Foundation
import PhiArrivals
import PhiTraces
import Testing

@Suite struct `A trace that is read ahead` {
    /// Around the ends of blocks.
    @Test(arguments: [1, 16_383, 16_384, 16_385, 40_000], [false, true])
    func `gives all rows with their names, and then its end or its error`(count: Int, isDamaged: Bool) throws {
        let file = FileManager.default.temporaryDirectory.appending(path: "\(UUID()).csv")
        defer { try? FileManager.default.removeItem(at: file) }
        let lines = (0..<count).map { "n\($0 / 1000),\($0),,\($0)\n" } + (isDamaged ? ["wrong\n"] : [])
        try ("node,seq,sent_ns,arrival_ns\n" + lines.joined()).write(to: file, atomically: false, encoding: .utf8)

        var trace = TraceReadAhead(try TraceFile(path: file.path, presumesOrder: true))
        var (found, failedLine) = ([String](), Int?.none)
        do throws(TraceError) {
            while case .arrival(let row)? = try trace.next() {
                found.append("\(trace.nodes[row.node]),\(row.sequence),,\(row.arrival)\n")
            }
        } catch {
            failedLine = error.line
        }
        #expect(found.elementsEqual(lines.prefix(count)))
        #expect(failedLine == (isDamaged ? count + 2 : nil))
    }
}
