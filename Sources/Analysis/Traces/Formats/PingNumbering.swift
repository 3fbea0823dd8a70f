/// Extends the 16-bit `icmp_seq` of one node to a continuous sequence, across its wraps and across restarts of ping.
struct PingNumbering {
    private var newest: Int64 = 0
    private var newestSequence: UInt16 = 0
    private var newestSent: Int64?  // ns
    /// The first reply since ping started; nil before it.
    private var first: (number: Int64, sent: Int64)?

    private static let turn: Int64 = 1 << 16
    /// Times may have whole seconds only.
    private static let minSendDelay = 1e9  // ns

    /// Handles a restart of ping, which counts from 0 or 1 again. The new numbers follow the previous ones.
    mutating func restart() { (newestSequence, first) = (0, nil) }

    /// Passes a request that has no number of its own.
    @discardableResult mutating func skip() -> Int64 {
        newest += 1
        return newest
    }

    mutating func number(of sequence: UInt16, sent: Int64, isDuplicate: Bool) -> Int64 {
        let delay = newestSent.map { Double(sent) - Double($0) } ?? 0
        if !isDuplicate, isRestart(sequence, after: delay) { restart() }
        let ahead = Int64(sequence &- newestSequence)
        // A reply half a cycle or more ahead is out of order, unless its request was sent well after the newest one.
        // In that case that many replies were lost: no ping sends half a cycle of requests within a second.
        if first != nil, ahead >= Self.turn / 2, delay < Self.minSendDelay || isDuplicate {
            return newest + ahead - Self.turn
        }
        newest += first == nil && newestSent != nil ? max(ahead, 1) : ahead
        (newestSequence, newestSent, first) = (sequence, sent, first ?? (newest, sent))
        return newest
    }

    /// Whether ping started again without a header in the file: a later request has no higher number, and too little time has
    /// passed for the numbers to wrap.
    private func isRestart(_ sequence: UInt16, after delay: Double) -> Bool {
        guard let first, let newestSent, sequence <= newestSequence, delay >= (sequence <= 1 ? 1e7 : Self.minSendDelay)
        else { return false }
        let ahead = sequence &- newestSequence
        guard ahead > 0 else { return true }
        let interval =
            newest > first.number ? (Double(newestSent) - Double(first.sent)) / Double(newest - first.number) : 1e9
        // A wrap takes the time of its requests, neither much less nor much more.
        return ahead > 1000 && !(0.9...1.1).contains(delay / (Double(ahead) * interval))
    }
}
