import PhiAccrual
import PhiEvents

/// Finds the jobs that are pinged so often that they are probably services. A service is better served by heartbeats. Pure.
struct FrequentPings {
    private struct Series {
        var last: Instant
        var length = 1
        var wasReported = false
    }
    private var jobs: [NodeKey: Series] = [:]

    private static let shortestInterval = Duration.seconds(10)
    /// A job that states no interval needs so many pings in a row. Fewer may be retries, or a person's first tries.
    private static let minLength = 5

    /// Notes a ping. Returns true at most once for each job: when its pings have turned out to be too frequent.
    mutating func isFirstTooFrequent(_ ping: Ping, at now: Instant) -> Bool {
        guard ping.report == .alive else { return false }
        var series = Series(last: now)
        if let earlier = jobs[ping.node.key] {
            if earlier.wasReported { return false }
            if now - earlier.last < Self.shortestInterval { series.length = earlier.length + 1 }
        }
        let statesShortInterval = ping.interval > 0 && .nanoseconds(ping.interval) < Self.shortestInterval
        series.wasReported = series.length >= (statesShortInterval ? 2 : Self.minLength)
        jobs[ping.node.key] = series
        return series.wasReported
    }

    mutating func forget(_ key: NodeKey) { jobs[key] = nil }

    static func warning(about job: NodeIdentity) -> String {
        """
        job \(job) is pinged more often than every 10 s; \
        if it is a service, call /heartbeat/\(job) instead, so that Phi learns its timeout
        """
    }
}
