import PhiAccrual
import PhiTuning

/// The alerts of a replay that were for false suspicions, and the wait (`incidents.after`) that spares them.
///
/// A silence of all nodes counts once, as in the report.
package struct FalseAlerts {
    package let count: Int
    /// A wait that spares at least half of them and no alert for an outage, with the number of those that remain.
    package private(set) var remedy: (wait: Duration, remaining: Int)?

    /// The waits that people write, in seconds.
    private static let waits =
        [15, 20, 30, 45, 60, 90] + [2, 3, 5, 7, 10, 15, 20, 30, 45, 60, 90, 120, 240].map { $0 * 60 }

    init(_ tally: MistakeTally, at end: Int64, where isJudged: (NodeIdentity) -> Bool) {
        /// For how many seconds the alerting suspicions have lasted that were outages, or else those that were false.
        func durations(ofOutages: Bool, among alerts: [PastAlert]) -> [Double] {
            let counted = tally.shared.merging(alerts).map { tally.shared.representative(of: $0.suspicion) }
            return counted.compactMap { tally.ended[$0] }.filter { ($0.ending == .outage) == ofOutages }.map(\.seconds)
        }
        var log = tally.suspicions
        let alerts = log.alerts(at: end, where: isJudged)
        let mistakes = durations(ofOutages: false, among: alerts)
        let outages = durations(ofOutages: true, among: alerts)
        count = mistakes.count
        let harmless = Self.waits.filter { Double($0) < outages.min() ?? .infinity }
        guard let longest = mistakes.max(),
            let seconds = harmless.first(where: { Double($0) > longest }) ?? harmless.last
        else { return }
        log.waits.stated[.everyone] = .seconds(seconds)
        let remaining = durations(ofOutages: false, among: log.alerts(at: end, where: isJudged)).count
        if 2 * remaining <= count { remedy = (.seconds(seconds), remaining) }
    }
}
