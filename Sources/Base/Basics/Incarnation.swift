/// The order of a node's starts.
///
/// An incarnation is usually the Unix time of a start, so a higher one is later. But a sender over HTTP gives its life only a name. All
/// detectors must have the same incarnation for it, also after their own restarts, so that incarnation is a hash of the name. Hashes have
/// no order. They are kept apart in the highest sixteenth of the numbers, which Unix time reaches in the year 2097.
package enum Incarnation {
    private static let firstHash: UInt32 = 0xF000_0000

    /// The incarnation of a life that has this name. It uses FNV-1a, with the upper bits folded into the lower ones.
    package static func named(_ name: String) -> UInt32 {
        let hash = name.utf8.reduce(UInt32(0x811C_9DC5)) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return firstHash | (hash ^ hash >> 28)
    }

    package static func isHash(_ incarnation: UInt32) -> Bool { incarnation >= firstHash }

    /// Whether the two numbers say which start came first.
    package static func areOrdered(_ a: UInt32, _ b: UInt32) -> Bool { !isHash(a) && !isHash(b) }

    /// Whether the first start is known to be earlier than the second one.
    package static func precedes(_ a: UInt32, _ b: UInt32) -> Bool { a < b && areOrdered(a, b) }

    /// The same for votes. A detector that has only expected a node votes on the incarnation 0, which must not displace any start.
    /// Elsewhere 0 has no order beside a hash, because a sender over HTTP that names no life has it too.
    package static func precedesInVotes(_ a: UInt32, _ b: UInt32) -> Bool { a == 0 || precedes(a, b) }
}

extension Heartbeat {
    /// Whether it comes from a later start than the one with this incarnation. Where the incarnations cannot tell, the later start is
    /// the one whose first heartbeat arrives later.
    package func isOfLaterStart(than other: UInt32) -> Bool {
        guard incarnation != other else { return false }
        return Incarnation.areOrdered(incarnation, other) ? incarnation > other : sequence == 0
    }
}
