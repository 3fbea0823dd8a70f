import PhiAccrual
import PhiPlatform

/// Finds out whether the machine at the other end of one silent TCP connection still answers.
///
/// The kernel of a machine acknowledges a keepalive probe even if the process hangs. Linux has no call that sends a probe, but it sends
/// one whenever `TCP_KEEPIDLE` is set to less than the connection's silence. An inquiry does that up to nine times, because a link
/// may lose packets. While the kernel repeats unacknowledged data, such as the answer to a ping of ZeroMQ, it sends no probes, and the
/// repetitions count as tries instead.
///
/// Not every packet is an answer. If only the packets towards the machine are lost, it keeps repeating its last data, and the kernel
/// then restarts its silence and its count of probes. Only an acknowledgement without data, or progress of the stream, shows that the
/// link works in both directions.
///
/// The connection must close when it would have closed anyway, because a closing is evidence against its node. But the kernel counts the
/// unanswered probes of an inquiry with its own, and forgets them only at the next acknowledgement. With its former options, the
/// connection would close at the first regular probe. So after unanswered tries, the inquiry sets options under which the kernel's
/// remaining probes and the closing come at their regular times. It then follows the connection, and restores the former options
/// once the kernel's count is zero.
///
/// It owns no clock and no socket. Call `look` at `nextLook`, and apply the options that it returns.
struct HostInquiry {
    struct Step: Equatable {
        /// The options to set now.
        var options: KeepaliveSchedule?
        /// Whether the machine answers; nil if there is no news.
        var answers: Bool?
    }
    private enum Phase: Equatable {
        case beginning
        /// `earlier` is the number of the kernel's tries that were unanswered at the beginning.
        case asking(rounds: Int, earlier: Int32)
        case following(rounds: Int)
        case over
    }

    /// The time between two looks. Linux answers at most one probe in 500 ms (`tcp_invalid_ratelimit`).
    static let round = Duration.milliseconds(600)
    /// If a link loses a fifth of the packets in each direction, nine tries all fail once in 10,000 inquiries.
    private static let usualRounds = 9
    /// Repetitions of data are rarer than probes, and a connection may be about to close. Fewer tries than these show nothing.
    private static let minTries: Int32 = 5
    private static let maxRoundsOfAsking = 25
    /// Two minutes. A silent connection closes within one, and Phi's senders cause an acknowledgement every 7 s.
    private static let maxRoundsOfFollowing = 200
    /// The kernel counts in ticks of up to 10 ms.
    private static let resolution = Duration.milliseconds(20)

    /// The options with which the connection normally runs.
    private let regular: KeepaliveSchedule
    private var phase = Phase.over
    private var hasChangedOptions = false
    private var last: KeepaliveReading?
    /// Nil if the inquiry is over, and the connection needs no further care.
    private(set) var nextLook: Instant?

    init(_ regular: KeepaliveSchedule) { self.regular = regular }

    /// Asks the question, unless the inquiry is asking it already. The first look is not before `start`.
    mutating func begin(at start: Instant) {
        if case .asking = phase { return }
        guard phase != .beginning else { return }
        phase = .beginning
        nextLook = start
    }

    /// - Parameters:
    ///   - reading: Nil if the connection has closed.
    ///   - isWanted: Whether the answer is still of use.
    mutating func look(_ reading: KeepaliveReading?, isWanted: Bool, at now: Instant) -> Step {
        var step = Step()
        if let reading { step = advance(with: reading, isWanted: isWanted) } else { phase = .over }
        last = reading
        if let options = step.options { hasChangedOptions = options != regular }
        nextLook = phase == .over ? nil : now + Self.round
        return step
    }

    private mutating func advance(with reading: KeepaliveReading, isWanted: Bool) -> Step {
        let isAboutToClose = reading.silence + Self.round * 2 >= regular.limit
        switch phase {
        case .beginning where isWanted && !isAboutToClose:
            phase = .asking(rounds: 1, earlier: reading.tries)
            return Step(options: probing)
        case .beginning:
            phase = hasChangedOptions ? .following(rounds: 0) : .over
            return Step(options: hasChangedOptions && wasHeard(reading) ? stopAsking(reading) : nil)
        case .asking(let rounds, let earlier):
            if hasAnswered(reading) { return Step(options: stopAsking(reading), answers: true) }
            let earlier = min(earlier, reading.tries)
            let hasTriedEnough = reading.tries >= Self.minTries && reading.tries > earlier
            if hasTriedEnough, rounds >= Self.usualRounds || isAboutToClose {
                return Step(options: stopAsking(reading), answers: false)
            }
            guard isWanted, !isAboutToClose, rounds < Self.maxRoundsOfAsking else {
                return Step(options: stopAsking(reading))
            }
            phase = .asking(rounds: rounds + 1, earlier: earlier)
            return Step(options: probing)
        case .following(let rounds): return follow(reading, rounds: rounds)
        case .over: return Step()
        }
    }

    private mutating func follow(_ reading: KeepaliveReading, rounds: Int) -> Step {
        let isHeard = wasHeard(reading)
        let isOver = reading.probes == 0 || rounds >= Self.maxRoundsOfFollowing
        phase = isOver ? .over : .following(rounds: rounds + 1)
        guard isHeard || isOver || hasAnswered(reading) else { return Step() }
        return Step(options: resuming(after: reading), answers: hasAnswered(reading) ? true : nil)
    }

    /// The machine's own keepalive probes have no data either, but the kernel does not take them for a sign of life.
    private func hasAnswered(_ reading: KeepaliveReading) -> Bool {
        guard let last else { return false }
        if reading.deliveredBytes != last.deliveredBytes { return true }
        return reading.emptySegments != last.emptySegments && wasHeard(reading)
    }

    /// Whether any valid packet has arrived. It compares only the kernel's figures, so a pause of the detector cannot look like an answer.
    private func wasHeard(_ reading: KeepaliveReading) -> Bool {
        guard let last else { return false }
        return reading.silence < max(last.silence, Self.resolution) || reading.probes < last.probes
    }

    private mutating func stopAsking(_ reading: KeepaliveReading) -> KeepaliveSchedule {
        phase = reading.probes == 0 ? .over : .following(rounds: 0)
        return resuming(after: reading)
    }

    /// The options that send a probe at once, and let no number of probes close the connection.
    private var probing: KeepaliveSchedule {
        var options = regular
        options.idle = 1
        options.count = BorrowedConnection.maxCount
        return options
    }

    /// The options under which the kernel goes on as if it had sent only its regular probes.
    private func resuming(after reading: KeepaliveReading) -> KeepaliveSchedule {
        guard reading.probes > 0 else { return regular }
        let seconds = Int32(clamping: min(reading.silence, regular.limit).components.seconds)
        let passed = seconds < regular.idle ? 0 : min(regular.count, (seconds - regular.idle) / regular.interval + 1)
        var options = regular
        options.idle = regular.idle + passed * regular.interval
        options.count = reading.probes + regular.count - passed
        return options
    }
}

extension KeepaliveReading {
    fileprivate var tries: Int32 { probes + retransmissions }
}
