import PhiReceivingService
import PhiZeroMQ

/// A frame at a heartbeat socket, with what the socket knows of its connection. A simulation has frames without sockets.
protocol IncomingFrame: ~Copyable {
    /// Nil if the sender is a thread of this process.
    var sourceFileDescriptor: Int32? { get }
    /// Nil if the sender has no key.
    var peer: Peer? { get }

    borrowing func withUnsafeBytes<Result: ~Copyable, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
    ) throws(Failure) -> Result

    /// A property of the connection, such as `Peer-Address`.
    borrowing func property(_ name: String) -> String?
}

extension Message: IncomingFrame {
    var peer: Peer? { Peer(of: self) }
}
