import PhiTestSupport
import Testing

@testable import PhiAccrual

/// Heartbeats that were stored on their way say nothing about the sender's interval.
@Suite struct `Heartbeats that arrive together` {
    private static let levels = Level.standard(for: .adaptive(.init())).map(\.policy)

    /// Passes a second between two heartbeats, with a few milliseconds of jitter.
    private func live(_ node: inout IsolatedNode, seconds: Int64) {
        for second in 0..<seconds { node.observe(.seconds(1) + .milliseconds(second % 5 - 2)) }
    }

    @Test(arguments: [2, 20, 63, 300] as [Int64], [0, 1_000_000] as [Int64])
    func `after a silence are one late arrival`(
        before: Int64, apart: Int64
    ) throws {
        var node = IsolatedNode(levels: Self.levels)
        live(&node, seconds: before)
        for size in [17, 100] as [Int64] {
            node.observe(.seconds(size) + .milliseconds(3))
            for _ in 1..<size {
                node.observe(apart)
                #expect(try #require(node.timeout()) >= .milliseconds(1050))
            }
            live(&node, seconds: 3)
            #expect(try #require(node.timeout()) >= .milliseconds(1050))
            #expect(abs(Double(node.interval) / 1e9 - 1) < 0.05)
        }
    }

    @Test(arguments: [0, 1] as [Int64], [2, 3, 5, 10, 25, 50] as [Int64])
    func `in regular batches are learned from three silences`(
        announced: Int64, size: Int64
    ) throws {
        var node = IsolatedNode(levels: Self.levels, announcedInterval: announced * .seconds(1))
        var mistakes = [0, 0]
        for batch in 0..<100 as Range<Int64> {
            if batch > 0 {
                let silence = Int64.seconds(size) + .milliseconds(batch % 7 * 10)
                for level in 0..<2 where node.timeout(level) ?? .max < silence {
                    mistakes[level] += 1
                    #expect(batch <= 3, "suspected at level \(level) before batch \(batch + 1)")
                }
                node.observe(silence)
            }
            for number in 1..<size { node.observe(number % 3 == 0 ? 1_000_000 : 0) }
        }
        #expect(mistakes[0] <= 3)
        #expect(mistakes[1] <= (size > 25 ? 3 : 0))
        // A dead node is found within a few batches.
        #expect(try #require(node.timeout()) <= .seconds(4 * size + 3))
    }

    @Test(arguments: [8, 20] as [Int64])
    func `in regular batches are learned from the eighth on if all silences are held`(
        size: Int64
    )
        throws
    {
        var node = IsolatedNode(levels: Self.levels)
        for batch in 0..<50 {
            if batch > 0 { node.share(.seconds(size)) }
            for _ in 1..<size { node.observe(0) }
            guard batch >= 7 else { continue }
            #expect(try #require(node.timeout()) > .seconds(size), "after batch \(batch + 1)")
        }
    }

    @Test func `do not hide that a node sends faster now`() throws {
        var node = IsolatedNode(levels: Self.levels)
        live(&node, seconds: 300)
        for _ in 0..<520 { node.observe(.milliseconds(20)) }
        #expect(abs(Double(node.interval) / 2e7 - 1) < 0.1)
    }
}

@Suite struct `An interval that is announced anew` {
    @Test(arguments: [10, 55, 62]) func `by a young node leaves nothing of the first one`(gaps: Int) throws {
        var node = IsolatedNode(levels: Level.standard.map(\.policy), announcedInterval: .seconds(4))
        for _ in 0..<gaps { node.observe(.seconds(4)) }
        node.scaleInterval(by: 0.25)
        for _ in 0..<70 {
            node.observe(.seconds(1))
            #expect(try #require(node.timeout()) > .seconds(3))
        }
    }

    @Test(arguments: [0.1, 0.5, 3, 60]) func `counts from that heartbeat on`(factor: Double) throws {
        var node = IsolatedNode(levels: Level.standard(for: .adaptive(.init())).map(\.policy))
        for second in 0..<500 as Range<Int64> { node.observe(.seconds(1) + .milliseconds(second % 5 - 2)) }
        let before = try #require(node.timeout())
        let interval = Int64(factor * 1e9)
        node.scaleInterval(by: Float(factor))
        let ratio = Double(try #require(node.timeout())) / Double(before)
        #expect(ratio < 1.2 * factor)
        for _ in 0..<100 {
            let timeout = try #require(node.timeout())
            #expect(timeout > interval && timeout < 5 * interval)
            node.observe(interval)
        }
    }
}
