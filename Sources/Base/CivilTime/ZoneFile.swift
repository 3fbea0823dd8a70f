/// The offsets of a region, as the system's time zone database states them.
///
/// The C library reads these files too, but only for the one zone that `TZ` names for the whole process.
///
/// Source: RFC 9636, “The Time Zone Information Format (TZif)”.
struct ZoneFile: Sendable {
    private struct Change {
        /// A Unix time in seconds.
        var time: Int64
        /// Seconds ahead of UTC from then on.
        var offset: Int64
    }
    private let firstOffset: Int64
    /// In ascending order.
    private var changes: [Change] = []
    /// What applies from the last change on.
    private let rule: ZoneRule?

    /// Nil if the bytes are not a whole file of version 2 or later, or if the file counts leap seconds.
    init?(_ bytes: [UInt8]) {
        // The data stands twice: first with times of four bytes for old readers, and then with times of eight bytes.
        guard let old = Block(in: bytes, at: 0, timeSize: 4), let block = Block(in: bytes, at: old.end, timeSize: 8),
            block.typeCount > 0, block.leapSecondCount == 0
        else { return nil }
        let offsets = (0..<block.typeCount).map { bytes.integer(at: block.types + 6 * $0, size: 4) }
        guard offsets.allSatisfy({ abs($0) < 86_400 }) else { return nil }
        firstOffset = offsets[0]
        for index in 0..<block.changeCount {
            let type = Int(bytes[block.typesOfChanges + index])
            guard type < offsets.count else { return nil }
            changes.append(Change(time: bytes.integer(at: block.times + 8 * index, size: 8), offset: offsets[type]))
        }
        let footer = bytes[block.end...]
        guard footer.count >= 2, footer.first == UInt8(ascii: "\n"), footer.last == footer.first else { return nil }
        let text = footer.dropFirst().dropLast()
        rule = ZoneRule(text)
        guard rule != nil || text.isEmpty else { return nil }
    }

    /// Seconds ahead of UTC at a Unix time in seconds.
    func offset(at time: Int64) -> Int64 {
        let passed = changes.partitioningIndex(where: { $0.time > time })
        if passed == changes.count, let rule { return rule.offset(at: time) }
        return passed == 0 ? firstOffset : changes[passed - 1].offset
    }
}

/// Where the tables that follow one header lie in a file.
private struct Block {
    let leapSecondCount: Int
    let changeCount: Int
    let typeCount: Int
    let times: Int
    let typesOfChanges: Int
    let types: Int
    let end: Int

    init?(in bytes: [UInt8], at start: Int, timeSize: Int) {
        times = start + 44
        guard times <= bytes.count, bytes[start...].starts(with: "TZif".utf8) else { return nil }
        // The header ends with six unsigned counts.
        func count(_ index: Int) -> Int {
            Int(UInt32(truncatingIfNeeded: bytes.integer(at: start + 20 + 4 * index, size: 4)))
        }
        let flagBytes = count(0) + count(1)
        leapSecondCount = count(2)
        changeCount = count(3)
        typeCount = count(4)
        let abbreviationBytes = count(5)
        typesOfChanges = times + timeSize * changeCount
        types = typesOfChanges + changeCount
        let leapSecondBytes = (timeSize + 4) * leapSecondCount
        end = types + 6 * typeCount + abbreviationBytes + leapSecondBytes + flagBytes
        guard end <= bytes.count else { return nil }
    }
}

extension [UInt8] {
    /// A signed number whose most significant byte comes first.
    fileprivate func integer(at start: Int, size: Int) -> Int64 {
        self[start + 1..<start + size].reduce(Int64(Int8(bitPattern: self[start]))) { $0 << 8 | Int64($1) }
    }
}
