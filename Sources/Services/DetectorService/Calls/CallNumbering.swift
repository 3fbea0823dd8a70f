import PhiAccrual

/// Makes heartbeats of calls, by giving them the numbers that a sender over ZeroMQ keeps itself. Pure.
///
/// Over ZeroMQ, the incarnation says which of two starts is the later one. The name of a life does not, so the order in which the lives
/// have first called counts instead. A life that is later than the accepted one numbers its calls from 0, which tells the detector that
/// it is later (see `Incarnation`). Everything else about several senders is left to the detector.
///
/// A heartbeat gets no send time, because a call does not show whether its sender or the network was late.
struct CallNumbering {
    private struct Life {
        let incarnation: UInt32
        var nextSequence: UInt32 = 0
        /// What its last heartbeat announced, in nanoseconds.
        var interval: Int64 = 0
        /// When it said goodbye; nil if it has not.
        var leftAt: Instant?
        /// The `life` of the accepted sender that it has last replaced. The detector shows the replacement only after the batch.
        var replaced: UInt32?

        /// The detector keeps the numbers over its own restart, and this type does not.
        mutating func follow(_ accepted: AcceptedSender) {
            let isAhead = nextSequence == 0 || Int32(bitPattern: accepted.sequence &- nextSequence) >= 0
            if isAhead { nextSequence = accepted.sequence &+ 1 }
        }

        /// - Parameter earlier: The accepted sender, if this life is later than that one.
        mutating func takeSequence(for call: HeartbeatCall, replacing earlier: AcceptedSender?, at now: Instant)
            -> UInt32
        {
            if call.report == .alive, call.incarnation != nil, let leftAt, now - leftAt < CallNumbering.maxOvertaking {
                // The goodbye has the last number that was given out. With the one before it, the detector discards this heartbeat.
                return nextSequence &- 2
            }
            if call.report == .leaving { leftAt = now }
            // A later life takes the node over with the number 0. Its further calls in the same batch must count on from there.
            if let earlier, earlier.life != replaced {
                // A failure report counts, but replaces no sender.
                if call.report == .failed { return 0 }
                replaced = earlier.life
                nextSequence = 0
            }
            return exchange(&nextSequence, with: nextSequence &+ 1)
        }
    }
    /// The lives of each node, in the order in which they became known.
    private var lives: [NodeKey: [Life]] = [:]

    /// A life that calls again after so many later ones have begun looks like a restart.
    private static let maxLives = 32
    /// Calls on different connections can overtake each other. A heartbeat that follows the goodbye of its named life within this time
    /// was sent before that goodbye, and gets an earlier number.
    private static let maxOvertaking = Duration.seconds(5)

    /// The nodes that have called.
    var nodes: [NodeKey] { Array(lives.keys) }

    /// - Parameter accepted: The sender that speaks for the node at present.
    mutating func heartbeat(for call: HeartbeatCall, after accepted: AcceptedSender?, at now: Instant) -> Heartbeat {
        let key = call.node.key
        // They are taken out, so that they are not copied.
        var known = lives.removeValue(forKey: key) ?? []
        defer { lives[key] = known }
        if known.count > Self.maxLives { known.removeFirst(known.count - Self.maxLives) }

        var earlier: AcceptedSender?
        // An operator or a script that reports the end of a node need not know the name of its life.
        let incarnation = call.incarnation ?? (call.report == .alive ? nil : accepted?.incarnation) ?? 0
        if let accepted {
            let place = Self.place(of: accepted.incarnation, in: &known)
            known[place].follow(accepted)
            if Self.place(of: incarnation, in: &known) > place { earlier = accepted }
        }
        let place = Self.place(of: incarnation, in: &known)
        if call.report == .alive || call.interval > 0 { known[place].interval = call.interval }
        var heartbeat = Heartbeat(
            key: key, incarnation: incarnation,
            sequence: known[place].takeSequence(for: call, replacing: earlier, at: now),
            announcedInterval: known[place].interval)
        heartbeat.report = call.report
        return heartbeat
    }

    /// Adds the life if it is unknown.
    private static func place(of incarnation: UInt32, in lives: inout [Life]) -> Int {
        if let place = lives.lastIndex(where: { $0.incarnation == incarnation }) { return place }
        lives.append(Life(incarnation: incarnation))
        return lives.count - 1
    }

    mutating func forget(_ key: NodeKey) { lives[key] = nil }
}
