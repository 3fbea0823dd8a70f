extension InternetAddress {
    /// Opens a TCP listener. One of IPv6 accepts only IPv6, so that another one can have the same port for IPv4.
    ///
    /// - Parameters:
    ///   - inAdvance: Whether the machine may still lack the address. Peers can connect as soon as it has it.
    ///   - sharesPort: Lets a listener at all addresses and one at a single address have the same port. Linux then gives the
    ///     connections to that address to the second.
    /// - Returns: A file descriptor, or the `errno`.
    package func openListener(port: UInt16, backlog: Int32, inAdvance: Bool = false, sharesPort: Bool = false) -> (
        descriptor: Int32, code: Int32
    ) {
        let descriptor = openSocket()
        guard descriptor >= 0 else { return (-1, errno) }
        var options = [(SOL_SOCKET, SO_REUSEADDR)]
        if isIPv6 { options.append((Int32(IPPROTO_IPV6), IPV6_V6ONLY)) }
        if sharesPort { options.append((SOL_SOCKET, SO_REUSEPORT)) }
        if inAdvance { options.append((Int32(IPPROTO_IP), IP_FREEBIND)) }
        var on: Int32 = 1
        let isOpen =
            options.allSatisfy { setsockopt(descriptor, $0, $1, &on, 4) == 0 }
            && withSocketAddress(port: port) { bind(descriptor, $0, $1) } == 0 && listen(descriptor, backlog) == 0
        guard !isOpen else { return (descriptor, 0) }
        let code = errno
        close(descriptor)
        return (-1, code)
    }

    /// Whether no interface of this machine has the address at present.
    package var isMissing: Bool {
        let descriptor = openSocket()
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return withSocketAddress(port: 0) { bind(descriptor, $0, $1) } != 0 && errno == EADDRNOTAVAIL
    }

    /// The first IPv4 address at which other machines may reach this one.
    package static var firstOfMachine: InternetAddress? {
        var first: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&first) == 0, let first else { return nil }
        defer { freeifaddrs(first) }
        let all = sequence(first: first, next: \.pointee.ifa_next).filter {
            Int($0.pointee.ifa_flags) & Int(IFF_RUNNING) != 0
        }.compactMap {
            $0.pointee.ifa_addr.flatMap { InternetAddress($0) }
        }
        return all.first { !$0.isIPv6 && !$0.isLoopback }
    }
}
