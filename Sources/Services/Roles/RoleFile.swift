import PhiAccrual
import PhiEvents
import PhiPlainText
import PhiZeroMQ

/// What the holders of keys or tokens are to a service. The raw value is the name of the file that lists them.
package enum Role: String, CaseIterable, Sendable {
    case publishers, watchers, operators, peers, tokens, pings

    /// Whether its lines begin with the hash of a secret for HTTP, and not with a public key.
    package var hasHashes: Bool { self == .tokens || self == .pings }

    /// What the second word of a line says, for people.
    package var rightsHelp: String {
        switch self {
        case .publishers: "patterns of nodes, such as edge/*,db/db-1, or * for all"
        case .watchers: "prefixes of topics, such as e1/suspect/edge/, or * for all"
        case .operators: "some of read,tune,pause,forget,record,backup, or * for all"
        case .peers: "the word gossip"
        case .tokens:
            "some of read,tune,pause,forget,record,backup, prefixes of topics, such as e1/, or patterns of nodes, such as jobs/*"
        case .pings: "one node, such as jobs/backup, or one group, such as jobs/*"
        }
    }
}

/// The lines of one role: `KEY RIGHTS [starts=DATE] [expires=DATE] [COMMENT]`. `docs/reference/roles.md` describes them.
package struct RoleFile: Hashable, Sendable {
    package struct Line: Hashable, Sendable {
        package var number: Int
        /// A public key, or the hash of a token.
        var credential: [UInt8]
        package var rights = Rights()
        var validity = Int64.min..<Int64.max  // Unix ns
        /// Its comment and fingerprint, for logs and events.
        var name = ""

        package var isInvited: Bool { name.hasPrefix("\(InvitedKeys.marker) ") }
    }
    package private(set) var lines: [Line] = []

    package init() {}

    func overridden(by other: RoleFile) -> RoleFile {
        let replaced = Set(other.lines.map(\.credential))
        var merged = other
        merged.lines += lines.filter { !replaced.contains($0.credential) }
        return merged
    }

    /// - Parameter canFilter: Whether the service can limit a subscriber to some topics.
    /// - Throws: The first line that is wrong.
    package init(parsing text: String, as role: Role, canFilter: Bool = true) throws(InvalidRoleLine) {
        var known: [[UInt8]: Line] = [:]
        // The programs with which people review a file end lines only at LF. So a CR ends a line only if the file has no LF.
        let end: UInt8 = text.utf8.contains(10) ? 10 : 13
        for (index, bytes) in text.utf8.split(separator: end, omittingEmptySubsequences: false).enumerated() {
            guard bytes.split(separator: 13).count(where: { $0.contains { $0 > 32 } }) <= 1 else {
                throw InvalidRoleLine(
                    number: index + 1,
                    reason: "a carriage return (CR) within the line can hide a key: end all lines in the same way")
            }
            let words = Substring(bytes).split(whereSeparator: \.isWhitespace).map(String.init)
            guard let first = words.first, !first.hasPrefix("#") else { continue }
            do {
                let line = try Line(index + 1, words, as: role)
                if role == .watchers, !canFilter, !line.rights.seesAllTopics {
                    throw Mistake(
                        "libzmq before 4.3.5 cannot limit a watcher to some topics safely: write * for all, or update libzmq"
                    )
                }
                if let other = known.updateValue(line, forKey: line.credential) {
                    guard (other.rights, other.validity) != (line.rights, line.validity) else { continue }
                    throw Mistake(
                        "line \(other.number) has the same key with other rights or dates: join the two lines")
                }
                lines.append(line)
            } catch { throw InvalidRoleLine(number: index + 1, reason: "\(error)") }
        }
    }
}

package struct InvalidRoleLine: Error, Hashable, Sendable {
    package let number: Int
    package let reason: String
}

private struct Mistake: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

extension RoleFile.Line {
    private static let maxCommentLength = 60  // bytes

    fileprivate init(_ number: Int, _ words: [String], as role: Role) throws {
        if words.prefix(2).contains(where: \.isGarbled) {
            throw Mistake("the key or its rights are not UTF-8: \(TextEncoding.remedy)")
        }
        guard
            let credential = role.hasHashes
                ? BearerToken.hash(writtenAs: words[0]) : try CurvePublicKey(words[0]).bytes
        else {
            throw Mistake(
                "expected the hash of a token, and not the token: copy the line that 'phi keygen \(role == .pings ? "--ping" : "--token")' prints"
            )
        }
        (self.number, self.credential) = (number, credential)
        guard words.count >= 2 else { throw Mistake("the rights are missing: after the key, write \(role.rightsHelp)") }
        for item in words[1].split(separator: ",", omittingEmptySubsequences: false) where !add(String(item), as: role)
        {
            throw Mistake("invalid right \"\(String(item).escapingControls)\": write \(role.rightsHelp)")
        }
        // A misspelled option must not pass for a comment, and leave a key valid for ever.
        for option in words[2...] where option.contains("=") { try apply(option) }
        let comment = words[2...].filter { !$0.contains("=") && $0 != "#" }.joined(separator: " ").escapingControls
        let fingerprint = fingerprint(of: credential)
        name = comment.isEmpty ? fingerprint : "\(comment.cut(to: Self.maxCommentLength)) (\(fingerprint))"
    }

    /// Returns false if the role has no such right.
    private mutating func add(_ item: String, as role: Role) -> Bool {
        switch role {
        case .publishers,
            .tokens where item.contains("/") && !item.hasPrefix(FeedTopic.prefix):
            guard item == "*" || item.contains("/"), let pattern = try? NodePattern(item) else { return false }
            rights.nodes.append(pattern)
        case .watchers where item == "*": rights.topics.insert(FeedTopic.prefix)
        case .watchers,
            .tokens where item.contains("/"):
            // Without the last slash, `edge` would also cover `edge-2`.
            guard item.hasPrefix(FeedTopic.prefix), item.hasSuffix("/"), !item.contains("*") else { return false }
            rights.topics.insert(item)
        case .operators, .tokens:
            guard let requests = item == "*" ? Rights.Request.allCases : Rights.Request(rawValue: item).map({ [$0] })
            else { return false }
            rights.requests.formUnion(requests)
            if requests.contains(.read) { rights.topics.insert(FeedTopic.prefix) }
        case .pings:
            guard rights.pinged == nil, let target = PingTarget(item) else { return false }
            rights.pinged = target
        case .peers:
            guard item == "gossip" else { return false }
            rights.mayGossip = true
        }
        return true
    }

    private mutating func apply(_ option: String) throws {
        let name = option.prefix { $0 != "=" }
        let date = String(option.dropFirst(name.count + 1))
        guard ["starts", "expires"].contains(name), let time = Timestamp(date) ?? Timestamp(date + "T00:00:00Z") else {
            throw Mistake(
                "invalid option \"\(option.escapingControls)\": write, for example, expires=2027-01-31 or starts=2027-01-01T12:00:00Z"
            )
        }
        validity = validity.clamped(
            to: name == "starts" ? time.unixNanoseconds..<Int64.max : Int64.min..<time.unixNanoseconds)
        if validity.isEmpty { throw Mistake("the key expires before it starts: correct one of the dates") }
    }
}
