import PhiBinaryCoding

/// The long gaps that keep their length and their distance, such as a garbage collection of 8 s once an hour.
///
/// The histogram weighs a gap by its share of all gaps. Such a stall is too rare for that, although it is certain to come again. Two
/// kinds of stall are remembered, so that an accident does not displace a regular stall.
struct RegularStalls: Sendable {
    private var first = Stall()
    private var second = Stall()

    /// Long gaps of about the same length.
    struct Stall: Sendable {
        /// The observed time since the last of them, in nanoseconds. A `TimeSpan` could not add milliseconds to days.
        var age: Int64 = 0
        /// About the longest of the recent ones.
        var length = TimeSpan.zero
        /// The mean time from one to the next.
        var distance = TimeSpan.zero
        /// How many there were. It saturates.
        var count: UInt16 = 0
        var rhythm = Rhythm.none
    }

    enum Rhythm: UInt8 {
        // The raw values are stored.
        case none = 0
        /// Two distances were roughly alike, which often happens by chance.
        case possible = 1
        case regular = 2
    }

    /// A timeout covers a stall if it is this many times as long.
    static let margin: Float = 1.25
    // The factors within which two times count as alike.
    fileprivate static let similarLengths: Float = 1.35
    fileprivate static let similarDistances: Float = 2
    fileprivate static let nearlyEqual: Float = 1.1
    /// A stall is no longer expected after this many distances without one.
    fileprivate static let lifetime: Float = 4
    /// The share of a stall's length that is kept if the next one is shorter.
    fileprivate static let lengthKept: Float = 0.98

    /// The stalls that are expected to come again, the longest first.
    var expected: [Stall] { [first, second].filter(\.isExpected).sorted { $0.length > $1.length } }
    /// The most recent long gap, regular or not.
    var latest: Stall? { [first, second].filter { $0.count > 0 }.min { $0.age < $1.age } }

    /// Whether the last gap was a regular stall in which the node spends most of its time, such as the pause between two bursts.
    @inline(always) var wasLastGapForeseen: Bool { first.hasJustFilledItsDistance || second.hasJustFilledItsDistance }

    /// The timeout that covers the expected stalls, or zero. A stall beyond the maximum is suspected anyway, so it delays nothing.
    @inline(always) func timeout(within maximum: TimeSpan) -> TimeSpan {
        max(first.timeout(within: maximum), second.timeout(within: maximum))
    }

    @inline(always) mutating func observe(_ arrival: Arrival, isLong: Bool) {
        first.age = first.age.addingSaturated(arrival.gap)
        second.age = second.age.addingSaturated(arrival.gap)
        guard isLong else { return }
        if arrival.length.isWithin(factor: Self.similarLengths, of: first.length) {
            first.recur(with: arrival.length)
        } else if arrival.length.isWithin(factor: Self.similarLengths, of: second.length) {
            second.recur(with: arrival.length)
        } else {
            remember(Stall(length: arrival.length, count: 1))
        }
    }

    /// Replaces the stall that is less likely to come again.
    mutating func remember(_ stall: Stall) {
        if first.timeLeft <= second.timeLeft { first = stall } else { second = stall }
    }
}

extension RegularStalls.Stall {
    /// For how long the next one is still expected. It is not positive if none is.
    var timeLeft: TimeSpan {
        let lifetime = rhythm == .regular ? RegularStalls.lifetime * distance : .zero
        return lifetime - TimeSpan(wholeNanoseconds: age)
    }
    var isExpected: Bool { rhythm == .regular && timeLeft > .zero }

    fileprivate var hasJustFilledItsDistance: Bool { rhythm == .regular && age == 0 && length > distance / 2 }

    /// Whether a timeout can cover at least the shorter ones.
    func fits(into timeout: TimeSpan) -> Bool { length < RegularStalls.nearlyEqual * timeout }

    @inline(always) fileprivate func timeout(within maximum: TimeSpan) -> TimeSpan {
        isExpected && fits(into: maximum) ? RegularStalls.margin * length : .zero
    }

    fileprivate mutating func recur(with gap: TimeSpan) {
        let lastDistance = TimeSpan(wholeNanoseconds: age)
        if lastDistance.isWithin(factor: RegularStalls.similarDistances, of: distance) {
            let isEqual = lastDistance.isWithin(factor: RegularStalls.nearlyEqual, of: distance)
            rhythm = isEqual || rhythm != .none ? .regular : .possible
            distance = (distance + lastDistance) / 2
        } else {
            rhythm = .none
            distance = lastDistance
        }
        length = max(gap, RegularStalls.lengthKept * length)
        age = 0
        if count < .max { count += 1 }
    }
}

// MARK: Stored state

extension RegularStalls: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(first)
        writer.write(second)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        first = try reader.state()
        second = try reader.state()
    }
}

extension RegularStalls.Stall: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(age)
        writer.write(length)
        writer.write(distance)
        writer.write(count)
        writer.write(rhythm.rawValue)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        age = try reader.integer(in: 0...(.max))
        length = try reader.state()
        distance = try reader.state()
        count = try reader.integer()
        guard let stored = RegularStalls.Rhythm(rawValue: try reader.integer()) else {
            throw CorruptData("unknown rhythm of a stall")
        }
        rhythm = stored
    }
}
