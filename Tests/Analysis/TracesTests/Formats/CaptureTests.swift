import PhiTraces
import Testing

private func bytes(_ number: some FixedWidthInteger, isBigEndian: Bool = true) -> [UInt8] {
    withUnsafeBytes(of: isBigEndian ? number.bigEndian : number.littleEndian, Array.init)
}

private func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }

/// IPv4 from 192.0.2.`node`; by default with UDP from port 5000.
private func packet(_ node: Int, protocol number: UInt8 = 17, _ payload: [UInt8] = [0x13, 0x88] + zeros(6)) -> [UInt8] {
    let header: [[UInt8]] = [
        [0x45, 0], bytes(UInt16(20 + payload.count)), zeros(4),
        [64, number, 0, 0, 192, 0, 2, UInt8(node), 192, 0, 2, 99],
    ]
    return header.joined() + payload
}

private struct Capture {
    var isBigEndian = false
    var link: UInt32 = 101

    private func words(_ numbers: UInt32...) -> [UInt8] { numbers.flatMap { bytes($0, isBigEndian: isBigEndian) } }
    private func halves(_ numbers: UInt16...) -> [UInt8] { numbers.flatMap { bytes($0, isBigEndian: isBigEndian) } }

    /// Each packet is half a second after its beat.
    func classic(inNanoseconds: Bool = false, _ frame: (LoggedBeat) -> [UInt8]) -> [UInt8] {
        let header = words(inNanoseconds ? 0xA1B2_3C4D : 0xA1B2_C3D4) + halves(2, 4) + words(0, 0, 65_535, link)
        return header
            + LoggedBeat.all.flatMap { beat in
                let length = UInt32(frame(beat).count)
                return words(UInt32(beat.unix), inNanoseconds ? 500_000_000 : 500_000, length, length) + frame(beat)
            }
    }

    /// A section whose second interface counts 1/1024 s from 1000 s after 1970 on.
    func section(_ beats: ArraySlice<LoggedBeat>) -> [UInt8] {
        let options = [halves(9, 1), [0x8A, 0, 0, 0], halves(14, 8), bytes(Int64(1000), isBigEndian: isBigEndian)]
        let interface = halves(UInt16(link), 0) + words(0)
        var blocks = [
            block(0x0A0D_0D0A, words(0x1A2B_3C4D) + halves(1, 0) + words(.max, .max)), block(1, interface),
            block(1, interface + options.joined()), block(4, zeros(4)),
        ]
        for beat in beats {
            let ticks = UInt64(beat.index % 2 == 0 ? beat.unix * 1_000_000 + 500_000 : (beat.unix - 1000) * 1024 + 512)
            let head = words(UInt32(beat.index % 2), UInt32(ticks >> 32), UInt32(truncatingIfNeeded: ticks), 28, 28)
            blocks.append(block(6, head + packet(beat.node)))
        }
        return Array(blocks.joined())
    }

    private func block(_ type: UInt32, _ body: [UInt8]) -> [UInt8] {
        words(type, UInt32(body.count + 12)) + body + words(UInt32(body.count + 12))
    }
}

@Suite struct `A packet capture` {
    @Test(arguments: [false, true], [false, true])
    func `has either byte order and resolution`(isBigEndian: Bool, inNanoseconds: Bool) {
        let reading = Reading(
            Capture(isBigEndian: isBigEndian).classic(inNanoseconds: inNanoseconds) { packet($0.node) })
        reading.expectBeats(of: "192.0.2.$N", as: "pcap")
        #expect(reading.rows.first?.arrival == 1_742_216_700_500_000_000)
    }

    @Test func `may have sections and interfaces that differ in both`() {
        let reading = Reading(
            Capture().section(LoggedBeat.all[..<30]) + Capture(isBigEndian: true).section(LoggedBeat.all[30...]))
        reading.expectBeats(of: "192.0.2.$N", as: "pcapng")
        #expect(reading.rows.first?.arrival == 1_742_216_700_500_000_000)
    }

    private static let frames: [(UInt32, [UInt8])] = [
        (0, [2, 0, 0, 0]), (1, zeros(12) + [8, 0]), (1, zeros(12) + [0x81, 0, 0, 7, 8, 0]), (113, zeros(14) + [8, 0]),
        (276, [8] + zeros(19)),
    ]
    @Test(arguments: frames) func `names the senders of IP by address, or with their ports`(link: UInt32, head: [UInt8])
    {
        let file = Capture(link: link).classic { head + packet($0.node) }
        Reading(file).expectBeats(of: "192.0.2.$N", as: "pcap")
        Reading(file, options: TraceOptions(nodeColumn: "socket")).expectBeats(of: "192.0.2.$N:5000", as: "pcap")
    }

    private static let others: [(UInt32, [UInt8], [UInt8], String)] = [
        (101, [0x60, 0, 0, 0, 0, 0, 17, 64, 0xFD] + zeros(14), zeros(24), "fd00::$N"),
        (1, zeros(11), [0x88, 0xB8], "00:00:00:00:00:0$N"), (227, [0, 0, 7], zeros(12), "70$N"),
        (127, [0, 0, 8, 0, 0, 0, 0, 0, 0x80] + zeros(14), zeros(8), "00:00:00:00:00:0$N"),
    ]
    @Test(arguments: others) func `names other senders`(link: UInt32, before: [UInt8], after: [UInt8], name: String) {
        Reading(Capture(link: link).classic { before + [UInt8($0.node)] + after }).expectBeats(of: name, as: "pcap")
    }

    @Test func `leaves out what systems answer by themselves`() {
        let segment = zeros(12) + [0x50, 0x10] + zeros(6)
        let frames = [
            packet(1, protocol: 6, segment + [1]), packet(2, protocol: 6, segment), packet(3, protocol: 1, [3, 3]),
        ]
        let reading = Reading(Capture().classic { frames[$0.node - 1] })
        #expect(reading.nodes == ["192.0.2.1"] && reading.summary?.dropped == [.otherKind: 40])
    }

    @Test func `may be torn at any byte of its last packet`() {
        for file in [Capture().classic { packet($0.node) }, Capture().section(LoggedBeat.all[...])] {
            for missing in [1, 5, 29, 43] {
                let reading = Reading(Array(file.dropLast(missing)))
                #expect(reading.rows.count == 59 && reading.summary?.dropped == [.incomplete: 1])
            }
        }
    }

    @Test func `is refused if it is damaged, or if its link is unknown`() {
        var file = Capture().classic { packet($0.node) }
        file[35] = 0xFF
        #expect(Reading(file).error?.reason.contains("damaged") == true)
        #expect(Reading(Capture(link: 187).classic { packet($0.node) }).error?.reason.contains("tshark") == true)
    }
}
