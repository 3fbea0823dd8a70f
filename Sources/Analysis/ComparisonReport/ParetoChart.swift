import PhiAccrual
import PhiArrivalReport
import PhiCharts
import PhiComparison
import PhiEvents

/// The trade-off of each detector on one trace: mistake rate against mean timeout.
enum ParetoChart {
    static func chart(_ diagnostics: TraceDiagnostics) -> Chart? {
        let curves = diagnostics.curves
        guard let range = Range(curves, samples: diagnostics.samples) else { return nil }
        let label = "mean timeout after the last heartbeat"
        let x =
            range.longest < 3 * range.shortest
            ? Axis(secondsFrom: range.shortest, to: range.longest, label: label)
            : Axis(
                .logarithmic, from: range.shortest, to: range.longest, label: label,
                ticks: Tick.durations(from: range.shortest, to: range.longest, about: 9, label: NumberFormatting.tick))
        let shares = Tick.logarithmic(from: range.fewest * 3, to: 1, label: NumberFormatting.share)
        let y = Axis(
            .logarithmic, from: range.fewest, to: range.most, label: "false suspicions per heartbeat",
            ticks: [Tick(range.fewest, "none", hasLine: false)] + shares)

        var marks: [Mark] = []
        for curve in curves.dropFirst().reversed() {
            let points = curve.front.map { Point($0.timeout, max($0.rate, range.fewest)) }
            let pen = DetectorStyles.pen(of: curve.detector)
            marks += [.line(points, pen), .dots(points, pen)]
        }
        if let adaptive = curves.first {
            let pen = DetectorStyles.pen(of: adaptive.detector)
            let noted = adaptive.points.map { point in
                Mark.NotedPoint(
                    Point(point.timeout, max(point.rate, range.fewest)),
                    "\(NumberFormatting.parameter(point.parameter)): \(point.timeout.formattedDuration), \(NumberFormatting.share(point.rate)) "
                        + "(\(point.mistakes) false suspicions)")
            }
            marks += [.line(staircase(adaptive, range), pen), .notedDots(noted, pen)]
            let shown = noted.filter { (range.shortest...range.longest).contains($0.point.x) }.sorted {
                $0.point.x < $1.point.x
            }
            if !shown.isEmpty { marks.append(.namedDot(shown[shown.count / 2], name: "Phi's curve", pen)) }
        }
        return Chart(
            title: "Mean timeout and rate of false suspicions of each detector on the trace \(diagnostics.name.shown)",
            x: x, y: y,
            marks: marks,
            legend: curves.enumerated().map { number, curve in
                .init(
                    number == 0 ? "Phi" : DetectorRegistry.title(of: curve.detector),
                    DetectorStyles.pen(of: curve.detector),
                    number == 0 ? .lineWithDots : .line)
            }, plotHeight: 280)
    }

    /// The timeout needed for each rate, without interpolation between points.
    private static func staircase(_ curve: ParetoCurve, _ range: Range) -> [Point] {
        var corners: [Point] = []
        var rate = range.most
        for point in curve.points.sorted(by: { ($0.timeout, $0.rate) < ($1.timeout, $1.rate) }) {
            let reached = max(point.rate, range.fewest)
            guard reached < rate, point.timeout > 0 else { continue }
            corners += [Point(point.timeout, rate), Point(point.timeout, reached)]
            rate = reached
        }
        // A longer timeout is no worse, so the last step extends to the right edge.
        if let last = corners.last { corners.append(Point(max(last.x, range.longest), last.y)) }
        return corners
    }

    /// The displayed range of timeouts and rates.
    private struct Range {
        let shortest: Double
        let longest: Double
        let most = 1.0
        /// Zero mistakes have no logarithm; half a mistake replaces them.
        let fewest: Double

        init?(_ curves: [ParetoCurve], samples: Int) {
            fewest = 0.5 / Double(max(1, samples))
            let shortest = curves.compactMap { $0.strictTimeout(atRate: 0.3) }.filter { $0 > 0 }.min()
            // The axis ends somewhat beyond the point where mistakes become too rare to judge by, but not beyond the
            // point where every detector has reached its minimum.
            let rarest = ComparisonCell.minMistakes / Double(max(1, samples))
            let judged = curves.compactMap { $0.strictTimeout(atRate: rarest) }.filter { $0 > 0 }.min()
            let ends = curves.compactMap { curve in
                curve.points.map(\.rate).min().flatMap(curve.strictTimeout)
            }
            guard let shortest, let last = ends.max() else { return nil }
            // On a LAN, all that happens within a few percent of the interval.
            let width = max(shortest / 1000, min(last - shortest, 4 * ((judged ?? last) - shortest)))
            (self.shortest, longest) = (shortest - min(shortest, width) / 10, shortest + width * 1.1)
        }
    }
}
