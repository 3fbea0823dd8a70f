import PhiPlatform

/// Asks the system what waits in the queue of a connection. Tests replace it, since they cannot hold up the thread of libzmq.
struct SystemQueueReader: Sendable {
    var unreadBytes: @Sendable (_ descriptor: Int32) -> Range<UInt64>?

    static let system = SystemQueueReader(unreadBytes: TCPConnection.unreadBytes)
}
