import PhiAccrual
import PhiPlatform

/// An event with its number: what the event log keeps, the state store stores and restores, and subscribers receive.
///
/// The JSON is the event. `EventMessage.init(_:)` parses it. Its bytes never change, except that `PresentLife` updates the state.
/// Incarnation, verdict, and time are copied from it, so that storing events parses no JSON.
package struct StoredEvent: Hashable, Sendable {
    /// Counts from 1, without gaps.
    package var sequence: UInt64
    package var topic: FeedTopic
    /// The exact bytes published.
    package var json: [UInt8]
    /// When it happened, in Unix nanoseconds.
    package var at: Int64
    /// 0 for an event that is not a transition.
    package var incarnation: UInt32
    /// The verdict that a transition led to; nil for other events.
    package var verdict: Verdict?

    package init(
        sequence: UInt64, topic: FeedTopic, incarnation: UInt32 = 0, verdict: Verdict? = nil, at: Int64, json: [UInt8]
    ) {
        (self.sequence, self.topic, self.json, self.at) = (sequence, topic, json, at)
        (self.incarnation, self.verdict) = (incarnation, verdict)
    }

    package init(_ message: EventMessage) {
        let place = message.place
        self.init(
            sequence: place.sequence, topic: message.topic, at: place.at.unixNanoseconds, json: message.json)
        if case .transition(let transition) = message {
            (incarnation, verdict) = (transition.incarnation, transition.to)
        }
    }
}

extension StoredEvent {
    /// Whether a new node was heard or trusted for the first time, at any level.
    package var isFirstHeartbeat: Bool { isHeard(after: [.new, .learning]) }

    /// Whether a new node was heard for the first time, at any level.
    package var isFirstOfNode: Bool { isHeard(after: [.new]) }

    private func isHeard(after verdicts: [Verdict]) -> Bool {
        guard verdict == .learning || verdict == .trusted, let formerVerdict else { return false }
        return verdicts.contains(formerVerdict)
    }

    // These fields are found without parsing the JSON, because a status and the history need them of many nodes. A quote within
    // a text is escaped, so a search finds nothing but keys. Labels have keys too, and always have texts as their values.

    /// The `from` of a transition; nil for other events.
    package var formerVerdict: Verdict? {
        verdict == nil ? nil : text(after: #""from":"#).flatMap(Verdict.init(rawValue:))
    }
    /// The `cause` of a transition; nil without one.
    package var cause: String? { text(after: #""cause":"#) }
    /// What a notice says, without its numbers; nil for a transition.
    package var meaning: NoticeMeaning? {
        verdict == nil ? text(after: #""code":"#).map { NoticeMeaning(code: $0) } : nil
    }
    /// Whether it is the last event that the state keeps of its topic: a node was forgotten.
    package var endsTopic: Bool {
        verdict.map { $0 == .forgotten } ?? (meaning == .forgotten)
    }

    /// - Parameter key: One that comes before the labels.
    private func text(after key: String) -> String? {
        guard let value = json(after: key), value.first == quote else { return nil }
        return String(decoding: value.dropFirst().prefix { $0 != quote }, as: UTF8.self)
    }

    /// What follows the first occurrence of a text.
    package func json(after text: String) -> ArraySlice<UInt8>? { json[...].suffix(after: text) }
}

private var quote: UInt8 { UInt8(ascii: "\"") }

extension ArraySlice<UInt8> {
    /// With `firstRange(of:)`, a page of history took half a second. Swift does not see glibc's `memmem`.
    package func suffix(after text: String) -> ArraySlice<UInt8>? {
        var text = text
        let end: Int? = text.withUTF8 { wanted in
            withUnsafeBytes { bytes in
                // JSON is full of quotes, so another byte is searched for.
                let anchor = wanted.lastIndex { $0 != quote } ?? 0
                guard let base = bytes.baseAddress, let pattern = wanted.baseAddress else { return nil }
                var start = 0
                while case let places = bytes.count - wanted.count + 1 - start, places > 0,
                    let found = memchr(base + start + anchor, CInt(wanted[anchor]), places)
                {
                    start = UnsafeRawPointer(found) - base - anchor
                    if memcmp(base + start, pattern, wanted.count) == 0 { return start + wanted.count }
                    start += 1
                }
                return nil
            }
        }
        return end.map { self[(startIndex + $0)...] }
    }
}

extension EventMessage {
    /// - Throws: `DecodingError` if the event's JSON is not of this version.
    package init(_ event: StoredEvent) throws { try self.init(json: event.json) }
}
