import PhiArrivals
import PhiCivilTime

/// Frames of a CAN bus, from `candump -l`, `-L`, or `-t`. Each identifier is a node.
///
/// ```text
/// (1742216707.000000) can0 701#05
///  (2025-03-17 13:05:07.000000)  can0  701   [1]  05
/// ```
///
/// Error frames and remote requests do not come from the owner of their identifier. A node on another interface than that of the
/// first frame is named with it: `can1/701`.
///
/// Source: `candump.c` and `lib.h` of linux-can/can-utils.
struct CANDump: LineFormat {
    private let times: TimeReader
    private var firstInterface: [UInt8] = []
    private static let columns = ["time", "id", "interface"]

    var description: FormatDescription { FormatDescription(key: "candump", title: "output of candump") }

    init?(head: TraceHead, options: TraceOptions) throws(TraceError) {
        let times = TimeReader(options.notation)
        let lines = head.meanings { line in
            let stamp = LineStamp(line, times)
            return (isFrame: Frame(stamp?.rest ?? line) != nil, isStamped: stamp != nil)
        }
        let frames = lines.filter(\.isFrame)
        guard frames.count * 2 > lines.count else { return nil }
        guard frames.contains(where: \.isStamped) else {
            throw TraceError("this output of candump has no times: record with 'candump -l' or 'candump -ta'")
        }
        try head.refuseGaps(times)
        self.times = times
    }

    mutating func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) -> Record {
        fields.begin(with: Self.columns, node: 1, unit: .seconds)
        guard let stamp = LineStamp(line, times), let frame = Frame(stamp.rest) else {
            return line.isRemark ? .nothing : .dropped(fields.mayBeTorn ? .incomplete : .otherKind)
        }
        guard frame.isData else { return .dropped(.otherKind) }
        if firstInterface.isEmpty { firstInterface = Array(frame.interface) }
        (fields[0], fields[1], fields[2]) = (stamp.time, frame.identifier, frame.interface)
        if !frame.interface.elementsEqual(firstInterface) {
            fields[1] = fields.cell {
                $0.add(frame.interface)
                $0.add("/")
                $0.add(frame.identifier)
            }
        }
        return .fields
    }

    private struct Frame {
        let interface, identifier: UnsafeRawBufferPointer
        let isData: Bool

        init?(_ line: UnsafeRawBufferPointer) {
            var text = LineScanner(line)
            guard let interface = text.parseWord(), interface.count <= 16 else { return nil }
            text.skip(anyOf: " \t")
            if text.skip("RX ") || text.skip("TX ") {  // `-x`, with two flags
                _ = (text.parseWord(), text.parseWord())
                text.skip(anyOf: " ")
            }
            identifier = text.parse(upTo: " \t#")
            guard [3, 5, 8].contains(identifier.count), identifier.allSatisfy({ $0.hexadecimalValue != nil }) else {
                return nil
            }
            if !text.skip("#") {
                guard let length = text.parseWord(), length.first == UInt8(ascii: "["),
                    length.last == UInt8(ascii: "]"),
                    wholeNumber(length.stripped(of: "[]")) != nil
                else { return nil }
                text.skip(anyOf: " ")
            }
            let isError = identifier.count == 8 && (identifier[0].hexadecimalValue ?? 0) & 2 != 0
            self.interface = interface
            isData = !isError && !text.skip("R") && !text.skip("remote request")
        }
    }
}
