import Incidents

/// One request or command.
struct Delivery: Hashable, Sendable {
    let receiver: Receiver
    /// Empty for `alive`.
    let messages: [Message]
}

/// How a delivery ended. Its texts have nothing of the receiver's target or answer.
enum Outcome: Hashable, Sendable {
    case accepted
    /// The receiver may accept other messages.
    case rejected(String)
    /// The receiver accepts nothing at present.
    case unavailable(String, retryAfter: Duration? = nil)
    /// The receiver asks for no more messages.
    case gone

    init(status: Int, retryAfter: Duration?, of kind: Receiver.Kind) {
        let answer = "it answered with status \(status)"
        switch status {
        case 200..<300: self = .accepted
        case 300..<400: self = .unavailable("\(answer), a redirect: configure the final URL")
        case 400, 413, 422: self = kind == .alive ? .unavailable(answer) : .rejected(answer)
        case 401, 403: self = .unavailable("\(answer): check the secret")
        case 404, 405: self = .unavailable("\(answer): check the URL")
        case 410 where kind == .webhook: self = .gone
        default: self = .unavailable(answer, retryAfter: retryAfter)
        }
    }

    var failure: String? {
        switch self {
        case .accepted: nil
        case .rejected(let reason), .unavailable(let reason, _): reason
        case .gone: "it answered with status 410, so it gets nothing until a reload or a restart"
        }
    }
}

/// Decides when one receiver gets what its ledger says it lacks.
struct Outbox: Sendable {
    private(set) var receiver: Receiver
    var ledger: Ledger
    private var tally: ReceiverState
    private var reportedDrops = 0
    /// When the allowance of a burst is full again.
    private var restedAt: Instant
    /// Nil: the receiver is gone.
    private var notBefore: Instant?
    /// How often in a row it was unavailable.
    private var failures = 0

    /// A receiver that is back waits at most this long.
    private static let maxBackoff = Duration.seconds(30)
    private static let maxRetryAfter = Duration.seconds(3600)
    /// People get more incidents than this in one message.
    private static let maxSingleMessages = 3
    private static let maxAlertsPerRequest = 200

    init(_ receiver: Receiver, at now: Instant) {
        (self.receiver, ledger, restedAt, notBefore) = (receiver, Ledger(receiver), now, now)
        tally = ReceiverState(name: receiver.name, kind: receiver.kind.rawValue)
    }

    var state: ReceiverState {
        var state = tally
        (state.name, state.pending, state.dropped) = (receiver.name, ledger.pending, ledger.dropped)
        return state
    }

    /// The sustained time between two deliveries, and how many may follow each other at once.
    private var rate: (interval: Duration, burst: Int) {
        switch receiver.kind {
        case .alertmanager, .webhook, .alive: (.milliseconds(100), 50)
        case .pagerduty: (.milliseconds(600), 20)  // it accepts 120 events a minute
        case .exec: (.seconds(1), 20)
        case .slack, .ntfy: (.seconds(10), 10)
        }
    }

    mutating func change(to new: Receiver, selecting selection: Selection, at now: Instant) {
        if failures > 0 || notBefore == nil || new != receiver { notBefore = now }
        receiver = new
        ledger.change(to: new, selecting: selection)
    }

    /// The receiver is no longer configured, and gets only ends.
    mutating func retire(at now: Instant, time: Timestamp) {
        receiver.name += " (removed)"
        ledger.retire(at: now, time: time)
    }

    /// - Parameter scope: For the keys of new alerts.
    mutating func next(scope: String, at now: Instant) -> Reconciler.Turn {
        guard let notBefore else { return .wait(until: nil) }
        let (interval, burst) = rate
        let allowed = max(notBefore, restedAt - interval * (burst - 1))
        guard now >= allowed else { return .wait(until: allowed) }
        let (due, later) = ledger.due(at: now)
        guard !due.isEmpty || receiver.kind == .alive else { return .wait(until: later) }
        let allowance = burst - Int((max(.zero, restedAt - now) / interval).rounded(.up))
        let count =
            switch receiver.kind {
            case .alertmanager: Self.maxAlertsPerRequest
            case .slack, .ntfy: due.count > min(Self.maxSingleMessages, allowance) ? due.count : 1
            case .webhook, .pagerduty, .exec, .alive: 1
            }
        restedAt = max(restedAt, now) + interval
        return .send(Delivery(receiver: receiver, messages: ledger.begin(due.prefix(count), scope: scope, at: now)))
    }

    /// - Parameter jitter: A factor for the backoff, so that several senders do not retry in step.
    /// - Returns: Whether the ledger changed in what is saved.
    mutating func finish(
        _ delivery: Delivery, with outcome: Outcome, jitter: Double, at now: Instant, time: Timestamp
    ) -> Bool {
        if let failure = outcome.failure {
            tally.failed += 1
            (tally.failure, tally.failingSince) = (failure, tally.failingSince ?? time)
        }
        switch outcome {
        case .accepted:
            let isNews = delivery.messages.count { ledger.acknowledge($0, at: now) } > 0
            tally.delivered += 1
            (tally.lastDelivery, failures) = (time, 0)
            if !ledger.hasRejections { (tally.failure, tally.failingSince) = (nil, nil) }
            if receiver.kind == .alive { notBefore = now + receiver.every }
            return isNews
        case .rejected:
            for message in delivery.messages {
                ledger.postpone(message) { now + backoff(afterFailures: $0) * jitter }
            }
        case .unavailable(_, let retryAfter):
            failures += 1
            let isRegular = receiver.kind == .alertmanager || receiver.kind == .alive
            let pause = min(backoff(afterFailures: failures) * jitter, isRegular ? receiver.every : Self.maxBackoff)
            notBefore = now + max(pause, min(retryAfter ?? .zero, Self.maxRetryAfter))
        case .gone: notBefore = nil
        }
        return false
    }

    /// How many incidents were dropped since the last call.
    mutating func dequeueDropped() -> Int {
        defer { reportedDrops = ledger.dropped }
        return ledger.dropped - reportedDrops
    }
}

/// 1, 2, 4, 8, 16, and then 32 seconds.
private func backoff(afterFailures count: Int) -> Duration { .seconds(1 << min(max(0, count - 1), 5)) }
