import Testing

@testable import PhiZeroMQ

@Suite struct `The time for a handshake` {
    @Test(arguments: [(4, 2, 5), (4, 3, 0), (4, 3, 4)] as [(Int32, Int32, Int32)])
    func `is long where libzmq would close working connections of old peers after it`(version: (Int32, Int32, Int32)) {
        #expect(HandshakeInterval.milliseconds(forVersion: version) == 120_000)
    }
    @Test(arguments: [(4, 3, 5), (4, 4, 0), (5, 0, 0)] as [(Int32, Int32, Int32)])
    func `is short elsewhere`(version: (Int32, Int32, Int32)) {
        #expect(HandshakeInterval.milliseconds(forVersion: version) == 3000)
    }
}
