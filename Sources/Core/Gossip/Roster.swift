import PhiAccrual

/// What an agent needs for digests: the order of the members, which of them read digests, and whether its peers know the same members.
struct Roster: Sendable {
    /// Stands for the agent itself in `order`.
    static let me: Int32 = -1

    /// Numbers of the members that have not left, in the order of their keys; nil after a change.
    var order: [Int32]?
    /// Members whose present generation is known to read digests.
    var readers = NumberSet(upTo: 0)
    private var unsettledUntil = Instant(nanoseconds: .min)

    /// Whether peers probably know the same members. Otherwise only whole counters make sense to them.
    func isSettled(at now: Instant) -> Bool { now >= unsettledUntil }

    /// A peer knows other members or generations, or this agent has just learned of some.
    mutating func unsettle(until end: Instant) { unsettledUntil = end }
}

/// A set of small numbers.
struct NumberSet: Sendable {
    private var words: [UInt64]
    init(upTo end: Int) { words = Array(repeating: 0, count: (end + 63) / 64) }

    func contains(_ number: Int) -> Bool {
        let word = number / 64
        return word < words.count && words[word] & (1 << UInt64(number % 64)) != 0
    }
    mutating func insert(_ number: Int) {
        let word = number / 64
        if word >= words.count { words += repeatElement(0, count: word + 1 - words.count) }
        words[word] |= 1 << UInt64(number % 64)
    }
    mutating func remove(_ number: Int) {
        if contains(number) { words[number / 64] ^= 1 << UInt64(number % 64) }
    }
}
