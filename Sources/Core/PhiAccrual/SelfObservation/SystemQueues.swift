/// Bytes that the operating system has received for a connection, and that the caller's process has not read yet.
package struct UnreadBytes: Hashable, Sendable {
    /// Any number that identifies the connection.
    package var connection: Int32
    /// Counted from the beginning of the connection.
    package var positions: Range<UInt64>

    package init(connection: Int32, positions: Range<UInt64>) {
        (self.connection, self.positions) = (connection, positions)
    }
}

/// Until when everything was read that the operating system has received.
///
/// A thread of libzmq moves heartbeats from the system's queues to the sockets. If that thread is short of processor time, the
/// sockets report “nothing more” while megabytes wait. The queues of a busy connection are hardly ever empty, so this does not wait
/// for that. It notes where they end at one instant, and waits until they were read that far.
package struct SystemQueues: Sendable {
    /// Bytes that wait longer show that the detector does not keep up. Its full queues then hold up the senders, which delay or drop
    /// heartbeats where the detector cannot see it. A shorter wait is usual on a busy machine.
    private static let toleratedWait: Duration = .milliseconds(100)

    /// Where the queues ended at one instant.
    private struct Mark {
        var at: Instant
        var unread: [UnreadBytes]
        /// The same instant, or the end of a later pause of the detector.
        var readableSince: Instant
    }

    /// What had arrived until this instant was read.
    package private(set) var readUntil: Instant
    /// Since when bytes wait for longer than is tolerated; nil if the detector keeps up.
    private(set) var behindSince: Instant?
    private var mark: Mark?

    package init(at now: Instant) { readUntil = now }

    /// When the bytes that it waits for were noted; nil if it waits for none.
    var waitingSince: Instant? { mark?.at }

    /// - Parameter unread: What waited at `now`. A connection that is left out has nothing, or is closed.
    package mutating func note(_ unread: [UnreadBytes], at now: Instant) {
        guard !unread.isEmpty else {
            self = SystemQueues(at: now)
            return
        }
        // Another connection that has the number by now has other positions.
        func isUnread(_ marked: UnreadBytes) -> Bool {
            unread.contains { $0.connection == marked.connection && $0.positions.overlaps(marked.positions) }
        }
        if let mark {
            let isLate = now - mark.readableSince > Self.toleratedWait
            if mark.unread.contains(where: isUnread) {
                if isLate, behindSince == nil { behindSince = mark.readableSince }
                return
            }
            if !isLate { behindSince = nil }
            readUntil = mark.at
        }
        mark = Mark(at: now, unread: unread, readableSince: now)
    }

    /// Nothing could be read until this instant, which must not count as waiting.
    mutating func notePause(until end: Instant) {
        mark?.readableSince = end
        behindSince = nil
    }
}
