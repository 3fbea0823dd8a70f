import BinaryCoding

/// The stalls and the slow phases from which a node has come back again and again.
///
/// Histograms weigh a silence by its share of all heartbeats. A garbage collection once an hour is too rare for them, although it is
/// certain to come again. And a model that starts anew in each phase of a worker knows nothing of the other phases. So a few
/// recent silences are also remembered by their length. The third of a similar length makes a *habit*, which timeouts then cover.
/// A habit ends when it has stayed away for several times as long as it did before.
///
/// Most nodes never have a long silence, and then nothing is allocated.
struct Habits: Sendable {
    private var entries: [Entry] = []
    // These two summarise the entries for each heartbeat. They are in nanoseconds, and 0 without such a habit.
    /// The pace of the slowest phase.
    private(set) var slowPace = ShortFloat.zero
    /// About the timeout that covers all habits.
    private(set) var coveringAll = ShortFloat.zero

    enum Kind: UInt8 {
        /// One long gap between ordinary ones.
        case stall = 0
        /// A change to a much slower pace.
        case slowPhase = 1

        /// The factor within which two lengths are similar. A pace is estimated from only a few gaps.
        fileprivate var similarity: Float { self == .stall ? 1.35 : 3 }
    }

    /// Silences of a similar length. Times are nanoseconds, and pass only in gaps that the model observes.
    struct Entry: Sendable {
        /// The time since the last of them ended.
        fileprivate(set) var age: Int64 = 0
        /// The age at which they are no longer expected.
        fileprivate(set) var lifetime: Int64 = 0
        /// The length of a stall, or the pace of a phase. It is nearer to the longest recent one than to the shortest.
        fileprivate(set) var length: Float
        /// About the shortest recent one.
        fileprivate(set) var shortest: Float
        /// How many there were. It saturates.
        fileprivate(set) var count: UInt16 = 1
        let kind: Kind

        var timeLeft: Int64 { lifetime - age }
        fileprivate var isHabit: Bool { count >= Habits.repetitions && age < lifetime }
    }

    /// A timeout that covers a stall is this many times as long.
    static let margin: Float = 1.25
    private static let repetitions: UInt16 = 3
    /// For how many times the distance between two silences the next one is expected. Silences that come at random are often
    /// several times as far apart as the last two.
    private static let lifetimePerDistance: Double = 8
    /// Silences that are further apart are unrelated, in nanoseconds: eight days, which allows for weekly work.
    private static let horizon: Int64 = 8 * 86_400_000_000_000
    /// A phase is slow if its pace is at least this many times the pace before it.
    private static let slowness: Float = 2
    private static let capacity = 8

    @inline(__always) var isEmpty: Bool { entries.isEmpty }

    /// The longest habit of a kind.
    /// - Parameter limit: A habit is left out if all its recent silences were longer than this many nanoseconds.
    func longest(_ kind: Kind, upTo limit: Float = .infinity) -> Entry? {
        var longest: Entry?
        for entry in entries where entry.isHabit && entry.kind == kind && entry.shortest <= limit {
            if entry.length > longest?.length ?? 0 { longest = entry }
        }
        return longest
    }

    /// The timeout that covers the slow phases, and the stalls that end before the maximum; 0 without any. Both are in nanoseconds.
    @inline(never) func timeout(under rule: borrowing TimeoutRule, maximum: Int64) -> Int64 {
        var timeout = rule.coversBatches ? TimeoutRule.minimumOfYoung * slowPace.value : 0
        if rule.coversStalls, let stall = longest(.stall, upTo: Float(maximum)) {
            timeout = max(timeout, Self.margin * stall.length)
        }
        return Int64(saturating: Double(timeout))
    }

    /// Lets the time of one gap pass.
    @inline(never) mutating func pass(_ gap: Int64) {
        var hasExpired = false
        var entries = entries.mutableSpan
        for index in entries.indices {
            let end = entries[index].isHabit ? entries[index].lifetime : Self.horizon
            entries[index].age = entries[index].age.addingSaturated(gap)
            if entries[index].age >= end { hasExpired = true }
        }
        if hasExpired { remove { $0.age >= Self.horizon && !$0.isHabit } }
    }

    @inline(never) private mutating func remove(where isGone: (Entry) -> Bool) {
        entries.removeAll(where: isGone)
        summarise()
    }

    private mutating func summarise() {
        slowPace = ShortFloat(longest(.slowPhase)?.length ?? 0)
        let stall = longest(.stall)?.length ?? 0
        coveringAll = ShortFloat(max(TimeoutRule.minimumOfYoung * slowPace.value, Self.margin * stall))
    }

    mutating func noteStall(of length: Float) { note(.stall, length: length) { _ in true } }

    /// The node has changed its pace. After a large change, its stalls belong to its past, unless this is only one of its phases.
    /// - Parameter announced: The interval that the node announces; 0 if none.
    mutating func notePace(_ pace: Float, after former: Float, announced: Float) {
        guard max(pace, former) >= Self.slowness * min(pace, former) else { return }
        // A node that is slower than it says is in trouble, which must not raise its maximum timeout once the trouble is over.
        if announced > 0, Self.slowness * pace > announced { return }
        if pace > former {
            // A node that slows down in several steps has only one slow phase.
            note(.slowPhase, length: pace) { $0.length >= Self.slowness * former }
        }
        if longest(.slowPhase) == nil { remove { $0.kind == .stall } }
    }

    mutating func forgetPhases() { remove { $0.kind == .slowPhase } }

    /// - Parameter isRepeated: Whether this is a further silence of a similar entry, and not the rest of its last one.
    private mutating func note(_ kind: Kind, length: Float, isRepeated: (Entry) -> Bool) {
        defer { summarise() }
        var isKnown = false
        for index in entries.indices where entries[index].kind == kind {
            var entry = entries[index]
            guard max(length, entry.length) <= kind.similarity * min(length, entry.length) else { continue }
            isKnown = true
            if isRepeated(entry) {
                // One outage does not revive a habit that ended long ago.
                if entry.count >= Self.repetitions, entry.age / 2 > entry.lifetime { entry.count = 0 }
                if entry.count < .max { entry.count += 1 }
                // The age is the distance between the last two silences. A short distance does not cut short what a long one promised.
                let expected = Int64(saturating: Self.lifetimePerDistance * Double(min(entry.age, Self.horizon)))
                entry.lifetime = max(entry.timeLeft, expected)
                entry.age = 0
            }
            // `length` rises quickly and falls slowly, so that the timeout covers the longer silences. `shortest` does the opposite,
            // so that the habit still counts while some of its silences end before the maximum timeout.
            entry.length += (length - entry.length) * (length > entry.length ? 0.5 : 0.125)
            entry.shortest += (length - entry.shortest) * (length < entry.shortest ? 1 : 0.125)
            entries[index] = entry
        }
        guard !isKnown else { return }
        if entries.count == Self.capacity { removeLeastUseful() }
        entries.append(Entry(length: length, shortest: length, kind: kind))
    }

    /// Removes a stall before a phase, an entry that is no habit before a habit, and otherwise the oldest entry.
    private mutating func removeLeastUseful() {
        let leastUseful = entries.indices.min { first, second in
            if entries[first].kind != entries[second].kind { return entries[first].kind == .stall }
            if entries[first].isHabit != entries[second].isHabit { return entries[second].isHabit }
            return entries[first].age > entries[second].age
        }
        if let leastUseful { entries.remove(at: leastUseful) }
    }
}

// MARK: Stored state

extension Habits: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt8(entries.count))
        for entry in entries {
            writer.write(entry.kind.rawValue)
            writer.write(entry.age)
            writer.write(entry.lifetime)
            writer.write(entry.length)
            writer.write(entry.shortest)
            writer.write(entry.count)
        }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.capacity))) {
            guard let kind = Kind(rawValue: try reader.integer()) else { throw CorruptData("unknown kind of habit") }
            entries.append(
                Entry(
                    age: try reader.integer(in: 0...(.max)), lifetime: try reader.integer(in: 0...(.max)),
                    length: try reader.magnitude(), shortest: try reader.magnitude(), count: try reader.integer(),
                    kind: kind))
        }
        summarise()
    }
}
