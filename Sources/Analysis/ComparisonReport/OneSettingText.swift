import PhiAccrual
import PhiComparison
import PhiEvents

/// The cells and sentences of a `OneSettingTable`, so that the terminal and the page say the same.
package struct OneSettingText {
    package let table: OneSettingTable
    /// Number of traces that are too short to count.
    private let leftOut: Int

    /// Nil if no trace is long enough.
    package init?(_ results: ComparisonResults) {
        guard let table = results.oneSetting else { return nil }
        (self.table, leftOut) = (table, results.traces.count - table.traces.count)
    }

    package static let noTrace = "No trace has enough heartbeats for a comparison."

    /// For each setting: its name, timeout, false suspicions, the best baseline, the ratio, and its interval.
    package var rows: [[String]] {
        table.rows.map { row in
            let best =
                row.best.map {
                    "\(row.isMeasured ? "" : "about ")\((($0.timeout * 100).rounded(.up) / 100).decimals(2)) by \(table.bestTitle(in: row) ?? $0.detector)"
                }
                ?? (row.isSignificant ? "none reaches this rate" : "too few to tell (\(row.cost.mistakes))")
            let interval = row.resampled?.interval.map { "\($0.lowerBound.decimals(2)) … \($0.upperBound.decimals(2))" }
            return [
                row.setting == .standard ? PolicyName.of(row.setting.notation) : row.setting.notation,
                row.cost.timeout.decimals(2), Self.inTenThousand(row.cost.rate), best, row.ratio?.decimals(2) ?? "-",
                interval ?? "-",
            ]
        }
    }

    package var conditions: [String] {
        let weights = table.traces.count == 1 ? "1 trace" : "\(table.traces.count) traces of equal weight"
        return [
            "\(weights)\(leftOut > 0 ? " (\(leftOut) left out)" : ""), after the first \(DetectorComparison.warmUp) heartbeats "
                + "of each node. Timeouts are means, in intervals of the node.",
            "A heartbeat after its deadline is a false suspicion (mistake), unless Phi's default level 'evict' calls the silence an outage.",
            "Each of \(table.baselines.count.spelledOut) baselines has its best window or maximum, and the one parameter that gives the same rate on the whole "
                + "set, chosen in hindsight.",
            "Below a ratio of 1, all of them need a longer timeout. A ratio needs \(Int(ComparisonCell.minMistakes)) false suspicions, and its "
                + "90 % interval needs \(OneSettingTable.minTracesToResample) traces.",
        ]
    }

    /// The names of the settings, short enough for columns.
    package var columns: [String] { table.rows.map { $0.setting == .standard ? "default" : $0.setting.notation } }

    /// For each trace: its name, and timeout and false suspicions under each setting.
    package var traces: [[String]] {
        table.traces.map { trace in
            [trace.trace.shown] + trace.points.map { "\($0.timeout.decimals(1)) / \(Self.inTenThousand($0.rate))" }
        }
    }

    /// Where a fixed timeout is better than the default in both respects.
    package var againstFixed: String {
        let worse = table.traces.filter { !$0.fixedBetterThanDefault.isEmpty }.map { trace in
            "\(trace.trace.shown) (\(trace.fixedBetterThanDefault.map { "\($0)x" }.joined(separator: ", ")))"
        }
        return
            "Traces on which the default is both slower and more often wrong than a fixed timeout, by over a tenth each: "
            + "\(worse.isEmpty ? "none" : worse.joined(separator: ", "))."
    }

    /// A rate above 0 is never shown as 0.
    static func inTenThousand(_ rate: Double) -> String {
        let count = rate * 10_000
        return count == 0 ? "0" : count < 0.05 ? "<0.1" : count.decimals(1)
    }
}
