import BinaryCoding

/// The interval that most nodes of a group share, by majority vote. A node that announces no interval starts with it.
///
/// Source of the vote: Boyer and Moore, “MJRTY: a fast majority vote algorithm”, in: Automated Reasoning, 1991.
struct UsualInterval: Sendable {
    private var interval: Float = 0  // ns
    /// Number of votes for the interval minus those against it.
    private var lead: UInt8 = 0

    /// Relative difference below which two intervals are the same.
    private static let tolerance: Float = 0.25

    /// In nanoseconds; nil without a majority.
    var value: Float? { lead > 0 ? interval : nil }

    /// Counts the vote of one node that has learned its interval.
    mutating func note(_ other: Float) {
        if lead == 0 {
            (interval, lead) = (other, 1)
        } else if abs(other - interval) < Self.tolerance * interval {
            if lead < .max { lead += 1 }
            interval += (other - interval) / 8
        } else {
            lead -= 1
        }
    }
}

extension UsualInterval: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(interval)
        writer.write(lead)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        interval = try reader.magnitude()
        lead = try reader.integer()
    }
}
