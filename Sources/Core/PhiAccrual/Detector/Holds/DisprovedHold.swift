import BinaryCoding

/// A node ended a held silence with a restart, so the network was not at fault. Its next silence of that kind is not held.
struct DisprovedHold: Hashable, Sendable {
    /// After a day, a cut cable is the likelier cause again.
    static let lifetime: Int64 = 86_400_000_000_000  // ns

    var until: Int64  // ns
    /// Whether a connection closed that the node shared with others. If not, such a closing is new, and a relay may have restarted.
    var hadSharedClosing: Bool

    func shifted(by time: Int64) -> DisprovedHold {
        DisprovedHold(until: until.addingSaturated(time), hadSharedClosing: hadSharedClosing)
    }
}

extension DisprovedHold: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(until)
        writer.write(hadSharedClosing)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        (until, hadSharedClosing) = (try reader.integer(), try reader.bool())
    }
}

extension Detector {
    /// Whether the node's last held silence was its own, so that the present one is neither held nor evidence for a hold.
    func isUnheld(_ slot: Int, at now: Int64) -> Bool {
        guard let disproved = nodes.coldStates[slot].disprovedHold, now < disproved.until else { return false }
        return disproved.hadSharedClosing || closing(of: slot) != .shared
    }

    /// A node that ends a held silence with a restart was down. So was one that is suspected instead of being held again.
    /// - Precondition: The heartbeat of the new start is not applied yet.
    mutating func noteRestartForHolds(_ slot: Int, at now: Int64) {
        let node = nodes[slot]
        guard node.state.isWatched, !node.flags.contains(.paused) else { return }
        let isHeld = holds.publishedSince(for: node).map { isOverdue(slot, at: $0) || node.flags.contains(.held) }
        let wasHeld = nodes.coldStates[slot].heldSilence.map {
            $0.silentSince.nanoseconds == node.lastArrival && $0.reason != .undecided
        }
        guard isHeld == true || wasHeld == true || node.state.isSuspectedAnywhere && isUnheld(slot, at: now) else {
            return
        }
        nodes.coldStates[slot].disprovedHold = DisprovedHold(
            until: now.addingSaturated(DisprovedHold.lifetime), hadSharedClosing: closing(of: slot) == .shared)
    }
}
