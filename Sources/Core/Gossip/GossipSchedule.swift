import PhiAccrual

/// When an agent raises its counter, and when it pushes.
///
/// Agents raise their counters at about the same civil time. All counters then spread together, and agents can rest for the remainder
/// of the period. Clocks that disagree cost only that rest.
struct GossipSchedule: Sendable {
    private(set) var version: Instant
    private(set) var exchange: Instant
    var survey: Instant
    /// The time between two pushes, in nanoseconds.
    private let slot: Int64
    private let every: Int64
    /// How long after the civil time's multiples of `every` this agent begins. Pushes that take turns spread more than simultaneous ones.
    private let offset: Int64
    /// The interval when the counter was last raised.
    private var formerInterval: Int64
    /// For how many more periods the first pushes are quick. Where clocks agree, slow counters would be late all at once, and look
    /// like a mass silence. Where they do not, the agent never rests, and pushes evenly.
    private var quickPeriods = 0
    private var quickPushes = 0

    private static let maxQuickPushes = 6
    private static let quickPushesPerSlot: Int64 = 3
    /// More than a crash keeps the agent from resting.
    private static let maxQuickPeriods = 10

    /// - Parameter civilTime: Unix time at `now`, in nanoseconds.
    init(_ configuration: GossipAgent.Configuration, civilTime: Int64, at now: Instant, using random: inout SplitMix64)
    {
        (every, formerInterval) = (configuration.every, configuration.every)
        // Rounded up, so that no push comes just before a new counter.
        slot = configuration.round / Int64(max(1, configuration.fanout)) + 1
        offset = Int64.random(in: 0...(slot / Self.quickPushesPerSlot), using: &random)
        (version, exchange, survey) = (now + .nanoseconds(every), now, now + .nanoseconds(every))
        version = version + .nanoseconds(misalignment(civilTime: civilTime, at: now))
    }

    /// The counter was raised. It leaves at once.
    /// - Parameter aligns: Whether to approach the instants of other agents.
    mutating func raised(
        interval: Int64, aligns: Bool, civilTime: Int64, at now: Instant, using random: inout SplitMix64
    ) {
        // Agents spread over a longer interval. Otherwise all counters would change at its beginning, and exceed the limit on bytes.
        let gap = interval > formerInterval ? Int64.random(in: formerInterval...interval, using: &random) : interval
        (version, formerInterval, exchange) = (Self.next(after: version, every: gap, now: now), interval, now)
        quickPushes = quickPeriods > 0 ? Self.maxQuickPushes : 0
        quickPeriods = max(0, quickPeriods - 1)
        guard aligns, interval == every else { return }
        // Slowly, so that a clock that is set makes no counter late.
        version = version + .nanoseconds(max(-every / 20, min(every / 20, misalignment(civilTime: civilTime, at: now))))
    }

    /// - Parameter rest: For how long no push is needed, in nanoseconds.
    /// - Returns: How many slots pass until the next push.
    mutating func pushed(resting rest: Int64, at now: Instant) -> Int {
        let next = Self.next(after: exchange, every: quickPushes > 0 ? slot / Self.quickPushesPerSlot : slot, now: now)
        exchange = max(next, now + .nanoseconds(rest))
        quickPushes = max(0, quickPushes - 1)
        if rest > 0 { quickPeriods = Self.maxQuickPeriods }
        return max(1, Int((min(exchange, version) - now).nanoseconds / slot))
    }

    /// From `version` to the nearest instant at which agents raise their counters, in nanoseconds.
    private func misalignment(civilTime: Int64, at now: Instant) -> Int64 {
        let past = (civilTime % every + (version - now).nanoseconds - offset + 2 * every) % every
        return past > every / 2 ? every - past : -past
    }

    /// The next instant of a schedule. What was missed is left out.
    private static func next(after instant: Instant, every interval: Int64, now: Instant) -> Instant {
        let next = instant + .nanoseconds(interval)
        return next > now ? next : now + .nanoseconds(interval)
    }
}
