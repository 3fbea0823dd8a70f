import PhiAccrual
import PhiCharts
import PhiEvaluation

/// Writes the instants of a replay: as dates with their zone if its file has dates, and otherwise as the time since its start.
package struct ReplayClock {
    private let start: Int64  // ns
    /// Nil without dates.
    let zone: CivilZone?

    /// Earlier times count from a boot, from midnight, or from the start of a recorder.
    private static let year2000: Int64 = 946_684_800  // s

    package init(start: Int64, zone: CivilZone = .utc) {
        self.start = start
        self.zone = start / 1_000_000_000 >= Self.year2000 ? zone : nil
    }

    package func seconds(until instant: Int64) -> Double { instant.subtractingSaturated(start).seconds }

    package func text(_ instant: Int64) -> String {
        guard let zone else { return "\(max(0, instant.subtractingSaturated(start)).seconds.decimals(1)) s" }
        return "\(zone.reading(at: instant / 1_000_000_000)) \(zone.name)"
    }
}

/// The outages of a replay, with the same cells for the terminal and for the page.
package struct OutageTable {
    /// In order of time. The list may have only the longest ones.
    let outages: [ReplayedOutage]
    private let total: Int
    let endOfInput: Int64  // ns
    let clock: ReplayClock

    private static let maxLongest = 5

    package init(_ outages: [ReplayedOutage], total: Int, endOfInput: Int64, clock: ReplayClock) {
        self.outages = outages
        self.total = total
        self.endOfInput = endOfInput
        self.clock = clock
    }

    /// The longest outages in order of time, with a head. Empty without outages.
    package var longest: [[String]] {
        let byLength = outages.indices.sorted {
            outages[$0].length(until: endOfInput) > outages[$1].length(until: endOfInput)
        }
        let chosen = byLength.prefix(Self.maxLongest).sorted().map { outages[$0] }
        return table(of: chosen, titled: chosen.count < total ? "longest outages" : "outage of")
    }

    func name(of outage: ReplayedOutage) -> String { outage.isShared ? "all nodes" : outage.node.escapingControls }

    func length(of outage: ReplayedOutage) -> String {
        (outage.end == nil ? "at least " : "") + outage.length(until: endOfInput).formattedDuration
    }

    private func table(of outages: [ReplayedOutage], titled title: String) -> [[String]] {
        let rows = outages.map {
            [name(of: $0), clock.text($0.lastHeard), $0.end.map(clock.text) ?? "not heard again", length(of: $0)]
        }
        return rows.isEmpty ? [] : [[title, "last heard", "back", "length"]] + rows
    }

    /// A longer list is folded, so that the charts stay in view.
    var markup: Markup {
        guard !outages.isEmpty else { return "" }
        let shown: Markup = "<h4>Outages: \(total)</h4>\n\(Markup.table(longest))"
        guard outages.count > Self.maxLongest else { return shown }
        let title = outages.count < total ? "The \(outages.count) longest outages" : "All outages"
        return "\(shown)\(Markup.folded(title, .table(table(of: outages, titled: "outage of"))))"
    }
}

extension Markup {
    /// The first row is the head, and the first cell of each other row names that row.
    static func table(_ cells: [[String]]) -> Markup {
        let heads = (cells.first ?? []).map { name -> Markup in "<th scope=\"col\">\(name)</th>" }
        let rows = cells.dropFirst().map { row -> Markup in
            "<tr><th scope=\"row\">\(row[0])</th>\(row.dropFirst().map { cell -> Markup in "<td>\(cell)</td>" })</tr>\n"
        }
        return """
            <div class="wide"><table>
            <thead><tr>\(heads)</tr></thead>
            <tbody>
            \(rows)</tbody>
            </table></div>

            """
    }
}
