/// The deadlines of all nodes and levels, and the timing wheel that finds the next one. Nothing else writes either.
///
/// A deadline is the instant at which a level suspects a node that stays silent. The wheel holds one instant per slot: the
/// first at which something happens to the node. The detector computes it, since it also depends on the node's state, on
/// holds, and on retention. A deadline that becomes later leaves the wheel as it is: the old instant then comes too early,
/// and the caller schedules the slot again.
///
/// A node whose connection closed may also have a grace. `Detector` decides what it means for each level.
struct DeadlineSchedule: Sendable {
    /// No deadline: the level suspects nothing, or suspects already.
    static let none = Int64.max

    /// How long a node may take to be heard again after its connection closed.
    struct Grace: Hashable, Sendable {
        var start: Int64  // ns
        var length: Int64  // ns, above 0
        var end: Int64 { start.addingSaturated(length) }
    }

    private var deadlines: LevelTable<Int64>  // ns
    private var graces: [Int: Grace] = [:]  // few nodes have one at a time
    private var wheel = TimingWheel()

    init(levels: Int) { deadlines = LevelTable(levels: levels) }

    // MARK: Deadlines

    @inline(__always) subscript(slot: Int, level: Int) -> Int64 { deadlines[slot, level] }

    /// Adds a slot behind the last one, without deadlines.
    mutating func appendSlot() { deadlines.appendRow { _ in Self.none } }

    var slotCount: Int { deadlines.rowCount }

    /// Removes the slots from this one on, and gives their memory back.
    /// - Precondition: They were cleared.
    mutating func release(from slot: Int) {
        deadlines.release(from: slot)
        wheel.release(from: slot)
    }

    @inline(__always) mutating func set(_ slot: Int, _ level: Int, to instant: Int64) {
        deadlines[slot, level] = instant
    }

    /// Sets a deadline a timeout after an instant. Without a timeout it removes the deadline.
    @inline(__always) mutating func set(_ slot: Int, _ level: Int, _ timeout: Int64?, after instant: Int64) {
        deadlines[slot, level] = timeout.map(instant.addingSaturated) ?? Self.none
    }

    /// Moves a deadline that lies at or after `start` to a later instant. Returns whether it lay there.
    @discardableResult
    mutating func postpone(_ slot: Int, _ level: Int, from start: Int64, by time: Int64) -> Bool {
        let deadline = deadlines[slot, level]
        guard deadline != Self.none, deadline >= start else { return false }
        deadlines[slot, level] = deadline.addingSaturated(time)
        return true
    }

    /// Moves every deadline at or after `start` to a later instant, and leaves the wheel as it is.
    ///
    /// - Complexity: Linear in the number of slots and levels, at about a nanosecond each.
    mutating func postponeAll(from start: Int64, by time: Int64) {
        deadlines.updateAll { deadline in
            if deadline >= start { deadline = deadline.addingSaturated(time) }  // `none` stays what it is
        }
        for slot in Array(graces.keys) { postponeGrace(slot, from: start, by: time) }
    }

    /// Clears all deadlines of a slot, and removes it from the wheel.
    mutating func clear(_ slot: Int) {
        deadlines.setRow(slot) { _ in Self.none }
        graces[slot] = nil
        wheel.cancel(slot)
    }

    // MARK: Closed connections

    func grace(of slot: Int) -> Grace? { graces[slot] }
    mutating func setGrace(_ slot: Int, to grace: Grace?) { graces[slot] = grace }
    /// All graces, in the order of their slots.
    var orderedGraces: [(slot: Int, grace: Grace)] {
        graces.sorted { $0.key < $1.key }.map { (slot: $0.key, grace: $0.value) }
    }

    /// Moves a grace that ends at or after `start` to a later instant.
    mutating func postponeGrace(_ slot: Int, from start: Int64, by time: Int64) {
        guard var grace = graces[slot], grace.end >= start else { return }
        grace.start = grace.start.addingSaturated(time)
        graces[slot] = grace
    }

    // MARK: The wheel

    /// The instant at which the slot comes up next; `none` removes it from the wheel.
    @inline(__always) mutating func schedule(_ slot: Int, at instant: Int64) { wheel.schedule(slot, at: instant) }

    mutating func unschedule(_ slot: Int) { wheel.cancel(slot) }

    /// When the slot comes up.
    func instant(of slot: Int) -> Int64 { wheel.instant(of: slot) }

    /// The first slot that comes up at or before `now`; nil if none does.
    mutating func firstDue(at now: Int64) -> Int? { wheel.firstDue(at: now) }

    /// The same as `TimingWheel.turn`.
    mutating func turn(towards now: Int64) -> Bool { wheel.turn(towards: now) }

    /// The first instant at which a slot may come up; nil if none will.
    mutating func nextInstant() -> Int64? { wheel.nextInstant() }

    @inline(__always) func prefetch(_ slot: Int) {
        deadlines.prefetch(slot)
        wheel.prefetch(slot)
    }
}
