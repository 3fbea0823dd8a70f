import PhiAccrual

/// Keeps notices of one kind from flooding the feed: the first ones of a period are published as they are, and the rest as one
/// sum when it ends.
struct NoticeFolding {
    struct Sum: Hashable {
        var count = 0
        var time: Duration = .zero
    }
    private let period: Duration
    private let limit: Int
    /// End of the present period; nil before the first notice, and after a period.
    private var end: Instant?
    private var published = 0
    private var longest: Duration = .zero
    private var sum = Sum()

    /// - Parameter limit: Number of notices of a period that are published as they are.
    init(period: Duration, limit: Int) { (self.period, self.limit) = (period, limit) }

    /// Returns whether to publish a notice as it is. Otherwise it counts in the sum.
    ///
    /// - Parameter time: The duration that the notice reports. One that is at least twice as long as all before it in the period
    ///   is published in any case: there cannot be many.
    mutating func admits(_ time: Duration = .zero, at now: Instant) -> Bool {
        // A period with a sum ends when that is published.
        if end.map({ now >= $0 && sum.count == 0 }) ?? true { (end, published, longest) = (now + period, 0, .zero) }
        guard published < limit || time > .zero && time >= longest + longest else {
            sum.count += 1
            sum.time += time
            return false
        }
        published += 1
        longest = max(longest, time)
        return true
    }

    /// The sum of a period that is over; nil if it is not, or if nothing was summed up.
    mutating func takeSum(at now: Instant) -> Sum? {
        guard let end, now >= end else { return nil }
        return takeSum()
    }
    /// Ends the period early.
    mutating func takeSum() -> Sum? {
        defer { (end, sum) = (nil, Sum()) }
        return sum.count > 0 ? sum : nil
    }
}
