import Basics
import CSodium
import Platform
import ZeroMQ

/// All that a machine needs to reach a detector: its address, its public key, and a secret key that a role file lists.
///
/// The purpose only lets clients choose defaults and explain refusals. The role files alone decide what the key may do.
/// `docs/reference/roles.md` describes the token.
package struct Invitation: Hashable, Sendable {
    package enum Purpose: Hashable, Sendable {
        /// Patterns such as `web/*`; at least one.
        case nodes([String])
        case subscriber, `operator`
    }
    package let address: DetectorAddress
    /// The other detectors of its cluster, which have the same key.
    package var others: [DetectorAddress] = []
    package let server: CurvePublicKey
    package let key: CurveSecretKey
    package let purpose: Purpose

    package init(to address: DetectorAddress, server: CurvePublicKey, key: CurveSecretKey, purpose: Purpose) {
        self.address = address
        self.server = server
        self.key = key
        self.purpose = purpose
    }

    package var addresses: [DetectorAddress] { [address] + others }
    package var security: Endpoint.Security { .keys(key, server: server) }
    package var patterns: [String] { if case .nodes(let patterns) = purpose { patterns } else { [] } }
    package var sockets: [DetectorSocket] { patterns.isEmpty ? [.events, .control] : [.heartbeats] }

    package func covers(_ node: NodeIdentity) -> Bool {
        patterns.contains { fnmatch($0, node.description, FNM_PATHNAME) == 0 }
    }

    /// What its holder may do, as the end of a sentence.
    package var rights: String {
        switch purpose {
        case .nodes(let patterns): "send heartbeats for \(patterns.joined(separator: ", "))"
        case .subscriber: "read all events and the state of all nodes"
        case .operator: "read everything, tune, pause, forget, record, and make backups"
        }
    }
}

/// A token or its file cannot be used.
public struct InvalidInvitation: Error, Hashable, Sendable, CustomStringConvertible {
    /// What is wrong. It never contains the token.
    public let description: String
    package init(_ description: String) { self.description = description }
}

// MARK: The token

extension Invitation {
    package static let prefix = "phi1_"
    package static let maxLength = 8192
    private static let checksumSize = 4
    private static let variant = sodium_base64_VARIANT_URLSAFE_NO_PADDING

    /// A secret.
    package var token: String {
        let purposeText = patterns.isEmpty ? "\(purpose)" : patterns.joined(separator: ",")
        let body = Array(
            [key.revealed, server.description, addresses.map(\.description).joined(separator: ","), purposeText].joined(
                separator: "\n"
            ).utf8)
        let bytes = body + Self.checksum(of: body)
        var text = [UInt8](repeating: 0, count: sodium_base64_encoded_len(bytes.count, Self.variant))
        sodium_bin2base64(&text, text.count, bytes, bytes.count, Self.variant)
        return Self.prefix + String(decoding: text.prefix { $0 != 0 }, as: UTF8.self)
    }

    /// Reads a token. Comment lines, the words `phi join`, and white space do not matter, since mail programs break long lines.
    package init(parsing text: String) throws(InvalidInvitation) {
        guard text.utf8.count <= 2 * Self.maxLength else { throw InvalidInvitation("the text is too long for a token") }
        let lines = text.split(whereSeparator: \.isNewline).filter { !$0.drop(while: \.isWhitespace).hasPrefix("#") }
        let words = lines.flatMap { $0.split(whereSeparator: \.isWhitespace) }
        let token = (words.starts(with: ["phi", "join"]) ? words.dropFirst(2) : words[...]).joined()
        guard token.hasPrefix(Self.prefix) else {
            throw InvalidInvitation("this is no token: 'phi invite' prints one, which begins with \(Self.prefix)")
        }
        guard let body = Self.body(of: String(token.dropFirst(Self.prefix.count))) else {
            throw InvalidInvitation("the token is cut off or mistyped: copy the whole line that 'phi invite' printed")
        }
        try self.init(body: body)
    }

    /// A later version may add lines.
    package init(body: [UInt8]) throws(InvalidInvitation) {
        let fields = body.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        let addresses = (fields.dropFirst(2).first ?? "").split(separator: ",").map { DetectorAddress(String($0)) }
        guard fields.count >= 4, !addresses.contains(nil), let key = try? CurveSecretKey(fields[0]),
            let server = try? CurvePublicKey(fields[1]),
            let address = addresses.first ?? nil, let purpose = Purpose(fields[3])
        else { throw InvalidInvitation("this version of Phi cannot read the token") }
        self.init(to: address, server: server, key: key, purpose: purpose)
        others = addresses.dropFirst().compactMap(\.self)
    }

    /// Nil unless the checksum is right.
    private static func body(of text: String) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: text.utf8.count + 1)
        var count = 0
        guard sodium_base642bin(&bytes, bytes.count, text, text.utf8.count, nil, &count, nil, variant) == 0,
            count > checksumSize
        else {
            return nil
        }
        let body = Array(bytes[..<(count - checksumSize)])
        return checksum(of: body)[...] == bytes[body.count..<count] ? body : nil
    }

    private static func checksum(of body: [UInt8]) -> [UInt8] {
        var hash = [UInt8](repeating: 0, count: 32)
        crypto_hash_sha256(&hash, body, UInt64(body.count))
        return Array(hash.prefix(checksumSize))
    }
}

extension Invitation.Purpose {
    fileprivate init?(_ text: String) {
        let patterns = text.split(separator: ",").map(String.init)
        switch text {
        case "subscriber": self = .subscriber
        case "operator": self = .operator
        case _ where !patterns.isEmpty && patterns.allSatisfy { $0.split(separator: "/").count == 2 }:
            self = .nodes(patterns)
        default: return nil
        }
    }
}
