import BinaryCoding

/// The stalls and the slow phases from which a node has come back again and again.
///
/// Histograms weigh a silence by its share of all heartbeats. A garbage collection once an hour is too rare for them, although it is
/// certain to come again. And a model that starts anew in each phase of a worker knows nothing of the other phases. So a few
/// recent silences are also remembered by their length. From the third of a similar length on, they are a *habit* if they recur
/// regularly, or so often that waiting for them pays. Timeouts then cover them. Scattered outages are neither.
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
        /// The mean time from one to the next.
        fileprivate var distance: Float = 0
        fileprivate var lastDistance = ShortFloat.zero
        fileprivate var distanceBeforeLast = ShortFloat.zero
        /// The length of a stall, or the pace of a phase. It is nearer to the longest recent one than to the shortest.
        fileprivate(set) var length: Float
        /// About the shortest recent one.
        fileprivate(set) var shortest: Float
        /// How many there were. It saturates.
        fileprivate(set) var count: UInt16 = 1
        /// How many more of the recent distances were near the mean than far from it.
        fileprivate var regularity: Int8 = 0
        /// Whether waiting for them costs less than the mistakes that it avoids.
        fileprivate var pays = false
        let kind: Kind

        var timeLeft: Int64 { Int64(saturating: Double(lifetime)) - age }
        fileprivate var lifetime: Float { Habits.lifetimePerDistance * distance }
        fileprivate var isHabit: Bool {
            count >= Habits.repetitions && (regularity > 0 || pays) && Float(age) < lifetime
        }

        /// 1 if a further distance speaks for a schedule, −1 if it speaks against one, and otherwise 0.
        private func vote(on next: Float) -> Int8 {
            guard count > 1 else { return 0 }
            // Work at 1:00 and 3:00 each day has two distances that take turns.
            if next.isWithin(factor: Habits.equalDistances, of: distanceBeforeLast.value) { return 1 }
            guard next.isWithin(factor: Habits.regularDistances, of: distance) else { return -1 }
            // Two distances are often roughly alike by chance.
            return count >= Habits.repetitions || next.isWithin(factor: Habits.equalDistances, of: distance) ? 1 : 0
        }

        /// Another one has ended.
        fileprivate mutating func recur() {
            let last = Float(age)
            age = 0
            // One outage does not revive a habit that ended long ago.
            if count >= Habits.repetitions, last > 2 * lifetime {
                self = Entry(length: length, shortest: shortest, kind: kind)
                return
            }
            regularity = min(max(-Habits.maxRegularity, regularity + vote(on: last)), Habits.maxRegularity)
            distanceBeforeLast = lastDistance
            lastDistance = ShortFloat(last)
            distance += (last - distance) / min(Float(count), Habits.memory)
            if count < .max { count += 1 }
        }
    }

    /// A timeout that covers a stall, or the time between two batches, is this many times as long.
    static let margin: Float = 1.25
    private static let repetitions: UInt16 = 3
    private static var maxRegularity: Int8 { Int8(repetitions) }
    /// The factor within which a distance is near the mean. A third of all distances between random silences are.
    private static let regularDistances: Float = 1.7
    private static let equalDistances: Float = 1.05
    /// For how many mean distances the next silence is expected. Daily work outlasts a weekend.
    private static let lifetimePerDistance: Float = 4
    /// Silences that are further apart are unrelated, in nanoseconds: eight days, which allows for weekly work.
    private static let horizon: Int64 = 8 * 86_400_000_000_000
    /// A phase is slow if its pace is at least this many times the pace before it.
    private static let slowness: Float = 2
    /// Number of silences over which an entry averages.
    private static let memory: Float = 8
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

    /// The stall that ended last, whether or not it is a habit.
    var lastStall: Entry? { entries.filter { $0.kind == .stall }.min { $0.age < $1.age } }

    /// Whether stalls of this many nanoseconds recur regularly.
    @inline(never) func foresee(_ gap: Float) -> Bool {
        entries.contains {
            $0.kind == .stall && $0.isHabit && $0.regularity > 0
                && gap.isWithin(factor: $0.kind.similarity, of: $0.length)
        }
    }

    /// The timeout that covers the slow phases, and the stalls that end before the maximum; 0 without any. Both are in nanoseconds.
    @inline(never) func timeout(under rule: borrowing TimeoutRule, maximum: Int64) -> Int64 {
        var timeout = rule.coversBatches ? TimeoutRule.minimumOfYoung * slowPace.value : 0
        if rule.isUnderContract, let stall = longest(.stall, upTo: Float(maximum)) {
            timeout = max(timeout, Self.margin * stall.length)
        }
        return Int64(saturating: Double(timeout))
    }

    /// Lets the time of one gap pass.
    @inline(never) mutating func pass(_ gap: Int64) {
        var hasExpired = false
        var entries = entries.mutableSpan
        for index in entries.indices {
            let wasHabit = entries[index].isHabit
            entries[index].age = entries[index].age.addingSaturated(gap)
            if !entries[index].isHabit, wasHabit || entries[index].age >= Self.horizon { hasExpired = true }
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

    /// A gap was longer than the first level's minimum timeout. Times are nanoseconds.
    /// - Parameter price: How many units of waiting one mistake is worth.
    mutating func noteStall(of length: Float, minimum: Float, unit: Float, price: Float) {
        // Each heartbeat between two stalls waits longer, to avoid one mistake. The wait counts twice, because it goes
        // on after the last stall, and because stalls that come close together by chance look frequent.
        let extraWait = (Self.margin * length - minimum) / unit
        note(.stall, length: length, paysWithin: price / (2 * extraWait) * unit) { _ in true }
    }

    /// The node has changed its pace. After a large change, its stalls belong to its past, unless this is only one of its phases.
    /// - Parameter announced: The interval that the node announces; 0 if none.
    mutating func notePace(_ pace: Float, after former: Float, announced: Float) {
        guard max(pace, former) >= Self.slowness * min(pace, former) else { return }
        // A node that is slower than it says is in trouble, which must not raise its maximum timeout once the trouble is over.
        if announced > 0, Self.slowness * pace > announced { return }
        if pace > former {
            // A phase changes the interval of all levels, so it has the default price. Its waiting is counted in slow intervals.
            let distance = Float(TimeoutRule.defaultPrice) / TimeoutRule.minimumOfYoung * former
            // A node that slows down in several steps has only one slow phase.
            note(.slowPhase, length: pace, paysWithin: distance) { $0.length >= Self.slowness * former }
        }
        if longest(.slowPhase) == nil { remove { $0.kind == .stall } }
    }

    mutating func forgetPhases() { remove { $0.kind == .slowPhase } }

    /// - Parameters:
    ///   - paysWithin: The longest mean distance at which waiting for such silences pays.
    ///   - isRepeated: Whether this is a further silence of a similar entry, and not the rest of its last one.
    private mutating func note(_ kind: Kind, length: Float, paysWithin: Float, isRepeated: (Entry) -> Bool) {
        defer { summarise() }
        var isKnown = false
        for index in entries.indices where entries[index].kind == kind {
            var entry = entries[index]
            guard length.isWithin(factor: kind.similarity, of: entry.length) else { continue }
            isKnown = true
            if isRepeated(entry) { entry.recur() }
            entry.pays = entry.distance <= paysWithin
            // `length` rises quickly and falls slowly, so that the timeout covers the longer silences. `shortest` does the opposite,
            // so that the habit still counts while some of its silences end before the maximum timeout.
            entry.length += (length - entry.length) / (length > entry.length ? 2 : Self.memory)
            entry.shortest += (length - entry.shortest) / (length < entry.shortest ? 1 : Self.memory)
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
        for entry in entries { writer.write(entry) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...UInt8(Self.capacity))) {
            entries.append(try reader.state())
        }
        summarise()
    }
}

extension Habits.Entry: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(kind.rawValue)
        writer.write(age)
        writer.write(distance)
        writer.write(regularity)
        writer.write(pays)
        writer.write(lastDistance)
        writer.write(distanceBeforeLast)
        writer.write(length)
        writer.write(shortest)
        writer.write(count)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        guard let stored = Habits.Kind(rawValue: try reader.integer()) else {
            throw CorruptData("unknown kind of habit")
        }
        kind = stored
        age = try reader.integer(in: 0...(.max))
        if reader.layout >= StateLayout.contract {
            distance = try reader.magnitude()
            regularity = try reader.integer(in: -Habits.maxRegularity...Habits.maxRegularity)
            pays = try reader.bool()
            lastDistance = try reader.state()
            distanceBeforeLast = try reader.state()
        } else {
            // Earlier layouts have a lifetime of eight distances. Their habits last until the next silence shows what they are.
            distance = Float(try reader.integer(Int64.self, in: 0...(.max))) / 8
            pays = true
        }
        length = try reader.magnitude()
        shortest = try reader.magnitude()
        count = try reader.integer()
    }
}
