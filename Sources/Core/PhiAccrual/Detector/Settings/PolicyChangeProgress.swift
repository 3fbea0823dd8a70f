/// Which slots get their policies next while these change. A further change begins where the last one is, so that each slot has its
/// turn however often policies change.
struct PolicyChangeProgress: Sendable {
    private var next = 0
    /// Number of slots that may have the policies of before.
    private var left = 0
    /// Number of all slots at the last step.
    private var known = 0

    /// Slots in one step. Young nodes take some 50 µs each, since they choose their timeouts anew.
    private static let slotsPerStep = 64

    var isUnfinished: Bool { left > 0 }

    mutating func begin(slots count: Int) { (left, known) = (count, count) }

    /// The slots of the next step.
    mutating func advance(slots count: Int) -> Range<Int> {
        // New slots lie on the way.
        left += max(0, count - known)
        known = count
        let first = next < count ? next : 0
        next = min(count, first + min(left, Self.slotsPerStep))
        left = next > first ? left - (next - first) : 0
        return first..<next
    }
}
