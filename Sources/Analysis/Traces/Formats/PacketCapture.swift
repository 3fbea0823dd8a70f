import PhiArrivals

/// A capture of tcpdump or Wireshark, as pcap or pcapng. Each sender is a node.
///
/// Source: the IETF's drafts "PCAP Capture File Format" and "PCAP Now Generic (pcapng) Capture File Format".
struct PacketCapture: BinaryFormat {
    /// How an interface frames its packets and counts time.
    private struct Interface {
        var link: UInt16
        var ticksPerSecond: UInt128 = 1_000_000
        var offset: Int64 = 0  // s
    }

    private let isNextGeneration: Bool
    private var isBigEndian = false
    private var interfaces: [Interface] = []
    private var headerLength = 16  // bytes before a packet of pcap
    private var unknownLink: UInt16?
    private var (hasSender, isAtEnd) = (false, false)

    private static let columns = ["time", "source", "socket", "mac", "destination"]
    private static let torn = TraceError("the file ends within a record")
    private static let section: UInt32 = 0x0A0D_0D0A
    private static let maxInterfaces = 65_536
    /// Larger records are taken for damage.
    private static let maxRecord = 1 << 27  // bytes
    /// The headers of a packet are within these bytes.
    private static let maxHeaders = 1024

    var description: FormatDescription {
        let name = isNextGeneration ? "pcapng" : "pcap"
        return FormatDescription(
            key: name, title: "packet capture (\(name))",
            warnings: unknownLink.map { [Self.advice($0)] } ?? [])
    }

    private static func advice(_ link: UInt16) -> String {
        "Phi cannot find the senders in packets of link type \(link): export them with "
            + "tshark -r FILE -T fields -e frame.time_epoch -e _ws.col.Source"
    }

    init?(magic: UnsafeRawBufferPointer) {
        let number = PacketBytes(magic, isBigEndian: true).number(UInt32.self, at: 0) ?? 0
        let order = PacketBytes(magic, isBigEndian: true).number(UInt32.self, at: 8) ?? 0
        // The first four bytes of pcapng could also be empty lines.
        isNextGeneration = number == Self.section && [order, order.byteSwapped].contains(0x1A2B_3C4D)
        let classic: [UInt32] = [0xA1B2_C3D4, 0xA1B2_3C4D, 0xA1B2_CD34]
        guard isNextGeneration || classic.contains(number) || classic.contains(number.byteSwapped) else { return nil }
        isBigEndian = classic.contains(number)
    }

    mutating func read(_ bytes: ByteReader, into fields: RecordFields) throws(TraceError) -> Record? {
        fields.begin(with: Self.columns, node: 1, unit: .nanoseconds)
        do throws(TraceError) {
            if !isAtEnd, let record = try isNextGeneration ? block(bytes, fields) : packet(bytes, fields) {
                return record
            }
        } catch {
            guard error == Self.torn else { throw error }
            isAtEnd = true
            return .dropped(.incomplete)
        }
        if let unknownLink, !hasSender { throw TraceError(Self.advice(unknownLink)) }
        return nil
    }

    // MARK: pcap

    private mutating func packet(_ bytes: ByteReader, _ fields: RecordFields) throws(TraceError) -> Record? {
        if interfaces.isEmpty {
            let header = try take(24, bytes)
            let magic = header.word(at: 0)
            let link = UInt16(truncatingIfNeeded: header.word(at: 20))
            interfaces = [Interface(link: link, ticksPerSecond: magic == 0xA1B2_3C4D ? 1_000_000_000 : 1_000_000)]
            if magic == 0xA1B2_CD34 { headerLength = 24 }
        }
        guard let header = try takeUnlessAtEnd(headerLength, bytes) else { return nil }
        let ticks = UInt128(header.word(at: 0)) * interfaces[0].ticksPerSecond + UInt128(header.word(at: 4))
        let length = Int(header.word(at: 8))
        guard length <= Self.maxRecord else { throw Self.damaged("a packet claims \(length) bytes") }
        return try record(of: length, in: length, at: ticks, on: interfaces[0], bytes, fields)
    }

    // MARK: pcapng

    private mutating func block(_ bytes: ByteReader, _ fields: RecordFields) throws(TraceError) -> Record? {
        guard let header = try takeUnlessAtEnd(8, bytes) else { return nil }
        let type = header.word(at: 0)
        var (size, used) = (header.word(at: 4), 8)
        if type == Self.section {
            let order = try take(4, bytes).word(at: 0)
            guard order == 0x1A2B_3C4D || order == 0x4D3C_2B1A else {
                throw Self.damaged("a section has no byte order")
            }
            if order != 0x1A2B_3C4D { (isBigEndian, size) = (!isBigEndian, size.byteSwapped) }
            (interfaces, used) = ([], 12)
        }
        let rest = Int(size) - used  // with the length, which is repeated at the end
        guard rest >= (type == 2 || type == 6 ? 24 : type == 1 ? 12 : 4), rest <= Self.maxRecord, size % 4 == 0 else {
            throw Self.damaged("a block claims \(size) bytes")
        }
        switch type {
        case 1:
            guard interfaces.count < Self.maxInterfaces, rest <= ByteReader.maxPiece else {
                throw Self.damaged("it describes more than \(Self.maxInterfaces) interfaces, or one in more than 1 MiB")
            }
            interfaces.append(Self.interface(try take(rest, bytes)))
            return .nothing
        case 2, 6:
            let head = try take(20, bytes)
            let index = type == 6 ? Int(head.word(at: 0)) : Int(head.number(UInt16.self, at: 0) ?? 0)
            let (ticks, length) = (UInt128(head.word(at: 4)) << 32 | UInt128(head.word(at: 8)), Int(head.word(at: 12)))
            guard index < interfaces.count, length <= rest - 24 else {
                throw Self.damaged("a packet has an unknown interface, or is longer than its block")
            }
            return try record(of: length, in: rest - 20, at: ticks, on: interfaces[index], bytes, fields)
        default:
            try skip(rest, bytes)
            return type == 3 ? .dropped(.noTime) : .nothing  // 3 is a “simple” packet
        }
    }

    private static func interface(_ block: PacketBytes) -> Interface {
        var (interface, at) = (Interface(link: block.number(UInt16.self, at: 0) ?? 0), 8)
        while let code = block.number(UInt16.self, at: at), code != 0,
            let length = block.number(UInt16.self, at: at + 2),
            at + 8 <= block.count
        {
            if code == 9, let resolution = block.number(UInt8.self, at: at + 4) {
                // A power of 2 or of 10. Beyond 10¹⁹, 64 bits count no whole second.
                let (base, power): (UInt128, UInt8) =
                    resolution < 128 ? (10, min(resolution, 20)) : (2, min(resolution - 128, 65))
                interface.ticksPerSecond = (0..<power).reduce(1) { ticks, _ in ticks * base }
            }
            if code == 14 { interface.offset = block.number(Int64.self, at: at + 4) ?? 0 }
            at += 4 + (Int(length) + 3) & ~3
        }
        return interface
    }

    // MARK: Both

    /// Reads a packet of `length` bytes, and skips what remains of `size`.
    private mutating func record(
        of length: Int, in size: Int, at ticks: UInt128, on interface: Interface, _ bytes: ByteReader,
        _ fields: RecordFields
    ) throws(TraceError) -> Record {
        let data = try take(min(length, Self.maxHeaders), bytes)
        let time = Int128(ticks * 1_000_000_000 / interface.ticksPerSecond) + Int128(interface.offset) * 1_000_000_000
        var record = Record.dropped(.otherKind)
        switch PacketSender.find(in: data.bytes, link: interface.link) {
        case .unknownLink: unknownLink = interface.link
        case .none: break
        case .sender where time < 0 || time > Int64.max: record = .dropped(.noTime)
        case .sender(let sender):
            fields[0] = fields.cell { $0.add(number: UInt64(time)) }
            fields[1] = fields.cell(sender.source.write)
            fields[2] = fields.cell(sender.writeSocket)
            if let mac = sender.mac { fields[3] = fields.cell(mac.write) }
            if let destination = sender.destination { fields[4] = fields.cell(destination.write) }
            (record, hasSender) = (.fields, true)
        }
        try skip(size - data.count, bytes)
        return record
    }

    private func takeUnlessAtEnd(_ count: Int, _ bytes: ByteReader) throws(TraceError) -> PacketBytes? {
        let found = try bytes.take(count)
        if found.count == count { return PacketBytes(found, isBigEndian: isBigEndian) }
        guard found.isEmpty else { throw Self.torn }
        return nil
    }

    private func take(_ count: Int, _ bytes: ByteReader) throws(TraceError) -> PacketBytes {
        guard let found = try takeUnlessAtEnd(count, bytes) else { throw Self.torn }
        return found
    }

    private func skip(_ count: Int, _ bytes: ByteReader) throws(TraceError) {
        var left = count
        while left > 0 { left -= try take(min(left, ByteReader.maxPiece), bytes).count }
    }

    private static func damaged(_ what: String) -> TraceError {
        TraceError("the capture is damaged: \(what); editcap or pcapfix can save the packets before")
    }
}
