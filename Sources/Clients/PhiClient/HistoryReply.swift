import PhiEvents
import PhiRequests

/// A reply to `history`, in which each entry keeps the bytes that the detector has sent.
///
/// A general decoder needs far longer for an event than `EventMessage` does. So the entries are cut out first, and it reads only the rest.
package struct HistoryReply {
    package typealias FirstHeartbeats = HistoryAnswer<EventMessage>.FirstHeartbeats

    package enum Content {
        case event(EventMessage)
        case firstHeartbeats(FirstHeartbeats)
    }

    /// The reply with an empty array in place of the entries.
    package private(set) var frameJSON: [UInt8] = []
    /// The JSON of each entry.
    package private(set) var entries: [[UInt8]] = []

    /// The depths of nesting in `{"ok":{"entries":[{}]}}`.
    private static let answerDepth = 2
    private static let entryDepth = 4
    private static let startOfEvent = Array(#"{"event":"#.utf8)

    /// It only counts brackets and skips texts. Anything but entries stays in `frameJSON`, whose decoder finds what is wrong with it.
    package init(_ json: [UInt8]) {
        let places = json.withUnsafeBufferPointer(Self.findEntries)
        entries = places.map { Array(json[$0]) }
        frameJSON = json
        if let first = places.first, let last = places.last {
            frameJSON = Array(json[..<first.lowerBound]) + json[last.upperBound...]
        }
    }

    /// Nil if this version cannot read the entry.
    package static func content(of entry: [UInt8]) -> Content? {
        if entry.starts(with: startOfEvent),
            let message = try? EventMessage(json: Array(entry[startOfEvent.count..<entry.count - 1]))
        {
            return .event(message)
        }
        let decoded = try? WireJSON.decode(HistoryAnswer<EventMessage>.Entry.self, from: entry)
        return decoded?.event.map(Content.event) ?? decoded?.firstHeartbeats.map(Content.firstHeartbeats)
    }

    private static func findEntries(in bytes: UnsafeBufferPointer<UInt8>) -> [Range<Int>] {
        var found: [Range<Int>] = []
        var depth = 0
        var isInEntries = false
        var lastText = 0..<0
        var start = 0
        var place = 0
        while place < bytes.count {
            switch bytes[place] {
            case UInt8(ascii: "\""):
                guard let end = bytes.endOfJSONText(from: place + 1) else { return [] }
                if depth == answerDepth { lastText = place + 1..<end }
                place = end
            case UInt8(ascii: ":") where depth == answerDepth:
                isInEntries = bytes[lastText].elementsEqual("entries".utf8)
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                depth += 1
                if depth == entryDepth { start = place }
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                if depth == entryDepth, isInEntries { found.append(start..<place + 1) }
                depth -= 1
            default: break
            }
            place += 1
        }
        return found
    }
}
