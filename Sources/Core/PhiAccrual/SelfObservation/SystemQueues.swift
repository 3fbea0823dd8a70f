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
struct SystemQueues {
    /// A peer that keeps its queue full must not keep other nodes from being suspected.
    private static let maxWait: Duration = .seconds(1)

    /// What had arrived until this instant was read, or is waited for no longer.
    private(set) var readUntil: Instant
    private var mark: (at: Instant, unread: [UnreadBytes], expiry: Instant)?

    init(at now: Instant) { readUntil = now }

    /// When the bytes that it waits for were noted; nil if it waits for none.
    var waitingSince: Instant? { mark?.at }

    /// - Parameter unread: What waited at `now`. A connection that is left out has nothing, or is closed.
    /// - Returns: False if it stopped waiting for bytes that are still unread.
    mutating func note(_ unread: [UnreadBytes], at now: Instant) -> Bool {
        guard !unread.isEmpty else {
            (readUntil, mark) = (now, nil)
            return true
        }
        // Another connection that has the number by now has other positions.
        func isUnread(_ marked: UnreadBytes) -> Bool {
            unread.contains { $0.connection == marked.connection && $0.positions.overlaps(marked.positions) }
        }
        let wasRead = mark?.unread.contains(where: isUnread) != true
        if let mark {
            guard wasRead || now >= mark.expiry else { return true }
            readUntil = mark.at
        }
        mark = (now, unread, expiry: now + Self.maxWait)
        return wasRead
    }

    /// Nothing could be read for this long, which must not count as waiting.
    mutating func notePause(_ time: Duration, until end: Instant) {
        if let expiry = mark?.expiry { mark?.expiry = min(expiry + time, end + Self.maxWait) }
    }
}
