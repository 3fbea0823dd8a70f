import PhiAccrual

/// A value as written, before it is interpreted.
struct RawValue: Sendable {
    enum Content: Sendable {
        case nothing
        case text(String)
        case list([RawValue])
        case mapping([Entry])
    }
    struct Entry: Sendable {
        var key: String
        /// Location of the key. The value may begin on a later line.
        var location: SourceLocation
        var value: RawValue
    }
    var content: Content
    var location: SourceLocation

    var isNothing: Bool { if case .nothing = content { true } else { false } }
    var string: String? { if case .text(let text) = content { text } else { nil } }
    var items: [RawValue]? { if case .list(let items) = content { items } else { nil } }
    var entries: [Entry]? { if case .mapping(let entries) = content { entries } else { nil } }

    /// The value of a key; nil if the key is missing or has no value.
    subscript(key: String) -> RawValue? { entries?.first { $0.key == key && !$0.value.isNothing }?.value }

    /// Describes the value in sentences such as “must be a duration, found a list”.
    var kind: String {
        switch content {
        case .nothing: "nothing"
        case .text(let text): "\"\(text.escapingControls)\""
        case .list: "a list"
        case .mapping: "a mapping"
        }
    }
}
