import PhiBasics
import PhiBinaryCoding

/// The offsets of a time zone over some years, as plain numbers.
///
/// A job keeps them, so that the detector reads no time zone database, and a recording replays alike on every machine.
package struct ZoneOffsets: Hashable, Sendable {
    private struct Change: Hashable {
        /// A Unix time in seconds.
        var time: Int64
        /// Seconds ahead of UTC from then on.
        var offset: Int64
    }
    package let name: String
    /// In ascending order. The first offset also applies before its time.
    private var changes: [Change] = []

    private static let secondsPerYear: Int64 = 31_556_952
    /// No zone changes twice in a week.
    private static let step: Int64 = 7 * 86_400  // s
    private static let maxOffset: Int64 = 86_400  // s

    /// Equal for all times that have the same `year(of:)`.
    /// - Parameter now: In Unix nanoseconds. The offsets reach at least a year back and ten years ahead.
    package init(_ zone: CivilZone, around now: Int64) {
        name = zone.name
        let start = (Self.year(of: now) - 1) * Self.secondsPerYear
        changes = [Change(time: start, offset: zone.offset(start))]
        for time in stride(from: start, to: start + 12 * Self.secondsPerYear, by: Int(Self.step)) {
            let offset = zone.offset(time + Self.step)
            guard offset != changes.last?.offset else { continue }
            changes.append(Change(time: zone.firstChange(after: time, until: time + Self.step), offset: offset))
        }
    }

    /// Whole years since 1970, of a time in Unix nanoseconds.
    package static func year(of now: Int64) -> Int64 { now / 1_000_000_000 / secondsPerYear }

    package var zone: CivilZone {
        CivilZone(name: name) { [changes] time in (changes.last { $0.time <= time } ?? changes.first)?.offset ?? 0 }
    }
}

extension ZoneOffsets: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(name)
        writer.write(UInt32(changes.count))
        for change in changes {
            writer.write(change.time)
            writer.write(change.offset)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        name = try reader.text()
        for _ in 0..<(try reader.count(ofBytes: 16)) {
            let time: Int64 = try reader.integer()
            changes.append(Change(time: time, offset: try reader.integer(in: -Self.maxOffset...Self.maxOffset)))
        }
    }
}
