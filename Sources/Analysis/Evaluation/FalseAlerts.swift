import PhiAccrual
import PhiTuning

/// The alerts of a replay that were for false suspicions of single nodes, and the wait (`incidents.after`) that spares them.
package struct FalseAlerts {
    package let count: Int
    /// A wait that spares at least half of them and no alert for an outage, with the number of those that remain.
    package private(set) var remedy: (wait: Duration, remaining: Int)?

    /// The waits that people write, in seconds.
    private static let waits =
        [15, 20, 30, 45, 60, 90] + [2, 3, 5, 7, 10, 15, 20, 30, 45, 60, 90, 120, 240].map { $0 * 60 }

    init(_ tally: MistakeTally, at end: Int64, where isJudged: (NodeIdentity) -> Bool) {
        /// For how many seconds the alerting suspicions with this ending have lasted.
        func durations(of ending: SuspicionEnding, among alerts: [PastAlert]) -> [Double] {
            let own = alerts.map(\.suspicion).filter { tally.shared.silence(of: $0) == nil }
            return own.compactMap { tally.ended[$0] }.filter { $0.ending == ending }.map(\.seconds)
        }
        var log = tally.suspicions
        let alerts = log.alerts(at: end, where: isJudged)
        let mistakes = durations(of: .mistake, among: alerts)
        let outages = durations(of: .outage, among: alerts)
        count = mistakes.count
        let harmless = Self.waits.filter { Double($0) < outages.min() ?? .infinity }
        guard let longest = mistakes.max(),
            let seconds = harmless.first(where: { Double($0) > longest }) ?? harmless.last
        else { return }
        log.waits.stated[.everyone] = .seconds(seconds)
        let remaining = durations(of: .mistake, among: log.alerts(at: end, where: isJudged)).count
        if 2 * remaining <= count { remedy = (.seconds(seconds), remaining) }
    }
}
