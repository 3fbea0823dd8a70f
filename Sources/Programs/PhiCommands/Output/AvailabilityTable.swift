import PhiAccrual
import PhiRequests
import PhiWatching

/// Availability for people: all selected nodes, each group, each node, and the last outages of a single node.
struct AvailabilityTable {
    static let listedOutages = 10

    let times: TimeText

    func lines(_ answer: AvailabilityAnswer) -> [String] {
        let range = times.range(from: answer.from, to: answer.to)
        guard answer.count > 0 else { return ["no selected node was watched \(range)"] }
        let all = answer.groups.count > 1 ? [cells("all (\(counted(answer.count, "node")))", answer.total)] : []
        let groups = answer.groups.filter { $0.count != 1 }.map {
            cells("\($0.group ?? "")/* (\(counted($0.count ?? 0, "node")))", $0)
        }
        let nodes = answer.nodes.map { cells("\($0.group ?? "")/\($0.node ?? "")", $0) }
        let head = ["NODE", "AVAILABILITY", "SUSPICIONS", "LONGEST", "SUSPECTED", "PAUSED", "LEFT", "UNKNOWN"]
        let rest = answer.count - answer.nodes.count
        return ["level \(answer.level.escapingControls), \(range)"] + aligned([head] + all + groups + nodes)
            + (rest > 0
                ? ["… and \(counted(rest, "more node")), none suspected for longer: use --group or --node"] : [])
            + (answer.count == 1 ? answer.nodes.flatMap(outages) : [])
    }

    /// What the figures do not cover; nil if they cover the whole range.
    func limitation(of answer: AvailabilityAnswer) -> String? {
        guard answer.knownSince > answer.from else { return nil }
        let since = times.format(answer.knownSince)
        return answer.isMemoryOnly
            ? "the detector has no working state store, so this covers only the time since \(since)"
            : "the detector's history begins at \(since)"
    }

    private func cells(_ name: String, _ row: AvailabilityAnswer.Row) -> [String] {
        let seconds = row.seconds
        return [name.escapingControls, row.availability.map(Self.percent) ?? "-", "\(row.outages)"]
            + [row.longestOutageSeconds, seconds.suspected, seconds.paused, seconds.left, seconds.unknown].map {
                $0 > 0 ? $0.spokenDuration : "-"
            }
    }

    /// Rounded down, so that only a node without an outage has 100%.
    private static func percent(_ share: Double) -> String {
        share >= 1 ? "100%" : (min(99_999, (share * 100_000 + 1e-6).rounded(.down)) / 1000).decimals(3) + "%"
    }

    private func outages(of node: AvailabilityAnswer.Row) -> [String] {
        let rows = (node.lastOutages ?? []).map { outage in
            [times.format(outage.began), outage.ended.map { times.format($0) } ?? "-", outage.seconds.spokenDuration]
        }
        return rows.isEmpty ? [] : [""] + aligned([["SUSPECTED AT", "UNTIL", "DURATION"]] + rows)
    }
}
