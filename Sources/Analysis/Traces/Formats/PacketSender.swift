import PhiPlatform

/// Who sent a captured packet. The addresses point into it.
struct PacketSender {
    var source: PacketAddress
    var destination: PacketAddress?
    var mac: PacketAddress?
    var port: UInt16?

    enum Finding {
        case sender(PacketSender)
        /// The packet is cut off, or the sender's system made it: ARP, an error of ICMP, an acknowledgement of TCP, a further fragment.
        case none
        case unknownLink
    }

    /// The source with its port: `192.0.2.1:5000`, `[fd00::1]:5000`.
    func writeSocket(to text: inout CellText) {
        guard let port, case .internet(let address) = source else { return source.write(to: &text) }
        if address.count == 16 { text.add("[") }
        source.write(to: &text)
        text.add(address.count == 16 ? "]:" : ":")
        text.add(number: UInt64(port))
    }

    /// Source: tcpdump.org, "Link-Layer Header Types".
    static func find(in bytes: UnsafeRawBufferPointer, link: UInt16) -> Finding {
        let packet = PacketBytes(bytes, isBigEndian: true)
        let sender: PacketSender?
        switch link {
        case 1: sender = framed(packet.from(14), type: packet.number(UInt16.self, at: 12), mac: packet.mac(at: 6))
        case 0, 108: sender = internet(packet.from(4))  // loopback of BSD
        case 12, 14, 101, 228, 229: sender = internet(packet)
        case 9, 50, 104: sender = internet(packet.from(bytes.first == 0 ? 2 : 4))  // PPP and HDLC
        case 113, 276:  // Linux: `tcpdump -i any`
            let (type, length, address, payload) = link == 113 ? (14, 5, 6, 16) : (0, 11, 12, 20)
            let mac = packet.number(UInt8.self, at: length) == 6 ? packet.mac(at: address) : nil
            let kind = packet.number(UInt16.self, at: type)
            sender =
                kind == 0x0C || kind == 0x0D
                ? controller(packet.from(payload).number(UInt32.self, at: 0)?.byteSwapped)
                : framed(packet.from(payload), type: kind, mac: mac)
        case 227: sender = controller(packet.number(UInt32.self, at: 0))
        case 105: sender = wireless(packet)
        case 127, 192: sender = packet.number(UInt16.self, at: 2).flatMap { wireless(packet.from(Int($0.byteSwapped))) }
        default: return .unknownLink
        }
        return sender.map(Finding.sender) ?? .none
    }

    /// - Parameter type: The EtherType.
    private static func framed(_ payload: PacketBytes, type: UInt16?, mac: PacketAddress?) -> PacketSender? {
        var (payload, type) = (payload, type)
        while type == 0x8100 || type == 0x88A8 || type == 0x9100 {  // VLAN
            (type, payload) = (payload.number(UInt16.self, at: 2), payload.from(4))
        }
        switch type {
        case nil, 0x0806: return nil
        case 0x0800, 0x86DD, 0x8864:
            var sender = internet(payload.from(type == 0x8864 ? 8 : 0))  // PPPoE
            sender?.mac = mac
            return sender
        default: return mac.map { PacketSender(source: $0, mac: $0) }
        }
    }

    private static func internet(_ packet: PacketBytes) -> PacketSender? {
        guard let first = packet.number(UInt8.self, at: 0), first >> 4 == 4 || first >> 4 == 6 else { return nil }
        let isOld = first >> 4 == 4
        let (start, size) = isOld ? (12, 4) : (8, 16)
        guard let source = packet.range(start, size), var next = packet.number(UInt8.self, at: isOld ? 9 : 6) else {
            return nil
        }
        var sender = PacketSender(
            source: .internet(source), destination: packet.range(start + size, size).map { .internet($0) })
        var header = isOld ? Int(first & 15) * 4 : 40
        let stated = Int(packet.number(UInt16.self, at: isOld ? 2 : 4) ?? 0)
        if isOld, (packet.number(UInt16.self, at: 6) ?? 0) & 0x1FFF != 0 { return nil }
        // Extension headers: hop-by-hop, routing, fragment, and destination.
        while !isOld, next == 0 || next == 43 || next == 44 || next == 60,
            let word = packet.number(UInt32.self, at: header)
        {
            if next == 44, word & 0xFFF8 != 0 { return nil }
            (header, next) = (header + (next == 44 ? 8 : Int(word >> 16 & 0xFF) * 8 + 8), UInt8(word >> 24))
        }
        let payload = packet.from(header)
        switch (next, payload.number(UInt8.self, at: 0)) {
        case (1, 3), (1, 5), (1, 11), (1, 12), (58, .some(1..<128)), (58, .some(130...137)), (58, 143): return nil
        case (6, _):
            // The length is 0 where the network card divides a large segment.
            if let word = payload.number(UInt16.self, at: 12), stated > 0, word & 0x02 == 0,
                stated + (isOld ? 0 : 40) <= header + Int(word >> 12) * 4
            {
                return nil
            }
            sender.port = payload.number(UInt16.self, at: 0)
        case (17, _), (132, _): sender.port = payload.number(UInt16.self, at: 0)
        default: break
        }
        return sender
    }

    /// A frame of 802.11. Those of control acknowledge others.
    private static func wireless(_ frame: PacketBytes) -> PacketSender? {
        guard let first = frame.number(UInt8.self, at: 0), first & 0x0C != 0x04, let mac = frame.mac(at: 10) else {
            return nil
        }
        return PacketSender(source: mac, destination: frame.mac(at: 4), mac: mac)
    }

    /// A frame of CAN that is neither an error nor a remote request.
    private static func controller(_ identifier: UInt32?) -> PacketSender? {
        identifier.flatMap { $0 & 0x6000_0000 == 0 ? PacketSender(source: .can($0)) : nil }
    }
}

enum PacketAddress {
    /// 4 or 16 bytes.
    case internet(UnsafeRawBufferPointer)
    case mac(UnsafeRawBufferPointer)
    /// The highest bit marks an identifier of 29 bits.
    case can(UInt32)

    func write(to text: inout CellText) {
        switch self {
        case .internet(let bytes) where bytes.count == 4:
            for index in bytes.indices {
                if index > 0 { text.add(".") }
                text.add(number: UInt64(bytes[index]))
            }
        case .internet(let bytes):
            withUnsafeTemporaryAllocation(of: CChar.self, capacity: 46) { written in
                guard let start = inet_ntop(AF_INET6, bytes.baseAddress, written.baseAddress, 46) else { return }
                text.add(UnsafeRawBufferPointer(start: start, count: strlen(start)))
            }
        case .mac(let bytes):
            for index in bytes.indices {
                if index > 0 { text.add(":") }
                text.add(hexadecimal: UInt64(bytes[index]), digits: 2)
            }
        case .can(let identifier):
            text.add(
                hexadecimal: UInt64(identifier & 0x1FFF_FFFF), digits: identifier >> 31 == 0 ? 3 : 8, inCapitals: true)
        }
    }
}

/// Bytes of a capture. What lies beyond their end is nil.
struct PacketBytes {
    let bytes: UnsafeRawBufferPointer
    private let isBigEndian: Bool

    init(_ bytes: UnsafeRawBufferPointer, isBigEndian: Bool) { (self.bytes, self.isBigEndian) = (bytes, isBigEndian) }

    var count: Int { bytes.count }

    func number<Number: FixedWidthInteger & BitwiseCopyable>(_ type: Number.Type, at offset: Int) -> Number? {
        guard let raw = range(offset, MemoryLayout<Number>.size)?.loadUnaligned(as: type) else { return nil }
        return isBigEndian ? Number(bigEndian: raw) : Number(littleEndian: raw)
    }

    /// 32 bits of a header whose length is known.
    func word(at offset: Int) -> UInt32 { number(UInt32.self, at: offset) ?? 0 }

    func range(_ offset: Int, _ length: Int) -> UnsafeRawBufferPointer? {
        offset + length <= count ? bytes.part(offset..<(offset + length)) : nil
    }

    func mac(at offset: Int) -> PacketAddress? { range(offset, 6).map(PacketAddress.mac) }
    func from(_ offset: Int) -> PacketBytes { PacketBytes(bytes.part(min(offset, count)...), isBigEndian: isBigEndian) }
}
