import PhiAccrual
import PhiBinaryCoding

/// The bytes of some packed events, in the journal and in the database. Each block has the shapes of its own events, so it can be
/// read and deleted by itself.
///
/// It begins with the number of events. Each event then has the number of its shape, that shape if it is the next new one, and its
/// other fields. A shape is its text and its gaps.
enum EventBlock {
    /// The position of a verdict is its stored code.
    private static let verdicts: [Verdict?] = [nil, .new, .learning, .trusted, .suspected, .left, .forgotten]
    /// In bytes.
    private static let smallestEvent = 30

    static func write(_ events: ArraySlice<PackedEvent>, to writer: inout BinaryWriter) {
        var numbers: [ObjectIdentifier: UInt32] = [:]
        writer.write(UInt32(events.count))
        for event in events {
            guard let shared = event.shape else { preconditionFailure("a dropped event cannot be stored") }
            let number = numbers[ObjectIdentifier(shared)] ?? UInt32(numbers.count)
            writer.write(number)
            if number == numbers.count {
                numbers[ObjectIdentifier(shared)] = number
                writer.write(shared.shape)
            }
            writer.write(event.sequence)
            writer.write(event.at)
            writer.write(bytes: event.bytes.span.bytes)
            writer.write(event.incarnation)
            writer.write(code(of: event.verdict))
            writer.write(code(of: event.formerVerdict))
        }
    }

    /// - Parameter packer: It lets the events of several blocks share their shapes.
    static func read(from reader: inout BinaryReader, with packer: inout EventPacker) throws(CorruptData)
        -> [PackedEvent]
    {
        var shapes: [SharedShape] = []
        var events: [PackedEvent] = []
        for _ in 0..<(try reader.count(ofBytes: smallestEvent)) {
            let number = Int(try reader.integer(in: 0...UInt32(shapes.count)))
            if number == shapes.count { shapes.append(packer.shared(try reader.state())) }
            events.append(
                PackedEvent(
                    sequence: try reader.integer(in: 1...UInt64(Int64.max)), at: try reader.integer(),
                    shape: shapes[number],
                    bytes: Array(try reader.bytes()), incarnation: try reader.integer(),
                    verdict: try verdict(from: &reader),
                    formerVerdict: try verdict(from: &reader)))
        }
        return events
    }

    static func code(of verdict: Verdict?) -> UInt8 {
        guard let code = verdicts.firstIndex(of: verdict) else { preconditionFailure("each verdict has a code") }
        return UInt8(code)
    }

    static func verdict(from reader: inout BinaryReader) throws(CorruptData) -> Verdict? {
        verdicts[Int(try reader.integer(in: 0...UInt8(verdicts.count - 1)))]
    }
}

extension EventShape: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(bytes: text.span.bytes)
        writer.write(UInt32(gaps.count))
        for gap in gaps {
            writer.write(UInt32(gap.offset))
            writer.write(gap.isName)
        }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(text: Array(try reader.bytes()))
        for _ in 0..<(try reader.count(ofBytes: 5)) {
            let offset = try reader.integer(in: UInt32(gaps.last?.offset ?? 0)...UInt32(text.count))
            gaps.append(Gap(offset: Int(offset), isName: try reader.bool()))
        }
    }
}
