import PhiAccrual
import PhiCharts
import PhiEvaluation
import PhiRequests

/// The charts of one live node.
package struct NodeCharts {
    private let node: ExplainAnswer
    private let all: [JudgedGap]
    private let histogram: GapHistogram
    private let last: ArraySlice<JudgedGap>

    /// Number of gaps in the charts over time.
    package static let lastCount = 200

    package init(of node: ExplainAnswer, gaps: [JudgedGap], histogram: GapHistogram) {
        (self.node, all, self.histogram, last) = (node, gaps, histogram, gaps.suffix(Self.lastCount))
    }

    /// Empty without gaps. The live page finds two of them by their titles, and shows them near its top.
    package var figures: Markup {
        guard !all.isEmpty else { return "" }
        let charts = [curve, distribution, phi, share, arrivals, Chart(Calibration.curve(all.compactMap(\.phi)))]
        let figures = charts.compactMap { chart in
            var chart = chart
            chart?.plotHeight = 150
            return chart?.figure()
        }
        return "\(figures)"
    }

    private func time(_ gap: JudgedGap) -> Double { gap.end.subtractingSaturated(last.last?.end ?? 0).seconds }

    /// A stroke for each heartbeat, up to the value that its gap reached, and one for the present silence.
    private func overTime(
        _ title: String, value: (JudgedGap) -> Double?, threshold: (JudgedGap) -> Double?,
        named name: String = "threshold", now: Double?,
        y: (Double) -> Axis
    ) -> Chart? {
        guard let first = last.first, let highest = last.compactMap(value).max() else { return nil }
        let span = first.seconds - time(first)
        let thresholds = last.compactMap { gap in threshold(gap).map { Point(time(gap), $0) } }
        let limit = thresholds.map(\.y).max() ?? highest
        let top = 1.1 * min(max(highest, limit), 3 * limit)  // an outage must not flatten the rest
        var marks = last.compactMap { gap in value(gap).map { Mark.strokes([time(gap)], from: 0, to: $0, .accent) } }
        marks += [.line(thresholds, .threshold), .boxes([span * 0.02...span * 0.05], from: 0, to: now ?? 0, .ink)]
        var legend: [Chart.LegendEntry] = [
            .init("heartbeat", .accent), .init(name, .threshold), .init("now", .ink, .box),
        ]
        for (name, pen, isOutage) in [("false suspicion", Pen.mistake, false), ("outage", .outage, true)] {
            let dots = last.filter { $0.ending != nil && ($0.ending == .outage) == isOutage }.map {
                Mark.NotedPoint(
                    Point(time($0), min(top, value($0) ?? top)), "\(name): heard after \($0.seconds.formattedDuration)")
            }
            guard !dots.isEmpty else { continue }
            marks.append(.notedDots(dots, pen))
            legend.append(.init(name, pen, .lineWithDots))
        }
        return Chart(
            title: title, x: Axis(secondsFrom: -span, to: span * 0.07, label: "time, to the last heartbeat"), y: y(top),
            marks: marks, legend: legend)
    }

    private var curve: Chart? {
        guard let curve = node.curve, let end = curve.last?.silenceSeconds, let level = node.levels.first else {
            return nil
        }
        guard let threshold = level.effectivePhi, let timeout = level.thresholdSeconds else { return nil }
        let top = max(1, 1.3 * threshold)
        let silence = node.node.silenceSeconds ?? 0
        let phi = node.node.phi ?? 0
        let now = "now: \(phi.formattedToThreeDigits) after \(silence.formattedDuration)"
        let marks: [Mark] = [
            .line([Point(0, threshold), Point(timeout, threshold), Point(timeout, 0)], .threshold),
            .line(curve.map { Point($0.silenceSeconds, $0.phi) }, .accent),
            .notedDots([Mark.NotedPoint(Point(min(silence, end), min(phi, top)), now)], .ink),
        ]
        return Chart(
            title: "φ against the silence", x: Axis(secondsFrom: 0, to: end, label: "time since the last heartbeat"),
            y: Axis(upTo: top, label: "φ"), marks: marks,
            legend: [
                .init("φ", .accent), .init("threshold \(threshold.formattedToThreeDigits)", .threshold),
                .init(now, .ink, .lineWithDots),
            ])
    }

    private var phi: Chart? {
        overTime("φ over time", value: \.phi, threshold: \.thresholdPhi, now: node.node.phi) {
            Axis(upTo: $0, label: "φ")
        }
    }

    private var share: Chart? {
        func percent(_ silence: Double?, _ timeout: Double?) -> Double? {
            timeout.map { 100 * (silence ?? 0) / max(1e-9, $0) }
        }
        return overTime(
            "Share of the timeout used", value: { percent($0.seconds, $0.timeout) }, threshold: { _ in 100 },
            now: percent(node.node.silenceSeconds, node.levels.first?.thresholdSeconds),
            y: { Axis(upTo: $0, label: "share", unit: " %") })
    }

    private var arrivals: Chart? {
        overTime(
            "Last arrivals", value: \.seconds, threshold: \.timeout, named: "timeout", now: node.node.silenceSeconds
        ) {
            Axis(secondsFrom: 0, to: $0, label: "gap before the arrival")
        }
    }

    private var distribution: Chart? {
        guard let start = histogram.bins.first?.range.lowerBound, let end = histogram.bins.last?.range.upperBound else {
            return nil
        }
        let (fewest, most) = (0.01, 2 * Double(all.count))
        var marks = histogram.bins.filter { $0.observed > 0 }.map {
            Mark.boxes([$0.range], from: fewest, to: Double($0.observed), .faint)
        }
        let fit = histogram.bins.compactMap { bin in
            bin.expected.map { Point((bin.range.lowerBound + bin.range.upperBound) / 2, max(1e-9, $0)) }
        }
        marks.append(.line(fit, .accent))
        var legend: [Chart.LegendEntry] = [.init("observed", .faint, .box), .init("fitted tail", .accent)]
        for (index, level) in node.levels.enumerated() {
            guard let timeout = level.thresholdSeconds, timeout <= end else { continue }
            marks.append(.line([Point(timeout, fewest), Point(timeout, most)], .other(1 + index)))
            legend.append(.init(level.name.escapingControls, .other(1 + index)))
        }
        return Chart(
            title: "Distribution of \(counted(all.count, "gap"))",
            x: Axis(secondsFrom: start, to: end, label: "gap between heartbeats"),
            y: Axis(
                .logarithmic, from: fewest, to: most, label: "gaps",
                ticks: Tick.logarithmic(from: fewest, to: most, label: \.formattedToThreeDigits)),
            marks: marks, legend: legend)
    }
}
