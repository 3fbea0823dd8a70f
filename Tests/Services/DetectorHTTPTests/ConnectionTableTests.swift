import NIOCore
import NIOEmbedded
import PhiAccrual
import Synchronization
import Testing

@testable import PhiDetectorHTTP

@Suite struct `HTTP connections that send nothing` {
    private static let limit = 32
    /// How many connections the server accepts at a time near the limit, at most.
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
                for _ in 0..<Int.random(in: 1...table.acceptBatch, using: &random) {
                    table.add(EmbeddedChannel(loop: loop))
                }
                lastAccepted = loop.now
            }
            #expect(table.statistics.open < Self.limit + Self.batch)
            #expect(loop.now - lastAccepted <= .seconds(1))
        }
    }
}

@Suite struct `HTTP connections that are kept for heartbeats` {
    @Test func `leave room for others, also when nodes need their file descriptors`() {
        let loop = EmbeddedEventLoop()
        let spare = Atomic(400)
        let table = ConnectionTable(reserved: 20) { spare.load(ordering: .relaxed) }
        func keeps(_ channel: EmbeddedChannel) -> Bool {
            table.noteRequest(on: channel, isBrief: true)
            if table.keep(channel) { return true }
            table.remove(channel)
            return false
        }
        let kept = (0..<200).map { _ in EmbeddedChannel(loop: loop) }.filter { channel in
            #expect(table.makeRoom(at: loop.now))
            table.add(channel)
            return keeps(channel)
        }
        #expect(kept.count == 90)
        spare.store(0, ordering: .relaxed)
        #expect(!table.makeRoom(at: loop.now))
        #expect(kept.count(where: keeps) == 15 && table.makeRoom(at: loop.now))
    }
}
