import BinaryCoding

/// A long silence that has happened only once, and that the model therefore keeps out of its histograms.
///
/// A node with 200 heartbeats and one outage looks as if one heartbeat in 200 were very late. It would get the longest timeout until
/// a thousand more heartbeats have diluted the outage. But a link that fails once often fails again within a minute, and a link
/// that keeps failing needs a longer timeout for good. So the silence counts for the next few heartbeats, and is then set aside.
/// It counts for good as soon as a similar silence follows.
struct ExceptionalSilence: Sendable {
    /// The time since it ended, in nanoseconds. It is kept only while the silence is recent.
    private(set) var timeSince: Float = 0
    /// Its length in nanoseconds; 0 if there is no such silence.
    private(set) var length = ShortFloat.zero
    /// Its bucket in each family.
    private var places = InlineArray<3, UInt16>(repeating: 0)
    /// Number of heartbeats since it ended, up to `recent`.
    private var age = Self.recent
    /// Whether the heartbeats that queued up behind it are still arriving.
    var isDraining = false

    /// The shortest silence that can be exceptional, in intervals. Shorter gaps are everyday losses.
    static let shortest: Float = 6
    /// A gap repeats it if neither of the two is more than this many times as late as the other.
    private static let similarity: Float = 8
    /// For how many heartbeats it counts.
    private static let caution: UInt8 = 60
    /// For how many heartbeats it may still show in the model's moving means.
    private static let recent: UInt8 = 120

    init() {}
    init(length: Float, buckets: InlineArray<3, Int>) {
        self.length = ShortFloat(length)
        places = InlineArray { UInt16(buckets[$0]) }
        age = 0
        isDraining = true
    }

    /// Its index among all buckets, for each family; nil if there is no such silence.
    var buckets: InlineArray<3, Int>? { length == .zero ? nil : InlineArray { Int(places[$0]) } }

    /// Whether timeouts are chosen as if it had been learned.
    @inline(__always) var isCautious: Bool { age < Self.caution }
    @inline(__always) var isRecent: Bool { age < Self.recent }

    /// - Parameter unit: The node's interval, in nanoseconds.
    func isRepeated(by gap: Float, unit: Float) -> Bool {
        let ratio = (gap - unit) / (length.value - unit)
        return length != .zero && (1 / Self.similarity...Self.similarity).contains(ratio)
    }

    /// Notes a later heartbeat.
    /// - Precondition: `isRecent`.
    /// - Returns: Whether the caution ends with this heartbeat.
    mutating func pass(gap: Float) -> Bool {
        age += 1
        timeSince += gap
        return age == Self.caution
    }
}

extension ExceptionalSilence: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(length)
        guard length != .zero else { return }
        for family in places.indices { writer.write(places[family]) }
        writer.write(age)
        writer.write(timeSince)
        writer.write(isDraining)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        length = try reader.state()
        guard length != .zero else { return }
        for family in Family.allCases {
            let first = family.firstBucket(ofState: family.firstState)
            let last = first + family.states.count * family.bucketCount - 1
            places[family.rawValue] = try reader.integer(in: UInt16(first)...UInt16(last))
        }
        age = try reader.integer(in: 0...Self.recent)
        timeSince = try reader.magnitude()
        isDraining = try reader.bool()
    }
}
