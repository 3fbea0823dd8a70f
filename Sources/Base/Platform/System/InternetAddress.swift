/// An address of a host: IPv4 or IPv6.
package struct InternetAddress: Hashable, Sendable, CustomStringConvertible {
    package let isIPv6: Bool
    /// In network order; the first four bytes for IPv4.
    let bytes: SIMD16<UInt8>

    /// - Parameter text: Such as `10.0.0.5` or `::1`. Nil for other texts, such as a name.
    package init?(_ text: String) {
        var bytes = SIMD16<UInt8>()
        let isIPv6 = text.contains(":")
        guard withUnsafeMutableBytes(of: &bytes, { inet_pton(isIPv6 ? AF_INET6 : AF_INET, text, $0.baseAddress) }) == 1
        else { return nil }
        (self.isIPv6, self.bytes) = (isIPv6, bytes)
    }

    /// - Parameter address: Of the size that its family has. Nil for other families.
    package init?(_ address: UnsafePointer<sockaddr>) {
        var bytes = SIMD16<UInt8>()
        let raw = UnsafeRawPointer(address)
        switch Int32(address.pointee.sa_family) {
        case AF_INET: withUnsafeMutableBytes(of: &bytes) { $0.copyMemory(from: .init(start: raw + 4, count: 4)) }
        case AF_INET6: withUnsafeMutableBytes(of: &bytes) { $0.copyMemory(from: .init(start: raw + 8, count: 16)) }
        default: return nil
        }
        (isIPv6, self.bytes) = (Int32(address.pointee.sa_family) == AF_INET6, bytes)
    }

    private init(isIPv6: Bool, bytes: SIMD16<UInt8>) {
        self.isIPv6 = isIPv6
        self.bytes = bytes
    }

    /// `::1`, or `::`, which stands for all addresses.
    package static func ipv6(isLoopback: Bool) -> InternetAddress {
        var bytes = SIMD16<UInt8>()
        bytes[15] = isLoopback ? 1 : 0
        return InternetAddress(isIPv6: true, bytes: bytes)
    }

    /// Whether only programs on this machine can reach it.
    package var isLoopback: Bool { isIPv6 ? self == InternetAddress("::1") : bytes[0] == 127 }

    package var description: String {
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let name = withUnsafeBytes(of: bytes) {
            inet_ntop(isIPv6 ? AF_INET6 : AF_INET, $0.baseAddress, &text, socklen_t(text.count))
        }
        return name.map { String(cString: $0) } ?? ""
    }

    /// Starts to connect to a port, without waiting.
    ///
    /// - Returns: A socket that can be written when the connection is established or has failed, or the `errno`.
    package func beginConnecting(to port: UInt16) -> (descriptor: Int32, code: Int32) {
        let descriptor = openSocket()
        guard descriptor >= 0 else { return (-1, errno) }
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
        guard withSocketAddress(port: port, { connect(descriptor, $0, $1) }) == 0 || errno == EINPROGRESS else {
            let code = errno
            close(descriptor)
            return (-1, code)
        }
        return (descriptor, 0)
    }

    func openSocket() -> Int32 {
        // At once: a program that is started meanwhile must not keep the connection open.
        return socket(isIPv6 ? AF_INET6 : AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    }

    func withSocketAddress(port: UInt16, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        func call<Address>(with address: Address) -> Int32 {
            withUnsafePointer(to: address) {
                body(UnsafeRawPointer($0).assumingMemoryBound(to: sockaddr.self), socklen_t(MemoryLayout<Address>.size))
            }
        }
        if isIPv6 {
            var address = sockaddr_in6()
            (address.sin6_family, address.sin6_port) = (sa_family_t(AF_INET6), port.bigEndian)
            withUnsafeMutableBytes(of: &address.sin6_addr) { target in
                withUnsafeBytes(of: bytes) { target.copyMemory(from: .init(rebasing: $0.prefix(target.count))) }
            }
            return call(with: address)
        }
        var address = sockaddr_in()
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), port.bigEndian)
        withUnsafeMutableBytes(of: &address.sin_addr) { target in
            withUnsafeBytes(of: bytes) { target.copyMemory(from: .init(rebasing: $0.prefix(target.count))) }
        }
        return call(with: address)
    }

}

/// The error of a connection that was begun; 0 if it is established.
package func connectionError(of descriptor: Int32) -> Int32 {
    var (code, size) = (Int32(0), socklen_t(4))
    return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &size) == 0 ? code : errno
}
