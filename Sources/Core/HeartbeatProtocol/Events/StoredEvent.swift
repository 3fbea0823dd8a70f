import PhiAccrual

/// An event with its number: what the event log keeps, the state store stores and restores, and subscribers receive.
///
/// The JSON is the event. Its bytes never change after the event got its number; `EventMessage.init(_:)` parses them.
/// Incarnation, verdict, and time are copied from it, so that neither storing events nor restoring the verdicts of all
/// nodes parses JSON.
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
        guard verdict == .learning || verdict == .trusted, let from = text(after: #""from":""#) else { return false }
        return verdicts.contains { $0.rawValue == from }
    }

    /// The `cause` of a transition; nil without one. Found without parsing the JSON, because a status has many nodes. A quote
    /// within a text is escaped, so this finds nothing but the key.
    package var cause: String? { text(after: #""cause":""#) }

    private func text(after start: String) -> String? {
        json(after: start).map { String(decoding: $0.prefix { $0 != UInt8(ascii: "\"") }, as: UTF8.self) }
    }

    /// What follows the first occurrence of a text. With `firstRange(of:)`, a page of history took half a second.
    package func json(after text: String) -> ArraySlice<UInt8>? {
        var text = text
        return text.withUTF8 { wanted in
            let bytes = json.span
            for start in 0..<max(0, bytes.count - wanted.count + 1) {
                var length = 0
                while length < wanted.count, bytes[start + length] == wanted[length] { length += 1 }
                if length == wanted.count { return json[(start + length)...] }
            }
            return nil
        }
    }
}

extension EventMessage {
    /// - Throws: `DecodingError` if the event's JSON is not of this version.
    package init(_ event: StoredEvent) throws { self = try WireJSON.decode(EventMessage.self, from: event.json) }
}
