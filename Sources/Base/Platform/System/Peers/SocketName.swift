/// One end of a stream socket.
package enum SocketName: Hashable, Sendable {
    case tcp(InternetAddress, port: UInt16)
    /// The path of a Unix socket, or its abstract name after `@`.
    case unix(String)

    /// The socket's own end.
    package init?(of descriptor: Int32) { self.init(descriptor, getsockname) }
    /// Nil if the socket is not connected.
    package init?(peerOf descriptor: Int32) { self.init(descriptor, getpeername) }

    private init?(
        _ descriptor: Int32, _ read: (Int32, UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>?) -> Int32
    ) {
        var storage = sockaddr_storage()
        var size = socklen_t(MemoryLayout.size(ofValue: storage))
        let name: SocketName? = withUnsafeMutableBytes(of: &storage) { bytes in
            guard let address = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                read(descriptor, address, &size) == 0
            else { return nil }
            if let host = InternetAddress(address) {
                return .tcp(host, port: SocketAddress.port(in: UnsafeRawBufferPointer(bytes)))
            }
            guard Int32(address.pointee.sa_family) == AF_UNIX else { return nil }
            let path = bytes.prefix(Int(size)).dropFirst(MemoryLayout<sa_family_t>.size)
            let text = path.first == 0 ? [UInt8(ascii: "@")] + path.dropFirst() : Array(path.prefix { $0 != 0 })
            return .unix(String(decoding: text, as: UTF8.self))
        }
        guard let name else { return nil }
        self = name
    }
}
