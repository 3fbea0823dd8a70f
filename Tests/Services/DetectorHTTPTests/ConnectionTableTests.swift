import NIOCore
import NIOEmbedded
import PhiAccrual
import Testing

@testable import PhiDetectorHTTP

@Suite struct `HTTP connections that send nothing` {
    private static let limit = 32
    /// How many connections the server accepts at a time, at most.
    private static let batch = 4

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `exceed the limit by less than one batch, and never lock others out`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let loop = EmbeddedEventLoop()
        let table = ConnectionTable(reserved: Self.limit, spareDescriptors: { 0 })
        var lastAccepted = loop.now
        for _ in 0..<500 {
            loop.advanceTime(by: .milliseconds(.random(in: 0...100, using: &random)))
            if table.makeRoom(at: loop.now) {
                for _ in 0..<Int.random(in: 1...Self.batch, using: &random) { table.add(EmbeddedChannel(loop: loop)) }
                lastAccepted = loop.now
            }
            #expect(table.statistics.open < Self.limit + Self.batch)
            #expect(loop.now - lastAccepted <= .seconds(1))
        }
    }
}
