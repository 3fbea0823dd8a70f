import PhiAccrual
import PhiCharts
import PhiEvents

/// A plan as a self-contained HTML document: missed budgets, a chart of detection time against interval for each network, and the rows.
package struct PlanPage: Sendable {
    private let plan: Plan

    package init(_ plan: Plan) { self.plan = plan }

    /// The complete document.
    package var html: String {
        let figures = plan.networks.map { network -> Markup in
            let caption: Markup = plan.networks.count > 1 ? "<figcaption>\(network)</figcaption>" : ""
            return "<figure>\(caption)\n\(chart(of: network).svg)</figure>\n"
        }
        let body: Markup = """
            <p>How long a crash stays undetected, by the interval between heartbeats. The line is the time that half of all \
            crashes take, and the shaded area reaches to the time that 99 of 100 do not exceed. Point at a dot for its false \
            suspicions and its traffic.</p>
            <p class="facts">Network: \(plan.network.escapingControls). Detection times and false suspicions are simulated, bytes are \
            computed.</p>
            \(missedBudgets)<div\(figures.count > 1 ? " class=\"charts\"" : "" as Markup)>
            \(figures)</div>
            \(table)
            """
        return Markup.document(title: "Heartbeat intervals planned", body).text
    }

    private var missedBudgets: Markup {
        let items = plan.missedBudgets.map { sentence -> Markup in "<li>\(sentence)</li>\n" }
        guard !items.isEmpty else { return "" }
        return """
            <details\(items.count <= 8 ? " open=\"\"" : "" as Markup)>
            <summary class="worse">\(counted(items.count, "missed budget"))</summary>
            <ul>
            \(items)</ul>
            </details>

            """
    }

    private var table: Markup {
        let columns = plan.columns
        let heads = columns.map { column -> Markup in
            "<th scope=\"col\"\(column.source == nil ? " class=\"words\"" : "" as Markup)>\(column.title.lowercased())</th>"
        }
        let rows = plan.rows.enumerated().map { number, row -> Markup in
            let cells = columns.map { column -> Markup in
                "<td\(column.source == nil ? " class=\"name\"" : "" as Markup)>\(column.cells[number])</td>"
            }
            return "<tr\(row.forecast.budget?.verdict == .missed ? " class=\"worse\"" : "" as Markup)>\(cells)</tr>\n"
        }
        return """
            <div class="wide"><table>
            <thead><tr>\(heads)</tr></thead>
            <tbody>
            \(rows)</tbody>
            </table></div>

            """
    }

    /// A curve for each level and policy.
    private func curves(of network: String) -> [(name: String, pen: Pen, rows: [Plan.Row])] {
        var names: [String] = []
        var rows: [String: [Plan.Row]] = [:]
        for row in plan.rows where row.network == network {
            let name = "\(row.forecast.level): \(row.forecast.policy)"
            if rows[name] == nil { names.append(name) }
            rows[name, default: []].append(row)
        }
        return names.enumerated().map { number, name in (name, number == 0 ? .accent : .other(number), rows[name] ?? [])
        }
    }

    /// The charts of all networks have the same axes.
    private func chart(of network: String) -> Chart {
        let curves = curves(of: network)
        let intervals = plan.rows.map { seconds($0.forecast.interval) }
        let times = plan.rows.flatMap { [$0.forecast.detectionTimeMedian, $0.forecast.detectionTimeP99] }
            .compactMap { $0 }.filter { $0 > 0 }
        let (shortest, longest) = ((intervals.min() ?? 1) / 1.2, (intervals.max() ?? 1) * 1.2)
        let (lowest, highest) = ((times.min() ?? 1) / 1.3, (times.max() ?? 1) * 1.3)
        return Chart(
            title: "Detection time by the interval between heartbeats",
            x: Axis(
                .logarithmic, from: shortest, to: longest, label: "interval between heartbeats",
                ticks: Set(intervals).sorted().map { Tick($0, $0.formattedDuration) }),
            y: Axis(
                .logarithmic, from: lowest, to: highest, label: "detection time",
                ticks: Tick.logarithmic(from: lowest, to: highest) { $0.formattedDuration }),
            marks: curves.reversed().flatMap { marks($0.rows, $0.pen) },
            legend: curves.map { .init($0.name, $0.pen, .lineWithDots) })
    }

    private func marks(_ rows: [Plan.Row], _ pen: Pen) -> [Mark] {
        func points(_ time: KeyPath<PolicyForecast, Double?>) -> [Point] {
            rows.compactMap { row in
                row.forecast[keyPath: time].map { Point(seconds(row.forecast.interval), $0) }
            }
        }
        let (median, late) = (points(\.detectionTimeMedian), points(\.detectionTimeP99))
        let notes = rows.compactMap { row -> Mark.NotedPoint? in
            guard let time = row.forecast.detectionTimeMedian else { return nil }
            return Mark.NotedPoint(
                Point(seconds(row.forecast.interval), time),
                "\(time.formattedDuration), p99 \(row.forecast.detectionTimeP99?.formattedDuration ?? "-"); "
                    + "false suspicions per month: \(row.forecast.falseSuspicions); "
                    + "\(row.bytesPerDay.formattedBytes) per day"
                    + (row.forecast.budget?.verdict == .missed ? "; budget missed" : ""))
        }
        return [.area(median + late.reversed(), pen), .line(median, pen), .notedDots(notes, pen)]
    }

    private func seconds(_ interval: Int64) -> Double { Double(interval) / 1e9 }
}

extension Double {
    /// Formats a number of bytes with a unit: `11.9 MB`.
    package var formattedBytes: String {
        let units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"]
        var (value, unit) = (self, 0)
        while value >= 999.5, unit < units.count - 1 { (value, unit) = (value / 1000, unit + 1) }
        return "\(value.formattedToThreeDigits) \(units[unit])"
    }
}
