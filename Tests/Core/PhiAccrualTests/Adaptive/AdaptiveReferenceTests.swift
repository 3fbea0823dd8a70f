import Foundation
import PhiAccrual
import PhiTestSupport
import Testing

/// `tools/reference/adaptive.py` wrote the table. It is a second implementation of the model, and computes with doubles.
@Suite struct `The adaptive model and an independent program` {
    @Test(arguments: ["lossy", "stalls", "batches", "worker", "bursts", "changes"])
    func `agree on φ and on the timeout after each gap`(life: String) throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../References/adaptive.csv")
        let rows = try String(contentsOf: file, encoding: .utf8).split(separator: "\n").filter { $0.hasPrefix(life) }
            .map { $0.split(separator: ",").compactMap { Double($0) } }
        let announced = Int64.milliseconds(Int64(try #require(rows.first)[0]))
        var node = IsolatedNode(levels: Level.standard.map(\.policy), announcedInterval: announced)
        if announced == 0 { node.observe(.seconds(1)) }
        for (number, row) in rows.enumerated() {
            let gap = Int64.milliseconds(Int64(row[1]))
            let phi = try #require(node.model.phi(after: gap))
            try #require(abs(phi - row[3]) < 0.01, "φ is \(phi) in row \(number), \(row)")
            node.observe(gap, step: Int64(row[2]))
            let timeout = try #require(node.timeout()).seconds
            try #require(abs(timeout / row[4] - 1) < 0.005, "the timeout is \(timeout) in row \(number), \(row)")
        }
    }
}
