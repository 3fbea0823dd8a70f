import Foundation
import Testing

@testable import PhiZeroMQ

@Suite struct `The socket options of the Python package` {
    @Test func `are those of a sender in Swift`() throws {
        let root = URL(fileURLWithPath: #filePath + "/../../../..").standardized
        let file = root.appendingPathComponent("Sources/Clients/Python/phi_detector/_liveness.py")
        var found: [String: Int32] = [:]
        for line in try String(contentsOf: file, encoding: .utf8).split(separator: "\n") {
            let sides = line.split(separator: " = ")
            if sides.count == 2 { found["ZMQ_\(sides[0])"] = Int32(sides[1].filter { $0 != "_" }) }
        }
        // The package reconnects by itself.
        var options = Liveness.heartbeatSender.options.filter { !$0.0.name.contains("RECONNECT") }
        options.append((.handshakeInterval, Socket.handshakeTime))
        #expect(found == Dictionary(uniqueKeysWithValues: options.map { ($0.name, $1) }))
    }
}
