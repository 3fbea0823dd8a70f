import PhiBasics
import PhiPlatform
import PhiZeroMQ

/// The three sockets of a detector. Their ports usually follow each other, from 7710 on.
public enum DetectorSocket: UInt16, Sendable, CaseIterable {
    /// Where nodes send their heartbeats.
    case heartbeats
    /// Where subscribers receive events.
    case events
    /// Where the detector answers requests.
    case control

    var variable: String { "PHI_" + "\(self)".uppercased() }
}

/// A host with three successive ports.
package struct DetectorAddress: Hashable, Sendable, CustomStringConvertible {
    private static let usualPort: UInt16 = 7710
    package static let local = DetectorAddress(host: "127.0.0.1", port: usualPort)

    /// A name or a number. An address of IPv6 is in brackets.
    package let host: String
    /// That for heartbeats.
    package let port: UInt16

    private init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// Reads `HOST` or `HOST:PORT`; nil for other texts.
    /// - Parameter socket: The one whose port the text has.
    package init?(_ text: String, of socket: DetectorSocket = .heartbeats, defaultPort: UInt16? = nil) {
        let isBareIPv6 = !text.hasPrefix("[") && text.count { $0 == ":" } > 1
        var host = isBareIPv6 ? "[\(text)]" : text
        var port = Int(defaultPort ?? Self.usualPort)
        if !host.hasSuffix("]"), let colon = host.lastIndex(of: ":") {
            guard let stated = UInt16(host[colon...].dropFirst()) else { return nil }
            port = Int(stated) - Int(socket.rawValue)
            host = String(host[..<colon])
        }
        let isIPv6 = host.hasPrefix("[") && host.hasSuffix("]")
        let name = isIPv6 ? host.dropFirst().dropLast() : host[...]
        let isValid = name.allSatisfy { character in
            isIPv6
                ? character.isHexDigit || ":.".contains(character)
                : character.isLetter || character.isNumber || ".-_".contains(character)
        }
        guard isValid, name.allSatisfy(\.isASCII), !name.allSatisfy(\.isNumber), name.count <= 253,
            (1...65_533).contains(port)
        else {
            return nil
        }
        self.init(host: host, port: UInt16(port))
    }

    package var description: String { port == Self.usualPort ? host : "\(host):\(port)" }

    package func endpoint(_ socket: DetectorSocket) -> Endpoint { "tcp://\(host):\(port + socket.rawValue)" }
    package var endpoints: [Endpoint] { DetectorSocket.allCases.map(endpoint) }
}

// MARK: As the setting `listen`

extension DetectorAddress {
    package var isWildcard: Bool { host == "0.0.0.0" || host == "[::]" }

    /// A name can lead to any address of the machine: through NAT, through a proxy, or after a change in DNS.
    package var takesAllAddresses: Bool {
        isWildcard || endpoint(.events).hostName != nil && endpoint(.events).isRemote
    }

    package func listener(_ socket: DetectorSocket) -> Endpoint {
        DetectorAddress(host: takesAllAddresses ? "*" : host, port: port).endpoint(socket)
    }

    /// What an invitation names.
    package var advertised: DetectorAddress {
        isWildcard
            ? DetectorAddress(host: InternetAddress.firstOfMachine?.description ?? Machine.name, port: port) : self
    }

    /// Whether machines that were invited under a former setting still reach the detector.
    package func includes(_ former: String) -> Bool {
        former == description || takesAllAddresses && DetectorAddress(former)?.port == port
    }
}
