import PhiAccrual
import PhiEvents
import PhiPlatform

/// An event in a quarter of its size, as memory and the disk have it. `unpacked` gives the same bytes again.
///
/// Most events differ only in their numbers and in the name of their node. They share the rest of their JSON, which is their shape.
/// Packing works on bytes and knows no field, so it also keeps the events of other versions exactly.
package struct PackedEvent: Sendable {
    package let sequence: UInt64
    /// When it happened, in Unix nanoseconds.
    package let at: Int64
    private(set) var shape: SharedShape?
    /// The topic, `PackedTopic.end`, and the numbers of the JSON, with four bits for each character.
    private(set) var bytes: [UInt8]
    package let incarnation: UInt32
    package let verdict: Verdict?
    package let formerVerdict: Verdict?

    package var topic: PackedTopic { PackedTopic(startOf: bytes) }
    package var names: (level: String?, group: String?, node: String?) {
        FeedTopic(bytes: bytes.prefix { $0 != PackedTopic.end }).names
    }
    /// Length of the JSON in bytes, about.
    package var size: Int { shape.map { $0.shape.text.count + 2 * bytes.count } ?? 0 }

    /// Whether only the sequence is left.
    package var isDropped: Bool { shape == nil }
    package mutating func drop() { (shape, bytes) = (nil, []) }

    package var unpacked: StoredEvent {
        let topic = topic.bytes
        var numbers = NumberCode.Reader(bytes[topic.endIndex...].dropFirst())
        var json: [UInt8] = []
        json.reserveCapacity(size)
        if let shape = shape?.shape {
            var start = 0
            for gap in shape.gaps {
                json += shape.text[start..<gap.offset]
                start = gap.offset
                if gap.isName { json += PackedTopic.node(in: topic) } else { numbers.appendNext(to: &json) }
            }
            json += shape.text[start...]
        }
        return StoredEvent(
            sequence: sequence, topic: FeedTopic(bytes: topic), incarnation: incarnation, verdict: verdict, at: at,
            json: json)
    }
}

private typealias Bytes = UnsafeBufferPointer<UInt8>

/// Packs events, and lets those of one shape share it.
package struct EventPacker: Sendable {
    /// Labels and names come from the network, and can give each event its own shape. An event keeps its shape alive, so this
    /// limits only the search for an equal one.
    private static let maxShapes = 1024
    private var shapes: [EventShape: SharedShape] = [:]
    // Kept, so that an event of a known shape costs one allocation.
    private var shape = EventShape()
    private var bytes: [UInt8] = []

    package init() {}

    package mutating func pack(_ event: StoredEvent) -> PackedEvent {
        var topic = event.topic.description
        topic.withUTF8 { topic in event.json.withUnsafeBufferPointer { split($0, on: topic) } }
        // A copy allocates no more than the bytes need.
        return PackedEvent(
            sequence: event.sequence, at: event.at, shape: shared(shape),
            bytes: bytes.withUnsafeBufferPointer(Array.init),
            incarnation: event.incarnation, verdict: event.verdict, formerVerdict: event.formerVerdict)
    }

    private mutating func split(_ json: Bytes, on topic: Bytes) {
        shape.text.removeAll(keepingCapacity: true)
        shape.gaps.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
        bytes += topic
        bytes.append(PackedTopic.end)
        let name = Bytes(rebasing: PackedTopic.node(in: topic))
        // A number takes at most a byte for each of its characters.
        bytes.append(addingCapacity: json.count) { codes in
            var numbers = NumberCode.Writer()
            var (copied, index) = (0, 0)
            while let start = Self.possibleGap(from: index, in: json, of: name) {
                index = start
                let isName = Self.isQuoted(name, at: index, in: json)
                guard isName || NumberCode.isDigit(json[index]) else {
                    index += 1
                    continue
                }
                shape.text += Bytes(rebasing: json[copied..<index])
                shape.gaps.append(EventShape.Gap(offset: shape.text.count, isName: isName))
                index += isName ? name.count : numbers.append(startOf: Bytes(rebasing: json[index...]), to: &codes)
                copied = index
            }
            shape.text += Bytes(rebasing: json[copied...])
        }
    }

    /// Where the next number or name may begin. Not inlined, so that its loop has the registers to itself.
    @inline(never) private static func possibleGap(from start: Int, in json: Bytes, of name: Bytes) -> Int? {
        let initial = name.first ?? UInt8(ascii: "0")
        return (start..<json.count).first { NumberCode.isDigit(json[$0]) || json[$0] == initial }
    }

    @inline(__always) private static func isQuoted(_ name: Bytes, at index: Int, in json: Bytes) -> Bool {
        let (quote, end) = (UInt8(ascii: "\""), index + name.count)
        guard json[index] == name.first, index > 0, end < json.count else { return false }
        return json[index - 1] == quote && json[end] == quote && json[index..<end].elementsEqual(name)
    }

    mutating func shared(_ shape: EventShape) -> SharedShape {
        if let known = shapes[shape] { return known }
        if shapes.count >= Self.maxShapes { shapes.removeAll(keepingCapacity: true) }
        let shared = SharedShape(EventShape(text: shape.text.map { $0 }, gaps: shape.gaps.map { $0 }))
        shapes[shared.shape] = shared
        return shared
    }
}

/// A topic that shares the memory of its event.
package struct PackedTopic: Sendable {
    /// Follows the topic. No UTF-8 contains it.
    fileprivate static let end: UInt8 = 0xFF
    private let storage: [UInt8]

    fileprivate init(startOf bytes: [UInt8]) { storage = bytes }

    package var bytes: ArraySlice<UInt8> { storage[..<(storage.firstIndex(of: Self.end) ?? storage.count)] }

    /// Stands for the topic in tables. The hash has a secret key, so no peer can make two that are equal.
    package var digest: Int {
        var hasher = Hasher()
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }

    /// The last part of a topic.
    fileprivate static func node<Topic: BidirectionalCollection<UInt8>>(in topic: Topic) -> Topic.SubSequence {
        let parts = topic.dropLast()
        return parts[(parts.lastIndex(of: UInt8(ascii: "/")).map(parts.index(after:)) ?? parts.endIndex)...]
    }
}

extension FeedTopic {
    /// The same as that of its packed form.
    package var digest: Int { PackedTopic(startOf: Array(description.utf8)).digest }
}

/// The JSON of an event without its numbers and without the name of its node.
struct EventShape: Hashable, Sendable {
    struct Gap: Equatable, Sendable {
        private let place: UInt32
        /// Whether the name belongs there, and not a number.
        let isName: Bool

        init(offset: Int, isName: Bool) { (place, self.isName) = (UInt32(clamping: offset), isName) }
        /// In the text.
        var offset: Int { Int(place) }
    }
    var text: [UInt8] = []
    var gaps: [Gap] = []

    static func == (a: EventShape, b: EventShape) -> Bool {
        a.gaps == b.gaps && a.text.count == b.text.count && memcmp(a.text, b.text, a.text.count) == 0
    }
    func hash(into hasher: inout Hasher) { text.withUnsafeBytes { hasher.combine(bytes: $0) } }
}

/// One reference instead of two in each event.
final class SharedShape: Sendable {
    let shape: EventShape
    init(_ shape: EventShape) { self.shape = shape }
}

/// Numbers and times as text, with four bits for each character. Each begins with a digit and ends with the code `end`.
private enum NumberCode {
    /// The characters that have the codes from 10 on.
    private static let signs: InlineArray<5, UInt8> = [
        UInt8(ascii: "."), UInt8(ascii: "-"), UInt8(ascii: ":"), UInt8(ascii: "e"), UInt8(ascii: "T"),
    ]
    private static var end: UInt8 { 15 }
    private static var zero: UInt8 { UInt8(ascii: "0") }

    static func isDigit(_ character: UInt8) -> Bool { (zero...zero + 9).contains(character) }

    private static func code(of character: UInt8) -> UInt8? {
        if isDigit(character) { return character - zero }
        return signs.indices.first { signs[$0] == character }.map { UInt8(10 + $0) }
    }

    struct Writer {
        private var isHalfFull = false

        /// Appends the number at the start of a text, and returns its length.
        mutating func append(startOf text: Bytes, to bytes: inout OutputSpan<UInt8>) -> Int {
            var length = 0
            for character in text {
                guard let code = code(of: character) else { break }
                append(code, to: &bytes)
                length += 1
            }
            append(end, to: &bytes)
            return length
        }

        private mutating func append(_ code: UInt8, to bytes: inout OutputSpan<UInt8>) {
            if isHalfFull { bytes[bytes.count - 1] |= code << 4 } else { bytes.append(code) }
            isHalfFull.toggle()
        }
    }

    struct Reader {
        private let bytes: ArraySlice<UInt8>
        private var position: Int  // in half bytes

        init(_ bytes: ArraySlice<UInt8>) { (self.bytes, position) = (bytes, 2 * bytes.startIndex) }

        mutating func appendNext(to text: inout [UInt8]) {
            while position < 2 * bytes.endIndex {
                let code = position.isMultiple(of: 2) ? bytes[position / 2] & 15 : bytes[position / 2] >> 4
                position += 1
                guard code != end else { return }
                text.append(code < 10 ? zero + code : signs[Int(code) - 10])
            }
        }
    }
}
