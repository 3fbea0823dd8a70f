/// Opens a TCP listener that accepts only IPv6, so that another one can have the same port for IPv4.
///
/// - Parameter isLoopback: Whether it listens at `::1`, and not at all addresses.
/// - Returns: A file descriptor, or the `errno`.
package func openIPv6Listener(port: UInt16, isLoopback: Bool, backlog: Int32) -> (descriptor: Int32, code: Int32) {
    #if canImport(Glibc)
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
    #else
        let kind = SOCK_STREAM
    #endif
    let descriptor = socket(AF_INET6, kind, 0)
    guard descriptor >= 0 else { return (-1, errno) }
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    var address = sockaddr_in6()
    (address.sin6_family, address.sin6_port) = (sa_family_t(AF_INET6), port.bigEndian)
    withUnsafeMutableBytes(of: &address.sin6_addr) { $0[15] = isLoopback ? 1 : 0 }
    var on: Int32 = 1
    let isOpen =
        setsockopt(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &on, 4) == 0
        && setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, 4) == 0
        && withUnsafeBytes(of: address) {
            bind(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
        } == 0 && listen(descriptor, backlog) == 0
    guard !isOpen else { return (descriptor, 0) }
    let code = errno
    close(descriptor)
    return (-1, code)
}
