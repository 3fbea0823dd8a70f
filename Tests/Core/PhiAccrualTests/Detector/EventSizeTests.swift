import PhiAccrual
import Testing

@Suite struct `An event` {
    /// Four of them wait for each node of a large fleet that starts.
    @Test func `fits into 336 bytes`() {
        #expect(MemoryLayout<Event>.stride <= 336)
    }
}
