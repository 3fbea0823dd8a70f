import PhiAccrual
import PhiReceivingService
import PhiTestSupport
import Testing

@testable import PhiDetectorService

/// As libzmq, it finds only the exact name of a property.
private final class Handshake: IncomingFrame {
    let sourceFileDescriptor: Int32? = 7
    let peer: Peer? = nil
    private let properties: [String: String]
    private(set) var lookups = 0

    init(_ properties: [String: String]) { self.properties = properties }

    func withUnsafeBytes<Result: ~Copyable, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try body(UnsafeRawBufferPointer(start: nil, count: 0))
    }

    func property(_ name: String) -> String? {
        lookups += 1
        return properties[name]
    }
}

@Suite struct `The declaration of a carrier` {
    private let id = Connections.ConnectionID(socket: 0, descriptor: 7)

    private func answers(to handshake: Handshake, nodes: [UInt64], of handshakes: inout CarrierHandshakes) -> [Bool] {
        nodes.map { handshakes.declaresCarrier(handshake, naming: NodeKey(rawValue: $0), at: id) }
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func `counts in any case, and only for its own connection`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var handshakes = CarrierHandshakes()
        for _ in 0..<4 {
            let isCarrier = random.chance(0.5)
            let name = (isCarrier ? "x-phi-carrier" : "x-phi-courier").map {
                random.chance(0.5) ? $0.uppercased() : String($0)
            }
            let found = answers(to: Handshake([name.joined(): "relay"]), nodes: [1, 2, 3], of: &handshakes)
            #expect(found.suffix(2) == [isCarrier, isCarrier])
            handshakes.note([.closed(id), .opened(id)])
        }
    }

    @Test(arguments: ["X-Phi-Carrier", "x-phi-carrier", "X-PHI-CARRIER"])
    func `in a usual spelling counts from the first node on`(name: String) {
        var handshakes = CarrierHandshakes()
        #expect(answers(to: Handshake([name: "prober"]), nodes: [1], of: &handshakes) == [true])
    }

    @Test func `is searched for at most once, and not for a single node`() {
        var handshakes = CarrierHandshakes()
        let handshake = Handshake([:])
        _ = answers(to: handshake, nodes: [1, 1, 1], of: &handshakes)
        #expect(handshake.lookups < 10)
        _ = answers(to: handshake, nodes: Array(2...100), of: &handshakes)
        #expect(handshake.lookups < 2 * 2048)
    }
}
