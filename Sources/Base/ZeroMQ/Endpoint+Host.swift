import PhiPlatform

/// The host of a TCP endpoint: an address, or a name that stands for some.
extension Endpoint {
    /// The host without brackets, and without the source address that libzmq allows before a `;`. Nil unless the transport is TCP.
    private var destination: String? {
        guard let host = host?.split(separator: ";", omittingEmptySubsequences: false).last else { return nil }
        return String(host.hasPrefix("[") && host.hasSuffix("]") ? host.dropFirst().dropLast() : host)
    }
    /// Nil for a name. The zone of a link-local address is left out.
    package var numericHost: InternetAddress? {
        destination.flatMap { InternetAddress($0.contains(":") ? String($0.prefix { $0 != "%" }) : $0) }
    }

    var isIPv6: Bool { destination?.contains(":") ?? false }
    var isLocalhost: Bool { host?.lowercased() == "localhost" }

    /// Whether the address may lead to other machines. Any name but `localhost` may.
    package var isRemote: Bool {
        guard let host else { return Self.networkTransports.contains(transport) }
        return !(host.isEmpty || isLocalhost || !host.contains(";") && numericHost?.isLoopback == true)
    }

    /// The host, if it must be looked up to connect.
    package var hostName: String? { numericHost == nil ? destination : nil }

    /// Whether `hostName` has the form of a name, and a port follows.
    var hasValidName: Bool {
        guard let name = hostName, let first = name.first, first.isLetter || first.isNumber, port != nil else {
            return false
        }
        return name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) }
    }

    /// Equal for all ways to write one address: libzmq reports an endpoint now as it was written, now in its own form.
    var canonicalAddress: String {
        guard let numericHost, let port else { return address }
        return "\(numericHost) \(port)"
    }

    /// This TCP endpoint with a numeric address in place of its host.
    func at(_ numeric: String) -> Endpoint {
        guard let host else { return self }
        let source = host.lastIndex(of: ";").map { host[...$0] } ?? ""
        var endpoint = self
        endpoint.address =
            "tcp://\(source)\(numeric.contains(":") ? "[\(numeric)]" : numeric)\(address[host.endIndex...])"
        return endpoint
    }

    /// What binds the same again, after binding this endpoint gave `bound`. `*` and `localhost` stand for two addresses, and stay.
    package func rebinding(_ bound: Endpoint) -> Endpoint {
        guard isDualStack, let host, let port = bound.port else { return bound }
        var endpoint = self
        endpoint.address = "tcp://\(host):\(port)"
        return endpoint
    }
    var isDualStack: Bool { host == "*" || isLocalhost }

    /// The names of the system's sockets that listen, after binding this endpoint gave `bound`.
    package func listenerNames(_ bound: Endpoint) -> [SocketName] {
        if transport == "ipc" { return [.unix(String(bound.address.dropFirst("ipc://".count)))] }
        guard let host = bound.numericHost, let port = bound.port else { return [] }
        let hosts = isDualStack ? [host, .ipv6(isLoopback: isLocalhost)] : [host]
        return hosts.map { .tcp($0, port: port) }
    }

    /// The endpoint at each address of its host. Blocks for at most `time`; empty if the name has no answer by then.
    package func resolved(within time: Duration) -> [Endpoint] {
        guard let hostName else { return [self] }
        guard hasValidName else { return [] }
        let (lookup, end) = (NameLookup.start(hostName), ContinuousClock.now + time)
        while lookup.answer == nil, .now < end { usleep(2000) }
        guard case .addresses(let addresses) = lookup.answer else { return [] }
        return addresses.map(at)
    }
}
