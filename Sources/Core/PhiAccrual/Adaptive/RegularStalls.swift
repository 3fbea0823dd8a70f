import PhiBinaryCoding

/// The long gaps that a node comes back from again and again, such as a garbage collection of 8 s, or a nightly backup.
///
/// The histogram weighs a gap by its share of all gaps. Such a stall is too rare for that, although it is likely to come again. So
/// this type counts repetitions: a silence that the node has come back from five times is expected. It asks for no rhythm, because a
/// backup on weekdays, a worker with slow phases, and a burst on a lossy link have none. The time between the stalls only says when
/// to stop expecting them.
///
/// Two lengths of stall are remembered, so that an accident does not displace a stall that recurs.
struct RegularStalls: Sendable {
    private var first = Stall()
    private var second = Stall()

    /// Long gaps of about the same length.
    struct Stall: Sendable {
        /// The observed time since the last of them. A `TimeSpan` could not add milliseconds to days.
        var age: Nanoseconds = 0
        /// About the longest of the recent ones.
        var length = TimeSpan.zero
        /// About the longest recent time from one to the next.
        var distance = TimeSpan.zero
        /// How many there were. It saturates.
        var count: UInt16 = 0
    }

    /// A stall is expected from this count on. Three or four similar outages are often chance.
    static let repetitions: UInt16 = 5
    /// A timeout covers a stall if it is this many times as long.
    static let margin: Float = 1.25
    /// Two gaps are the same stall if their lengths differ by at most this factor.
    fileprivate static let similarLengths: Float = 1.5
    /// The lengths of a stall vary, so a timeout covers the shorter ones even if the longest is this many times as long.
    fileprivate static let longestFit: Float = 1.1
    /// A stall is no longer expected after this many distances without one.
    fileprivate static let distancesExpected: Float = 3
    /// Its count lasts for this many distances. So a stall of each office hour need not be learned again after a weekend.
    fileprivate static let distancesCounted: Float = 8
    /// Nothing is known of a stall after this time without one, however far apart the earlier ones were.
    fileprivate static var memory: TimeSpan { .seconds(100 * 86_400) }
    /// A stall that has no distance yet keeps its place for this many of its lengths.
    fileprivate static let lengthsRemembered: Float = 10
    // The shares of a stall's length and of its distance that are kept if the next ones are shorter.
    fileprivate static let lengthKept: Float = 0.98
    fileprivate static let distanceKept: Float = 0.95
    /// A stall is frequent if it recurs within this time. It is below the hour after which the `Contract` allows no lifted maximum.
    fileprivate static var frequentWithin: TimeSpan { .seconds(58 * 60) }
    /// From this count on, a stall that fills most of its distance is the node's way to work, and no surprise for its pace.
    fileprivate static let repetitionsOfPause: UInt16 = 3

    /// The stalls that are expected to come again, the longest first.
    var expected: [Stall] { [first, second].filter(\.isExpected).sorted { $0.length > $1.length } }
    /// The most recent long gap, expected or not.
    var latest: Stall? { [first, second].filter { $0.count > 0 }.min { $0.age < $1.age } }

    /// Whether the last gap was a stall in which the node spends most of its time, such as the pause between two bursts.
    @inline(always) var wasLastGapForeseen: Bool { first.hasJustFilledItsDistance || second.hasJustFilledItsDistance }

    /// The timeout that covers the expected stalls, or zero. A stall beyond the maximum is suspected anyway, so it delays nothing.
    @inline(always) func timeout(within maximum: TimeSpan) -> TimeSpan {
        max(first.timeout(within: maximum), second.timeout(within: maximum))
    }

    /// The timeout that covers the expected stalls which recur within the hour, or zero.
    @inline(always) var timeoutCoveringFrequent: TimeSpan { max(first.timeoutIfFrequent, second.timeoutIfFrequent) }

    /// - Parameter isStall: Whether the gap is long, and may be learned.
    @inline(always) mutating func observe(_ arrival: Arrival, isStall: Bool) {
        first.age = first.age.addingSaturated(arrival.gap)
        second.age = second.age.addingSaturated(arrival.gap)
        guard isStall else { return }
        if first.isRepeated(by: arrival.length) {
            first.recur(with: arrival.length)
        } else if second.isRepeated(by: arrival.length) {
            second.recur(with: arrival.length)
        } else {
            remember(Stall(length: arrival.length, count: 1))
        }
    }

    /// Of this stall and the two known ones, drops the one that is least likely to come again.
    mutating func remember(_ stall: Stall) {
        guard stall.timeWorthKeeping >= min(first.timeWorthKeeping, second.timeWorthKeeping) else { return }
        if first.timeWorthKeeping <= second.timeWorthKeeping { first = stall } else { second = stall }
    }
}

extension RegularStalls.Stall {
    private var timeSinceLast: TimeSpan { TimeSpan(wholeNanoseconds: age) }

    /// For how long the next one is still expected, if there were enough of them. It is not positive once the next one is overdue.
    var timeLeft: TimeSpan { min(RegularStalls.distancesExpected * distance, RegularStalls.memory) - timeSinceLast }
    @inline(always) var isExpected: Bool { count >= RegularStalls.repetitions && timeLeft > .zero }

    fileprivate var timeWorthKeeping: TimeSpan {
        max(timeLeft, min(RegularStalls.lengthsRemembered * length, RegularStalls.memory) - timeSinceLast)
    }

    fileprivate var hasJustFilledItsDistance: Bool {
        age == 0 && count >= RegularStalls.repetitionsOfPause && length > distance / 2
    }

    /// Whether a timeout can cover at least the shorter ones.
    func fits(into timeout: TimeSpan) -> Bool { length < RegularStalls.longestFit * timeout }

    @inline(always) fileprivate func timeout(within maximum: TimeSpan) -> TimeSpan {
        isExpected && fits(into: maximum) ? RegularStalls.margin * length : .zero
    }

    @inline(always) fileprivate var timeoutIfFrequent: TimeSpan {
        guard isExpected, max(timeSinceLast, distance) < RegularStalls.frequentWithin else { return .zero }
        return RegularStalls.margin * length
    }

    fileprivate func isRepeated(by gap: TimeSpan) -> Bool {
        gap.isWithin(factor: RegularStalls.similarLengths, of: length) && timeSinceLast < RegularStalls.memory
    }

    fileprivate mutating func recur(with gap: TimeSpan) {
        // A series that had ended counts as a single stall. Its distance is kept, because the series may be a part of a longer pattern.
        let hadEnded = timeSinceLast >= RegularStalls.distancesCounted * distance
        if hadEnded { count = 1 }
        if count < .max { count += 1 }
        distance = max(timeSinceLast, RegularStalls.distanceKept * distance)
        length = max(gap, RegularStalls.lengthKept * length)
        age = 0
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
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        age = try reader.integer(in: 0...(.max))
        length = try reader.state()
        distance = try reader.state()
        count = try reader.integer()
        if reader.layout < StateLayout.repetitions { try readFormerRhythm(from: &reader) }
    }
}
