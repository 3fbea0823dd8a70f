import PhiBasics
import PhiCSodium
import PhiPlainText
import PhiPlatform
import PhiZeroMQ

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
    package private(set) var address: DetectorAddress
    /// The other detectors of its cluster, which have the same key.
    package var others: [DetectorAddress] = []
    package let server: CurvePublicKey
    package let key: CurveSecretKey
    package private(set) var purpose: Purpose
    /// Whether an invitation for nodes is for a subscriber too.
    package var alsoSubscribes = false

    package init(to address: DetectorAddress, server: CurvePublicKey, key: CurveSecretKey, purpose: Purpose) {
        self.address = address
        self.server = server
        self.key = key
        self.purpose = purpose
    }

    package var addresses: [DetectorAddress] { [address] + others }
    package var security: Endpoint.Security { .keys(key, server: server) }
    package var patterns: [String] { if case .nodes(let patterns) = purpose { patterns } else { [] } }
    package var sockets: [DetectorSocket] {
        (patterns.isEmpty ? [] : [.heartbeats]) + (mayRead ? [.events, .control] : [])
    }
    private var mayRead: Bool { patterns.isEmpty || alsoSubscribes }

    package func covers(_ node: NodeIdentity) -> Bool {
        patterns.contains { fnmatch($0, node.description, FNM_PATHNAME) == 0 }
    }

    /// What its holder may do, as the end of a sentence.
    package var rights: String { purpose.rights(alsoSubscribing: alsoSubscribes) }
}

extension Invitation.Purpose {
    /// What its holder may do, as the end of a sentence.
    package func rights(alsoSubscribing: Bool) -> String {
        switch self {
        case .nodes(let patterns):
            "send heartbeats for \(patterns.joined(separator: ", "))" + (alsoSubscribing ? ", and read all events" : "")
        case .subscriber: "read all events and the state of all nodes"
        case .operator: "read everything, tune, pause, forget, record, and make backups"
        }
    }
}

// MARK: Several invitations

extension Invitation {
    /// What remains of this invitation when the machine joins with a newer one. A program uses only one detector, so an invitation
    /// to another detector replaces all rights of its kind.
    func remainder(after newer: Invitation) -> Invitation? {
        let isSameDetector = server == newer.server
        let keptPatterns = patterns.filter { pattern in
            !newer.patterns.contains { !isSameDetector || $0 == pattern || fnmatch($0, pattern, FNM_PATHNAME) == 0 }
        }
        let keepsReading =
            mayRead && (!newer.mayRead || isSameDetector && purpose == .operator && newer.purpose != .operator)
        guard keepsReading || !keptPatterns.isEmpty else { return nil }
        var rest = self
        // The detector may have moved.
        if isSameDetector {
            rest.address = newer.address
            rest.others = newer.others
        }
        if !patterns.isEmpty { rest.purpose = keptPatterns.isEmpty ? .subscriber : .nodes(keptPatterns) }
        rest.alsoSubscribes = keepsReading && !keptPatterns.isEmpty
        return rest
    }
}

extension [Invitation] {
    /// The invitations of a machine after a further join. The first one names the default group of `phi beat`, so a newer one comes
    /// before an older one only if it has a group in common with it.
    package func joining(_ newer: Invitation) -> [Invitation] {
        func groups(of invitation: Invitation) -> Set<Substring> {
            Set(invitation.patterns.map { $0.prefix { $0 != "/" } })
        }
        let position = firstIndex { !groups(of: $0).isDisjoint(with: groups(of: newer)) } ?? count
        var all = map { $0.remainder(after: newer) }
        all.insert(newer, at: position)
        let kept = all.compactMap(\.self)
        return kept.filter { !$0.patterns.isEmpty } + kept.filter(\.patterns.isEmpty)
    }

    /// The one that a client of this socket uses.
    package func best(for socket: DetectorSocket, node: NodeIdentity? = nil) -> Invitation? {
        let fitting = filter { $0.sockets.contains(socket) }
        return fitting.first { $0.purpose == .operator || node.map($0.covers) == true } ?? fitting.first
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
    private static let maxPieces = 256
    private static let alphabet = Set("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
    private static let checksumSize = 4
    private static let variant = sodium_base64_VARIANT_URLSAFE_NO_PADDING

    /// A secret.
    package var token: String {
        let purposeText =
            patterns.isEmpty ? "\(purpose)" : patterns.joined(separator: ",") + (alsoSubscribes ? "\nsubscriber" : "")
        let body = Array(
            [key.revealed, server.description, addresses.map(\.description).joined(separator: ","), purposeText].joined(
                separator: "\n"
            ).utf8)
        let bytes = body + Self.checksum(of: body)
        var text = [UInt8](repeating: 0, count: sodium_base64_encoded_len(bytes.count, Self.variant))
        sodium_bin2base64(&text, text.count, bytes, bytes.count, Self.variant)
        return Self.prefix + String(decoding: text.prefix { $0 != 0 }, as: UTF8.self)
    }

    /// Reads a token. Comment lines and the text around it do not matter. Chats and mail programs may have broken it into pieces,
    /// and its checksum shows which piece is the last.
    package init(parsing text: String) throws(InvalidInvitation) {
        guard text.utf8.count <= 2 * Self.maxLength else { throw InvalidInvitation("the text is too long for a token") }
        let lines = text.split(whereSeparator: \.isNewline).filter { !$0.drop(while: \.isWhitespace).hasPrefix("#") }
        let bytes = Array(lines.joined(separator: " ").utf8.filter { $0 != UInt8(ascii: "\\") })
        guard let start = bytes.firstRange(of: Self.prefix.utf8)?.upperBound else {
            if lines.contains(where: \.isGarbled) {
                throw InvalidInvitation("the text is not UTF-8: \(TextEncoding.remedy)")
            }
            throw InvalidInvitation("this is no token: 'phi invite' prints one, which begins with \(Self.prefix)")
        }
        var token = ""
        for piece in bytes[start...].split(whereSeparator: { !Self.alphabet.contains($0) }).prefix(Self.maxPieces) {
            token += String(decoding: piece, as: UTF8.self)
            guard let body = Self.body(of: token) else { continue }
            try self.init(body: body)
            return
        }
        throw InvalidInvitation("the token is cut off or mistyped: copy the whole line that 'phi invite' printed")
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
        alsoSubscribes = !patterns.isEmpty && fields.dropFirst(4).first == "subscriber"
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
