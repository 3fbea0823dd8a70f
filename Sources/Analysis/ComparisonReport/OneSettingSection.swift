import PhiAccrual
import PhiArrivalReport
import PhiCharts
import PhiComparison
import PhiEvents

/// One setting for all traces of a part: the table, a chart of the baselines' curves, and the figures of each trace.
struct OneSettingSection {
    let part: ComparisonPage.Part

    var picture: Markup {
        guard let table = part.report.oneSetting else { return "" }
        return Self.chart(table).wideFigure(
            "\(part.title.shown), with one setting for all. Lower and further left is better.")
    }

    var markup: Markup {
        let title: Markup = "<h2>One setting for all: \(part.title.shown)</h2>\n"
        guard let text = OneSettingText(part.report) else { return "\(title)<p>\(OneSettingText.noTrace)</p>\n" }
        let rows = zip(text.table.rows, text.rows).map { row, cells -> Markup in
            let ratio = row.ratio ?? 1
            let kind: Markup = ratio < 0.995 ? " class=\"better\"" : ratio > 1.05 ? " class=\"worse\"" : ""
            let name: Markup = row.setting == .standard ? "<b>\(cells[0])</b>" : "\(cells[0])"
            return """
                <tr><th scope="row">\(name)</th><td>\(cells[1])</td><td>\(cells[2])</td><td>\(cells[3])</td>\
                <td\(kind)>\(cells[4])</td><td>\(cells[5])</td></tr>

                """
        }
        let heads = text.columns.map { name -> Markup in "<th scope=\"col\">\(name)</th>" }
        let traces = text.traces.map { cells -> Markup in
            let figures = cells.dropFirst().map { cell -> Markup in "<td>\(cell)</td>" }
            return "<tr><th scope=\"row\">\(cells[0])</th>\(figures)</tr>\n"
        }
        return """
            \(title)<details open="">
            <summary>The figures of each setting</summary>
            <div class="wide"><table>
            <thead><tr><th scope="col">setting</th><th scope="col">mean timeout,<br/>in intervals</th>\
            <th scope="col">false suspicions in<br/>10,000 heartbeats</th><th scope="col">best baseline<br/>at that rate</th>\
            <th scope="col">ratio</th><th scope="col">90 % interval</th></tr></thead>
            <tbody>
            \(rows)</tbody>
            </table></div>
            <p>\(text.conditions.joined(separator: " "))</p>
            <p>\(text.againstFixed)</p>
            </details>
            <details>
            <summary>Timeout / false suspicions on each trace</summary>
            <div class="wide"><table>
            <thead><tr><th scope="col">trace</th>\(heads)</tr></thead>
            <tbody>
            \(traces)</tbody>
            </table></div>
            </details>

            """
    }

    private static func chart(_ table: OneSettingTable) -> Chart {
        // In 10,000 heartbeats. No mistake has no logarithm, and is drawn at the lower edge.
        let counts = table.rows.map { $0.cost.rate * 10_000 }.filter { $0 > 0 }
        let (fewest, most) = ((counts.min() ?? 1) / 5, min(10_000, (counts.max() ?? 10) * 5))
        let timeouts = table.rows.map { row -> Double in max(row.cost.timeout, row.best?.timeout ?? 1) }
        let (shortest, longest) = (0.9, (timeouts.max() ?? 1) * 2)
        func point(_ cost: ParetoCurve.Point) -> Point {
            Point(max(cost.timeout, shortest / 2), max(cost.rate * 10_000, fewest))
        }
        let baselines = table.baselines.map { $0.withBestWindow(atRate: table.rows[0].cost.rate) }
        var marks = baselines.reversed().map {
            Mark.line($0.points.map(point), DetectorStyles.pen(of: $0.detector))
        }
        var legend: [Chart.LegendEntry] = []
        for row in table.rows.reversed() {
            let (name, pen): (String, Pen) =
                switch row.setting {
                case .standard: ("Phi's default", .accent)
                case .policy: ("your policies", .ink)
                case .fixed: ("", DetectorStyles.pen(of: "fixed"))
                }
            let note =
                "\(PolicyName.of(row.setting.notation)): \(row.cost.timeout.decimals(2)) intervals, "
                + "\(OneSettingText.inTenThousand(row.cost.rate)) in 10,000"
            let dot = Mark.NotedPoint(point(row.cost), note)
            marks.append(row.setting == .standard ? .namedDot(dot, name: "Phi's default", pen) : .notedDots([dot], pen))
            if !name.isEmpty, legend.first?.name != name { legend.insert(.init(name, pen, .lineWithDots), at: 0) }
        }
        return Chart(
            title: "Mean timeout and false suspicions with one setting for all traces",
            x: Axis(
                .logarithmic, from: shortest, to: longest, label: "mean timeout, in intervals",
                ticks: Tick.logarithmic(from: shortest, to: longest) { $0.formattedToThreeDigits }),
            y: Axis(
                .logarithmic, from: fewest, to: most, label: "false suspicions in 10,000 heartbeats",
                ticks: [Tick(fewest, "fewer", hasLine: false)]
                    + Tick.logarithmic(from: fewest * 1.5, to: most) { $0.formattedToThreeDigits }),
            marks: marks,
            legend: legend
                + baselines.map {
                    .init(
                        DetectorRegistry.title(of: $0.detector, window: $0.points.first?.window),
                        DetectorStyles.pen(of: $0.detector))
                },
            plotHeight: 320)
    }
}
