import PhiEvents

/// A reply to `events`, `snapshot`, or `members`, in which each event keeps the bytes with which it was published.
///
/// A general decoder has no access to those bytes. So the events are cut out first, and it reads only the rest.
package struct EventsReply {
    /// The reply with a zero in place of each event.
    package let frame: ControlReply<EventsAnswer<Int>>
    /// The JSON of `frame`, for an answer with further fields.
    package let frameJSON: [UInt8]
    package let events: [(sequence: UInt64, json: [UInt8])]

    /// Nil if it is no such reply.
    package init?(_ json: [UInt8]) {
        guard let places = json.withUnsafeBufferPointer(Self.findEvents) else { return nil }
        var rest: [UInt8] = []
        var end = 0
        for (_, range) in places {
            rest += json[end..<range.lowerBound]
            rest.append(UInt8(ascii: "0"))
            end = range.upperBound
        }
        rest += json[end...]
        guard let frame = try? WireJSON.decode(ControlReply<EventsAnswer<Int>>.self, from: rest) else { return nil }
        self.frame = frame
        frameJSON = rest
        events = places.compactMap { sequence, range in sequence.map { ($0, Array(json[range])) } }
    }

    /// The depths of nesting in `{"ok":{"events":[{"sequence":1}]}}`.
    private static let answerDepth = 2
    private static let eventDepth = 4

    /// Finds the objects in the array `events`, and the `sequence` of each. It only counts brackets and skips texts.
    /// - Returns: Nil if a text has no end.
    private static func findEvents(in bytes: UnsafeBufferPointer<UInt8>) -> [(sequence: UInt64?, range: Range<Int>)]? {
        var found: [(sequence: UInt64?, range: Range<Int>)] = []
        var depth = 0
        var isInEvents = false
        var lastText = bytes[..<0]
        var start = 0
        var sequence: UInt64?
        var place = 0
        while place < bytes.count {
            switch bytes[place] {
            case UInt8(ascii: "\""):
                guard let end = bytes.endOfJSONText(from: place + 1) else { return nil }
                lastText = bytes[place + 1..<end]
                place = end
            case UInt8(ascii: ":") where depth == answerDepth: isInEvents = lastText.elementsEqual("events".utf8)
            case UInt8(ascii: ":") where depth == eventDepth && lastText.elementsEqual("sequence".utf8):
                let digits = bytes[(place + 1)...].drop { $0 == UInt8(ascii: " ") }.prefix {
                    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0)
                }
                sequence = Int64(String(decoding: digits, as: UTF8.self)).map(UInt64.init)
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                depth += 1
                if depth == eventDepth {
                    start = place
                    sequence = nil
                }
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                if depth == eventDepth, isInEvents { found.append((sequence, start..<place + 1)) }
                depth -= 1
            default: break
            }
            place += 1
        }
        return found
    }
}
