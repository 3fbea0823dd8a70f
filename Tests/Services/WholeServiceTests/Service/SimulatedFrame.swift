import PhiEvents
import PhiReceivingService

@testable import PhiDetectorService

/// A connection to the heartbeat socket of one run of a detector.
struct SimulatedConnection: Hashable {
    let descriptor: Int32
    let address: String
    let declaration: CarrierDeclaration?

    var id: Connections.ConnectionID { Connections.ConnectionID(socket: 0, descriptor: descriptor) }
}

struct SimulatedFrame: IncomingFrame {
    let bytes: [UInt8]
    /// Nil for a prober within the detector's process.
    let connection: SimulatedConnection?

    var sourceFileDescriptor: Int32? { connection?.descriptor }
    var peer: Peer? { nil }

    func withUnsafeBytes<Result: ~Copyable, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try bytes.span.withUnsafeBytes(body)
    }

    func property(_ name: String) -> String? {
        switch name {
        case "Peer-Address": connection?.address
        case CarrierDeclaration.property: connection?.declaration?.rawValue
        default: nil
        }
    }
}
