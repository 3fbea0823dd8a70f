/// Fires entries at their instants, exactly and in order, at a cost that does not grow with their number.
///
/// A hierarchy of wheels of 256 slots. Each slot is as long as the whole wheel below. An entry lies in the lowest wheel
/// that reaches as far as its instant. When the wheel's tick reaches a slot, the entries of that slot move down.
/// Entries due within the present tick lie in a small heap, so their order is exact to the nanosecond.
///
/// An entry whose instant is postponed stays in its slot and moves when that slot is reached. Heartbeats postpone most
/// deadlines before they are due, and that costs nothing. Only an entry of the lowest wheel moves at once: its slot is so short that it
/// would wake the caller for this entry alone.
///
/// Source: Varghese and Lauck, “Hashed and hierarchical timing wheels”, SOSP 1987, scheme 7; bitmaps of occupied slots
/// replace the per-tick visit.
@usableFromInline package struct TimingWheel: Sendable {
    /// Nanoseconds per tick, as a power of two: 2¹⁸ ns ≈ 0.26 ms. Slots of the second wheel are 67 ms long, and it
    /// reaches 17 s ahead. An entry due in some seconds is therefore moved once, and never with many others.
    private static let tickBits: UInt64 = 18
    private static let slotBits: UInt64 = 8
    private static let slots = 256
    private static let wheels = 6
    private static let nowhere: Int32 = -1
    /// Number of due entries at which `turn` stops.
    private static let maxPassed = 4096

    @usableFromInline struct Entry: Sendable {
        @usableFromInline var instant: Int64 = .max  // .max: not scheduled
        /// The instant that its place is for: its own, or an earlier one.
        var filed: Int64 = .max
        var next: Int32 = nowhere
        /// The entry before it in its slot. The first one has `link(to:)` its place instead. `nowhere`: in the heap, or not scheduled.
        var previous: Int32 = nowhere
    }
    /// Converts a place, which is wheel · 256 + slot, to a number below `nowhere`, and back.
    private static func link(to place: Int) -> Int { -2 - place }
    @usableFromInline var entries: [Entry] = []
    private var heads = [Int32](repeating: nowhere, count: wheels * slots)
    private var occupied = [UInt64](repeating: 0, count: wheels * slots / 64)  // a bit per place
    /// The result of `findNextSlot`, until `occupied` changes. Each batch of heartbeats asks for it, and few change it.
    private var knownNextSlot: Slot??
    private var tick: UInt64 = 0
    /// Entries of the present tick and before. Entries that were moved since are stale and skipped.
    private var imminent = InstantHeap()

    package init() {}

    /// When `entry` is due; `Int64.max` if it is not scheduled.
    @inlinable package func instant(of entry: Int) -> Int64 { entry < entries.count ? entries[entry].instant : .max }
    /// Prefetches an entry.
    @inlinable @inline(__always) package func prefetch(_ entry: Int) { entries.prefetch(entry) }

    /// Schedules `entry` at `instant`, instead of its earlier instant.
    package mutating func schedule(_ entry: Int, at instant: Int64) {
        guard instant != .max else { return cancel(entry) }
        while entries.count <= entry { entries.appendForRandomAccess(Entry()) }
        entries[entry].instant = instant
        let filed = entries[entry].filed
        guard instant < filed || Self.tick(of: filed) < tick &+ UInt64(Self.slots) && instant > filed else { return }
        unlink(entry)
        file(entry)
    }

    package mutating func cancel(_ entry: Int) {
        guard entry < entries.count else { return }
        unlink(entry)
        (entries[entry].instant, entries[entry].filed) = (.max, .max)
    }

    /// Removes the entries from this one on, and gives their memory back.
    /// - Precondition: They are not scheduled.
    package mutating func release(from entry: Int) {
        entries.release(from: entry)
        imminent.removeAll(from: entry)
    }

    /// No entry is due before this instant. It may be earlier than the first due instant: by at most a slot, or because
    /// an entry was postponed.
    package mutating func nextInstant() -> Int64? {
        settleImminent()
        let slot = nextSlot().map { Self.instant(ofTick: $0.tick) }
        guard let first = imminent.first?.instant else { return slot }
        return slot.map { min($0, first) } ?? first
    }

    /// Removes and returns the earliest entry due at `now` or before.
    package mutating func popDue(at now: Int64) -> Int? {
        let entry = firstDue(at: now)
        if let entry { cancel(entry) }
        return entry
    }

    /// The earliest entry due at `now` or before; it stays scheduled.
    package mutating func firstDue(at now: Int64) -> Int? {
        let target = Self.tick(of: now)
        while true {
            settleImminent()
            let slot = nextSlot()
            // Slots of several wheels may begin at one tick. All of them come before any entry that is due in it.
            if let slot, slot.tick == tick {
                expire(slot)
            } else if let first = imminent.first, first.instant <= now {
                return first.entry
            } else if let slot, slot.tick <= target {
                expire(slot)
            } else {
                // No slot begins in between, so every entry's place is right for the later tick as well.
                tick = max(tick, target)
                return nil
            }
        }
    }

    /// Does the work of `firstDue` for one slot, so that a caller can spread it over time. No answer of the wheel changes, except that
    /// `nextInstant` may become more exact.
    ///
    /// - Returns: False if no slot is left that begins at `now` or before, or if many entries are due: the heap must stay small.
    package mutating func turn(towards now: Int64) -> Bool {
        guard imminent.count < Self.maxPassed, let slot = nextSlot(), slot.tick <= Self.tick(of: now) else {
            return false
        }
        expire(slot)
        return true
    }

    private static func tick(of instant: Int64) -> UInt64 {
        (UInt64(bitPattern: instant) ^ (1 << 63)) >> tickBits  // maps signed instants to unsigned, in the same order
    }
    private static func instant(ofTick tick: UInt64) -> Int64 { Int64(bitPattern: (tick << tickBits) ^ (1 << 63)) }

    private mutating func file(_ entry: Int) {
        let instant = entries[entry].instant
        entries[entry].filed = instant
        let due = Self.tick(of: instant)
        guard due > tick else {
            imminent.insert(InstantHeap.Element(instant: instant, entry: entry))
            return
        }
        let wheel = Self.wheel(for: due, at: tick)
        let place = Int(wheel) * Self.slots + Self.digit(of: due, wheel)
        let head = heads[place]
        entries[entry].next = head
        entries[entry].previous = Int32(Self.link(to: place))
        if head >= 0 { entries[Int(head)].previous = Int32(entry) }
        heads[place] = Int32(entry)
        if head < 0 { mark(place, asOccupied: true) }
    }

    private mutating func mark(_ place: Int, asOccupied isOccupied: Bool) {
        let bit: UInt64 = 1 << UInt64(place % 64)
        if isOccupied { occupied[place / 64] |= bit } else { occupied[place / 64] &= ~bit }
        knownNextSlot = .none
    }

    /// The lowest wheel that has a slot ahead for a tick.
    private static func wheel(for due: UInt64, at tick: UInt64) -> UInt64 {
        var wheel: UInt64 = 0
        while (due >> (slotBits * wheel)) - (tick >> (slotBits * wheel)) >= UInt64(slots) { wheel += 1 }
        return wheel
    }
    /// Index of the slot of a wheel that contains a tick.
    private static func digit(of tick: UInt64, _ wheel: UInt64) -> Int {
        Int(truncatingIfNeeded: tick >> (slotBits * wheel)) & (slots - 1)
    }

    private mutating func unlink(_ entry: Int) {
        let (next, previous) = (entries[entry].next, entries[entry].previous)
        guard previous != Self.nowhere else { return }
        if next >= 0 { entries[Int(next)].previous = previous }
        if previous >= 0 {
            entries[Int(previous)].next = next
        } else {
            let place = Self.link(to: Int(previous))
            heads[place] = next
            if next < 0 { mark(place, asOccupied: false) }
        }
        entries[entry].previous = Self.nowhere
    }

    private struct Slot {
        var place: Int
        var tick: UInt64  // first tick of the slot
    }

    /// The occupied slot that begins first. It never begins before the present tick, which never passes it.
    private mutating func nextSlot() -> Slot? {
        if let knownNextSlot { return knownNextSlot }
        let slot = findNextSlot()
        knownNextSlot = .some(slot)
        return slot
    }

    private func findNextSlot() -> Slot? {
        var first: Slot?
        for wheel in 0..<UInt64(Self.wheels) {
            let digit = Self.digit(of: tick, wheel)
            guard let distance = distanceToOccupied(from: digit, inWheel: Int(wheel)) else { continue }
            let begin = ((tick >> (Self.slotBits * wheel)) &+ UInt64(distance)) << (Self.slotBits * wheel)
            guard first.map({ begin < $0.tick }) ?? true else { continue }
            first = Slot(place: Int(wheel) * Self.slots + (digit + distance) & (Self.slots - 1), tick: begin)
        }
        return first
    }

    /// Distance in slots to the first occupied one; the search wraps around.
    private func distanceToOccupied(from digit: Int, inWheel wheel: Int) -> Int? {
        let words = Self.slots / 64
        // Most wheels are empty.
        var all: UInt64 = 0
        for word in 0..<words { all |= occupied[wheel * words + word] }
        guard all != 0 else { return nil }
        var word = digit / 64
        var bits = occupied[wheel * words + word] & (~0 << UInt64(digit % 64))
        for _ in 0...words {
            if bits != 0 { return (word * 64 + bits.trailingZeroBitCount - digit) & (Self.slots - 1) }
            word = (word + 1) % words
            bits = occupied[wheel * words + word]
        }
        return nil
    }

    private mutating func expire(_ slot: Slot) {
        tick = slot.tick
        var entry = heads[slot.place]
        heads[slot.place] = Self.nowhere
        mark(slot.place, asOccupied: false)
        while entry >= 0 {
            let next = entries[Int(entry)].next
            entries[Int(entry)].previous = Self.nowhere
            file(Int(entry))
            entry = next
        }
    }

    /// Makes the first heap entry valid: removes entries that were moved, and files postponed ones again.
    private mutating func settleImminent() {
        while let first = imminent.first {
            let found = entries[first.entry]
            if found.filed == first.instant, found.instant == first.instant { return }
            imminent.removeFirst()
            if found.filed == first.instant { file(first.entry) }
        }
    }
}
