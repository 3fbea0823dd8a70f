/// Opens a stream socket whose addresses are files.
///
/// - Returns: A file descriptor, or −1 with `errno`.
package func openLocalSocket() -> Int32 {
    socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
}

/// A socket that sends datagrams to a local address.
package struct LocalDatagrams: ~Copyable, Sendable {
    private let descriptor: Int32
    /// The bytes of a `sockaddr_un`.
    private let address: [UInt8]

    /// - Parameter path: A file, or an abstract name after `@`. Nil if no socket can be opened.
    package init?(to path: String) {
        let descriptor = socket(
            AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        self.descriptor = descriptor
        let name = path.hasPrefix("@") ? [0] + path.utf8.dropFirst() : Array(path.utf8)
        address = withUnsafeBytes(of: sa_family_t(AF_UNIX), Array.init) + name
    }

    deinit { close(descriptor) }

    /// Never blocks: the text is dropped if the receiver is gone or does not read.
    package func send(_ text: String) {
        address.withUnsafeBytes { bytes in
            _ = sendto(
                descriptor, text, text.utf8.count, 0, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t(bytes.count))
        }
    }
}
