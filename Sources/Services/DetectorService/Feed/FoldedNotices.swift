import PhiAccrual
import PhiEvents

/// The kinds of notices that could flood the feed.
struct FoldedNotices {
    private var unnamed = NoticeFolding(period: .seconds(60), limit: 1)
    private var pauses = NoticeFolding(period: .seconds(60), limit: 1)

    /// Returns whether to publish a notice as it is. Otherwise it counts in a sum.
    mutating func admits(_ notice: Notice) -> Bool {
        notice.code != .unnamed || unnamed.admits(at: notice.at)
    }

    mutating func admits(_ notice: ServiceNotice, at now: Instant) -> Bool {
        guard case .observed(.paused(let time)) = notice else { return true }
        return pauses.admits(time, at: now)
    }

    /// The sums of the periods that are over.
    /// - Parameter now: Nil ends all periods.
    mutating func takeSums(at now: Instant?) -> [ServiceNotice] {
        func sum(of folding: inout NoticeFolding) -> NoticeFolding.Sum? {
            if let now { folding.takeSum(at: now) } else { folding.takeSum() }
        }
        let sums: [ServiceNotice?] = [
            sum(of: &unnamed).map { .unnamed(count: $0.count) },
            sum(of: &pauses).map { .pausedRepeatedly(count: $0.count, $0.time) },
        ]
        return sums.compactMap(\.self)
    }
}
