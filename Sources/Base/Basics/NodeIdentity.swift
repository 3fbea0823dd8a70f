/// Eight bytes that identify a node on the wire and in look-ups.
@usableFromInline package struct NodeKey: Hashable, Sendable {
    @usableFromInline package let rawValue: UInt64
    @inlinable package init(rawValue: UInt64) { self.rawValue = rawValue }
    @inlinable package static func == (a: NodeKey, b: NodeKey) -> Bool { a.rawValue == b.rawValue }
    @inlinable package func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }

    /// The byte that assigns the node to a shard.
    @inlinable package var firstByte: UInt8 { UInt8(truncatingIfNeeded: rawValue >> 56) }
}

extension NodeKey: CustomStringConvertible {
    /// Sixteen hexadecimal digits.
    @usableFromInline package var description: String {
        let digits = String(rawValue, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// A node's name for people: its group, and its name within the group.
public struct NodeIdentity: Hashable, Sendable, CustomStringConvertible {
    /// 1 to 64 bytes, without `/` and control characters.
    public let group: String
    /// The name within the group, by the same rules.
    public let name: String

    /// - Throws: If a part is not a valid name; see `invalidity(ofName:)`.
    public init(group: String, name: String) throws(InvalidName) {
        for (part, text) in [("group", group), ("node", name)] {
            if let reason = Self.invalidity(ofName: text) { throw InvalidName(part: part, text: text, reason: reason) }
        }
        self.group = group
        self.name = name
    }

    public var description: String { "\(group)/\(name)" }

    // Compares bytes, as keys and topics do. `String` counts different bytes that look the same as equal.
    public static func == (a: NodeIdentity, b: NodeIdentity) -> Bool {
        a.group.utf8.elementsEqual(b.group.utf8) && a.name.utf8.elementsEqual(b.name.utf8)
    }
    public func hash(into hasher: inout Hasher) {
        for byte in group.utf8 { hasher.combine(byte) }
        hasher.combine(UInt8(ascii: "/"))
        for byte in name.utf8 { hasher.combine(byte) }
    }

    /// Why a name of a group, a node, or a level is invalid; nil if it is valid.
    ///
    /// Names become parts of topics. There `/` is the separator and `-` stands for “none”.
    package static func invalidity(ofName name: String) -> String? {
        let bytes = name.utf8
        if bytes.isEmpty { return "it is empty" }
        if bytes.count > 64 { return "it has \(bytes.count) bytes, more than 64" }
        if name == "-" { return "'-' is reserved, because it means 'none' in events" }
        if bytes.contains(UInt8(ascii: "/")) { return "'/' separates group and node" }
        // Unicode's category Cc, which will never change. Look-ups in the table of all categories are slow.
        if name.unicodeScalars.contains(where: { $0.value < 0x20 || (0x7F...0x9F).contains($0.value) }) {
            return "it contains a control character"
        }
        return nil
    }
}

/// An invalid name, with the reason.
public struct InvalidName: Error, Hashable, Sendable, CustomStringConvertible {
    /// What was named: `group`, `node`, or `level`.
    public let part: String
    /// The invalid name.
    public let text: String
    /// The rule that it breaks.
    public let reason: String
    package init(part: String, text: String, reason: String) {
        (self.part, self.text, self.reason) = (part, text, reason)
    }
    public var description: String {
        // In scalars, since one character can have any length.
        let start = String(text.unicodeScalars.prefix(80))
        let shown = start.escapingControls + (start.utf8.count < text.utf8.count ? "…" : "")
        return
            "invalid \(part) name \"\(shown)\": \(reason); use 1 to 64 bytes of UTF-8 without '/' or control characters"
    }
}

extension String {
    /// The text made safe for a terminal or a log line: control characters, characters that change the direction of the
    /// text, and line separators are escaped.
    package var escapingControls: String {
        if utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) { return self }
        return unicodeScalars.reduce(into: "") { text, scalar in
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator:
                text += "\\u{\(String(scalar.value, radix: 16))}"
            default: text.unicodeScalars.append(scalar)
            }
        }
    }
}

extension NodeIdentity {
    /// The order of groups, and of names within a group.
    package func precedes(_ other: NodeIdentity) -> Bool { (group, name) < (other.group, other.name) }
}

extension Sequence<NodeIdentity> {
    /// The order of a set differs from run to run. Code that acts on each node of a set uses this one, so that equal inputs give equal effects.
    package func sortedByName() -> [NodeIdentity] { sorted { $0.precedes($1) } }
}

extension Dictionary where Key == NodeIdentity {
    package func sortedByName() -> [Element] { sorted { $0.key.precedes($1.key) } }
}
