import PhiBasics

/// Where a socket binds or connects, and how its connections are secured.
///
/// A string literal is an endpoint without keys, which must be on this machine.
///
/// ```swift
/// let detector = Endpoint(
///     "tcp://10.0.0.5:7710",
///     security: .keys(try CurveSecretKey(contentsOfFile: "edge-1.key"), server: try CurvePublicKey(contentsOfFile: "detector.pub")))
/// ```
public struct Endpoint: Hashable, Sendable {
    /// How connections are protected.
    public struct Security: Hashable, Sendable {
        enum Mechanism: Hashable, Sendable {
            case localOnly, insecure
            case client(CurveSecretKey, server: CurvePublicKey)
            case server(CurveSecretKey, domain: String)
        }
        let mechanism: Mechanism

        /// No keys. Only loopback addresses, `ipc://`, and `inproc://` can be used.
        public static let localOnly = Security(mechanism: .localOnly)
        /// No keys, on any address. Everyone on the network can read and forge messages.
        public static let insecure = Security(mechanism: .insecure)

        /// Encrypted, and both sides are authenticated.
        /// - Parameters:
        ///   - key: The key of this program.
        ///   - server: The key of the detector or relay, whichever side binds.
        public static func keys(_ key: CurveSecretKey, server: CurvePublicKey) -> Security {
            Security(mechanism: .client(key, server: server))
        }

        /// The side that admits peers. It asks the ZAP handler of its context, and admits none without one.
        package static func server(_ key: CurveSecretKey, domain: String) -> Security {
            Security(mechanism: .server(key, domain: domain))
        }

        package var serverKey: CurvePublicKey? { if case .client(_, let server) = mechanism { server } else { nil } }
        package var hasKeys: Bool { self != .localOnly && self != .insecure }
    }
    /// In ZeroMQ's notation: `tcp://127.0.0.1:7710`, `tcp://[::1]:7710`, `tcp://detector:7710`, `tcp://*:7710`,
    /// `tcp://127.0.0.1:*` for any free port, `ipc:///run/phi.sock`, or `inproc://name` within a context. It is checked when the endpoint is used.
    public var address: String
    /// How its connections are protected.
    public var security: Security
    /// Permissions of the file that binding `ipc://` makes. Users who may write it can connect.
    public var fileMode: UInt16 = 0o600

    /// - Parameters:
    ///   - address: In ZeroMQ's notation, such as `tcp://127.0.0.1:7710`. It is checked when the endpoint is used.
    ///   - security: An address beyond this machine needs keys, or `insecure`.
    public init(_ address: String, security: Security = .localOnly) {
        (self.address, self.security) = (address, security)
    }

    package func with(_ security: Security) -> Endpoint {
        var endpoint = self
        endpoint.security = security
        return endpoint
    }
}

extension Endpoint {
    /// The transports of libzmq that reach other machines.
    package static let networkTransports = ["tcp", "tipc", "vmci", "ws", "wss", "pgm", "epgm", "norm"]

    var transport: String { String(address.prefix { $0 != ":" }) }
    /// Nil unless the transport is TCP.
    package var host: Substring? {
        guard address.hasPrefix("tcp://"), let colon = address.lastIndex(of: ":") else { return nil }
        return address[..<colon].dropFirst("tcp://".count)
    }
    /// Nil unless the transport is TCP, and for any free port.
    package var port: UInt16? { host == nil ? nil : address.split(separator: ":").last.flatMap { UInt16($0) } }

    /// What a command says if the endpoint `isRemote`, and its user gave neither keys nor `--insecure`.
    package var missingKeysSentence: String {
        "\(address.escapingControls) reaches other machines, so it needs keys: add --key (see 'phi keygen --help'), or --insecure if the network is trusted"
    }
}

extension Endpoint: ExpressibleByStringInterpolation {
    public init(stringLiteral address: String) { self.init(address) }
}

extension Endpoint: CustomStringConvertible {
    public var description: String { address }
}
