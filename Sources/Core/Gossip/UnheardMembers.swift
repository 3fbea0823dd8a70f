import PhiAccrual

/// Members of which an agent knows a counter, but has seen none rise. They may have died before it started.
///
/// They give the detector no heartbeat, so it must expect them.
struct UnheardMembers: Sendable {
    private struct Wait {
        /// Nil after it was reported.
        var since: Instant?
        /// Whether the detector may expect it.
        var isExpected: Bool
        /// Whether its counter is from the agent's last run. Even a newer one may then be old.
        var isStale: Bool
    }
    private var waits: [Int: Wait] = [:]

    func contains(_ number: Int) -> Bool { waits[number] != nil }

    mutating func insert(_ number: Int, isRestored: Bool, at now: Instant) {
        waits[number] = Wait(since: now, isExpected: isRestored, isStale: isRestored)
    }

    /// Notes a newer counter. Returns whether it only replaces a restored one, and so shows no life.
    mutating func refresh(_ number: Int) -> Bool {
        guard !waits.isEmpty, waits[number]?.isStale == true else { return false }
        waits[number]?.isStale = false
        return true
    }

    /// Returns whether the detector may expect the member.
    mutating func remove(_ number: Int) -> Bool {
        !waits.isEmpty && waits.removeValue(forKey: number)?.isExpected == true
    }

    /// The members that have been unheard since before an instant. Each is returned once.
    mutating func dequeue(unheardSince limit: Instant) -> [Int] {
        let due = waits.filter { $0.value.since.map { $0 <= limit } ?? false }.keys.sorted()
        for number in due {
            waits[number]?.since = nil
            waits[number]?.isExpected = true
        }
        return due
    }
}
