import PhiAccrual
import PhiIncidents
import PhiRequests

/// Decides when one receiver gets what its ledger says it lacks.
///
/// The most urgent message goes first. If it fails, the cause may be the receiver or the message, and an answer rarely says which. So
/// the outbox at once makes a second attempt, with the message that has failed least:
///
/// - If that one is accepted, the fault was the first message's. That message waits for its own back-off, while the others go on.
/// - If that one fails too, the fault is the receiver's. The outbox waits, and then begins again with the most urgent message.
///
/// So no message blocks another, and a receiver that has come back gets what is firing first, however much else has piled up.
struct Outbox: Sendable {
    /// What the last attempts say about the receiver.
    private enum Health {
        case working
        /// These messages have just failed, and another one is tried at once.
        case doubtful(failed: [Alert.ID])
        case failing
        case gone
    }

    private(set) var receiver: Receiver
    var ledger: Ledger
    private var tally: ReceiverStatus
    private var reportedDrops = 0
    private var health = Health.working
    /// How often in a row it was found failing.
    private var failures = 0
    /// A token bucket: when the allowance of a burst is full again.
    private var bucketFullAt: Instant
    /// No request is sent before this, because the receiver has asked for a rest, or has just failed.
    private var notBefore: Instant
    /// The end of the back-off. A new page does not wait for it.
    private var nextRetry: Instant
    /// Whether the receiver has asked for a rest, so that it got no second attempt.
    private var lacksSecondAttempt = false
    /// The factor for the next back-off.
    private var jitter = 1.0

    /// A receiver that is back waits at most this long, and so does a message that has failed.
    static let maxBackoff = Duration.seconds(10)
    private static let maxRetryAfter = Duration.seconds(3600)
    /// A receiver that asks for a rest gets a second attempt only in place of every fifth retry.
    private static let retriesPerLateSecondAttempt = 5
    /// People get more incidents than this in one message.
    private static let maxSingleMessages = 3

    init(_ receiver: Receiver, at now: Instant) {
        self.receiver = receiver
        ledger = Ledger(receiver)
        tally = ReceiverStatus(name: receiver.name, kind: receiver.kind.name)
        bucketFullAt = now
        notBefore = now
        nextRetry = now
    }

    var traits: Traits { receiver.kind.traits }
    /// Whether it has taken nothing in its last attempts.
    var isAway: Bool { failures > 0 }

    var status: ReceiverStatus {
        var status = tally
        status.name = receiver.name
        status.selection = receiver.filter.selectsAll ? nil : receiver.filter
        status.pending = ledger.pending
        status.dropped = ledger.dropped
        return status
    }

    mutating func change(to new: Receiver, selecting selection: Selection, at now: Instant) {
        if failures > 0 || new != receiver {
            notBefore = now
            nextRetry = now
        }
        if case .gone = health { health = .failing }
        receiver = new
        ledger.change(to: new, selecting: selection)
    }

    /// The receiver is no longer configured, and gets only ends.
    mutating func retire(at now: Instant, time: Timestamp) {
        receiver.name += " (removed)"
        ledger.retire(at: now, time: time)
    }

    /// Leaves alerts to another detector, which knows from now on whether the receiver works.
    mutating func standBy(at now: Instant, leaving isLeft: (Incident) -> Bool) {
        ledger.abandon(where: isLeft)
        guard ledger.pending == 0 else { return }
        forgetFailures()
        nextRetry = now
    }

    // MARK: What to send

    mutating func next(from origin: Origin, at now: Instant, time: Timestamp) -> Reconciler.Turn {
        if case .gone = health { return .wait(until: nil) }
        let limit = traits.rateLimit
        let allowed = max(notBefore, bucketFullAt - limit.interval * (limit.burst - 1))
        guard now >= allowed else { return .wait(until: allowed) }
        guard traits.getsIncidents else {
            return now < nextRetry
                ? .wait(until: nextRetry) : .send(Delivery(receiver: receiver, origin: origin, messages: []))
        }
        let queue = ledger.queue(at: now)
        let chosen = choose(from: queue.due, at: now)
        if queue.due.isEmpty, let reminder = receiver.reminderInterval.flatMap(ledger.reminder) {
            let due = max(now + reminder.delay(at: time), nextRetry)
            guard due <= now else { return .wait(until: min(due, queue.next ?? due)) }
            return .send(Delivery(receiver: receiver, origin: origin, messages: reminder.messages))
        }
        guard !chosen.isEmpty else {
            return .wait(until: queue.due.isEmpty ? queue.next : min(nextRetry, queue.next ?? nextRetry))
        }
        let messages = ledger.begin(chosen.map(\.id), from: origin, at: now)
        return .send(Delivery(receiver: receiver, origin: origin, messages: messages))
    }

    /// - Parameter due: The most urgent first.
    private mutating func choose(from due: [QueueEntry], at now: Instant) -> [QueueEntry] {
        switch health {
        case .working: return batch(from: due, at: now)
        case .doubtful(let failed):
            // One message of a batch may be tried alone.
            let candidates = failed.count > 1 ? due : due.filter { !failed.contains($0.id) }
            if let second = candidates.min(by: { $0.failures < $1.failures }) { return [second] }
            backOff(from: now)
            return []
        case .failing: return chooseRetry(from: due, at: now)
        case .gone: return []
        }
    }

    /// What to send to a receiver that is failing.
    ///
    /// The most urgent message goes first, and of equally urgent ones that which has failed least. A page that was never tried goes at
    /// once, because the receiver may be back. Any other message waits for the end of the back-off.
    ///
    /// If the receiver answers with `Retry-After`, the usual second attempt is left out. One message that always gets this answer could
    /// then block all others. So every fifth retry is given to the message that has failed least, whatever its urgency.
    private mutating func chooseRetry(from due: [QueueEntry], at now: Instant) -> [QueueEntry] {
        let ordered = due.sorted { ($0.urgency, $0.failures) < ($1.urgency, $1.failures) }
        guard let first = ordered.first else { return [] }
        if first.urgency == .page, first.failures == 0 { return batch(from: ordered, at: now) }
        guard now >= nextRetry else { return [] }
        let isSecondAttemptDue = lacksSecondAttempt && failures.isMultiple(of: Self.retriesPerLateSecondAttempt)
        guard isSecondAttemptDue, let second = due.min(by: { $0.failures < $1.failures }) else {
            return batch(from: ordered, at: now)
        }
        health = .doubtful(failed: [first.id])
        return [second]
    }

    /// The first entry, and those that share its request.
    private func batch(from due: [QueueEntry], at now: Instant) -> [QueueEntry] {
        guard let first = due.first else { return [] }
        let candidates: [QueueEntry] =
            switch traits.batching {
            case .none: [first]
            case .upTo(let count): Array(due.prefix(count))
            case .summaries: summary(from: due, at: now)
            }
        let size = min(candidates.count, first.maxBatchSize)
        return Array(candidates.filter { $0.maxBatchSize >= size }.prefix(size))
    }

    /// What is firing is not buried among ends, unless the rate limit leaves only one message.
    private func summary(from due: [QueueEntry], at now: Instant) -> [QueueEntry] {
        let limit = traits.rateLimit
        let allowance = limit.burst - Int((max(.zero, bucketFullAt - now) / limit.interval).rounded(.up))
        guard allowance > 1 else { return due }
        let alike = due.filter { $0.urgency == due[0].urgency }
        let isSummary = due[0].urgency == .missed || alike.count > min(Self.maxSingleMessages, allowance - 1)
        return isSummary ? alike : [due[0]]
    }

    // MARK: What became of it

    /// - Parameter jitter: A factor for the back-off, so that several senders do not retry in step.
    /// - Returns: Whether the ledger changed in what is saved.
    mutating func finish(_ delivery: Delivery, with outcome: Outcome, jitter: Double, at now: Instant, time: Timestamp)
        -> Bool
    {
        self.jitter = jitter
        lacksSecondAttempt = false
        var hasChanged = false
        switch outcome {
        case .accepted, .acceptedInPart:
            hasChanged = noteSuccess(of: delivery, at: now, time: time)
            tally.sent += 1
            tally.lastSent = time
        case .rejected:
            ledger.noteFailure(of: delivery.messages)
            let isSecondAttempt = if case .doubtful = health { true } else { false }
            health = .doubtful(failed: delivery.messages.map(\.alertID))
            if isSecondAttempt || delivery.messages.isEmpty || delivery.isReminder { backOff(from: now) }
        case .unavailable(_, let retryAfter):
            ledger.noteFailure(of: delivery.messages)
            backOff(from: now)
            lacksSecondAttempt = retryAfter != nil
            notBefore = max(notBefore, now + min(retryAfter ?? .zero, Self.maxRetryAfter))
        case .gone:
            health = .gone
            failures += 1
        }
        count(outcome, at: time)
        if case .rejected = outcome, ledger.giveUp(among: delivery.messages, at: time) {
            hasChanged = true
            if ledger.pending == 0 { forgetFailures() }
        }
        return hasChanged
    }

    /// Only what is accepted counts against the rate limit. The back-off limits the rest.
    private mutating func noteSuccess(of delivery: Delivery, at now: Instant, time: Timestamp) -> Bool {
        if case .doubtful(let failed) = health {
            ledger.postpone(failed) { [jitter] in now + Self.backoff(afterFailures: $0) * jitter }
        }
        health = .working
        failures = 0
        bucketFullAt = max(bucketFullAt, now) + traits.rateLimit.interval
        nextRetry = traits.getsIncidents ? now : now + receiver.every
        return ledger.acknowledge(delivery, at: now, time: time)
    }

    private mutating func backOff(from now: Instant) {
        health = .failing
        failures += 1
        let pause = min(
            Self.backoff(afterFailures: failures) * jitter, traits.needsRepeats ? receiver.every : Self.maxBackoff)
        nextRetry = now + pause
        notBefore = now + min(pause, Self.backoff(afterFailures: 1))
    }

    private mutating func count(_ outcome: Outcome, at time: Timestamp) {
        if let failure = outcome.failure {
            tally.failed += 1
            tally.failure = failure
            tally.failingSince = tally.failingSince ?? time
        } else if !ledger.hasFailedPages, !ledger.hasRefusedAlerts {
            forgetFailures()
        }
    }

    private mutating func forgetFailures() {
        health = .working
        failures = 0
        tally.failure = nil
        tally.failingSince = nil
    }

    /// 1, 2, 4, 8, and then 10 seconds.
    private static func backoff(afterFailures count: Int) -> Duration {
        min(.seconds(1 << min(max(0, count - 1), 4)), maxBackoff)
    }

    /// How many incidents were dropped since the last call.
    mutating func dequeueDropped() -> Int {
        defer { reportedDrops = ledger.dropped }
        return ledger.dropped - reportedDrops
    }
}
