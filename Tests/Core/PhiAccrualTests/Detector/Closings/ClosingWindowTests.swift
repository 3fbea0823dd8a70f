import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `A window of closed connections` {
    /// Adds closings of distinct nodes at one instant, among `connected` nodes, and returns how often nodes were counted,
    /// and how many of them.
    private func close(
        _ count: Int, of connected: Int, in window: inout ClosingWindow, at now: Int64 = 0
    ) -> (counts: Int, counted: Int) {
        var (counts, counted) = (0, 0)
        for slot in 0..<count {
            window.add(slot, at: now, isRepeated: false)
            window.update(share: 0.5, at: now) { _, limit in
                counts += 1
                counted += min(limit, connected)
                return min(limit, connected)
            }
        }
        return (counts, counted)
    }

    @Test(arguments: [(2, 2, false), (3, 3, true), (3, 6, true), (3, 7, false), (499, 1000, false), (500, 1000, true)])
    func `are many from three nodes and half of the connected ones on`(count: Int, connected: Int, areMany: Bool) {
        var window = ClosingWindow()
        _ = close(count, of: connected, in: &window)
        #expect(window.areMany == areMany)
    }
    @Test func `counts connected nodes rarely, and only as far as necessary`() {
        var window = ClosingWindow()
        let few = close(3, of: 1_000_000, in: &window)
        #expect(few.counts == 1 && few.counted <= 24)
        window = ClosingWindow()
        let all = close(100_000, of: 100_000, in: &window)
        #expect(all.counts < 20 && all.counted < 1_000_000)
        #expect(window.areMany)
    }
    @Test func `counts again after a second`() {
        var window = ClosingWindow()
        _ = close(3, of: 100, in: &window)
        #expect(!window.areMany)
        _ = close(3, of: 4, in: &window, at: .seconds(1) + 1)
        #expect(window.areMany)
    }
    @Test func `is the same after it was stored`() throws {
        var closings = RecentClosings()
        var window = ClosingWindow()
        _ = close(4, of: 5, in: &window, at: 7)
        closings.insert(window, of: nil)
        closings.insert(ClosingWindow(), of: 3)
        for time in 0..<100 as Range<Int64> { closings.noteReturn(of: 5, after: time, in: 2) }
        _ = closings.add(peer: 9, slot: nil, at: 7)
        _ = closings.add(peer: 9, slot: 1, at: 8)
        var writer = BinaryWriter()
        writer.write(closings)
        var reader = BinaryReader(writer.bytes)
        var read: RecentClosings = try reader.state()
        #expect(reader.isAtEnd)
        var again = BinaryWriter()
        again.write(read)
        #expect(again.bytes == writer.bytes)
        #expect(read.longestReturn(of: 5, in: 2) == 99 && read.removeWindow(of: nil).closings == window.closings)
        #expect(read.add(peer: 9, slot: 2, at: 9) == [1])
        // The oldest of the 64 times is replaced first.
        for _ in 0..<63 { read.noteReturn(of: 5, after: 1, in: 2) }
        #expect(read.longestReturn(of: 5, in: 2) == 99)
        read.noteReturn(of: 5, after: 1, in: 2)
        #expect(read.longestReturn(of: 5, in: 2) == 1)
    }
}
