import PhiPlatform

/// Where a detector serves HTTP.
package struct HTTPAddress: Hashable, Sendable, CustomStringConvertible {
    /// An IPv4 or IPv6 address.
    package let host: String
    /// 0: any free port.
    package var port: UInt16

    package static let standard = HTTPAddress(host: "127.0.0.1", port: 7780)
    package static let anyPort = HTTPAddress(host: "127.0.0.1", port: 0)

    package var isLoopback: Bool { InternetAddress(host)?.isLoopback ?? false }
    package var description: String { (host.contains(":") ? "[\(host)]" : host) + (port == 0 ? ":*" : ":\(port)") }
}

extension HTTPAddress {
    /// - Parameter text: `HOST:PORT`. The host is an address, `localhost`, or `*` for all IPv4 interfaces; the port `*` is any free one.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":") else { return nil }
        let (name, number) = (text[..<colon], text[colon...].dropFirst())
        let isBracketed = name.hasPrefix("[") && name.hasSuffix("]")
        let host =
            ["*": "0.0.0.0", "localhost": "127.0.0.1"][name] ?? String(isBracketed ? name.dropFirst().dropLast() : name)
        guard InternetAddress(host) != nil, isBracketed == host.contains(":"),
            let port = number == "*" ? 0 : UInt16(number)
        else { return nil }
        self.init(host: host, port: port)
    }
}
