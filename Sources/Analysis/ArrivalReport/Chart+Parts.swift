import PhiCharts
import PhiEvaluation
import PhiEvents

// What the charts of the live page, of a replay, and of a comparison share.

extension Axis {
    /// A linear axis with round durations.
    package init(secondsFrom from: Double, to: Double, label: String) {
        let unit = [86_400, 3600, 60, 1, 1e-3, 1e-6].first { to - from > 2.5 * $0 } ?? 1e-9
        let ticks = Tick.linear(from: from / unit, to: to / unit, about: 8) { _ in "" }.map { $0.value * unit }
        self.init(.linear, from: from, to: to, label: label, ticks: Tick.distinctDurations(ticks))
    }

    init(upTo highest: Double, label: String, unit: String = "") {
        self.init(
            .linear, from: 0, to: highest, label: label,
            ticks: Tick.linear(from: 0, to: highest) { $0.formattedToThreeDigits + unit })
    }
}

extension Tick {
    /// Ticks at ascending seconds. Close ones get as many digits as they need: on a LAN, timeouts of a second differ by milliseconds.
    fileprivate static func distinctDurations(_ values: [Double]) -> [Tick] {
        guard let step = zip(values.dropFirst(), values).map(-).min(), let last = values.last, step < last / 100 else {
            let areMinutes = values.allSatisfy { abs($0.remainder(dividingBy: 30)) < 1e-6 }
            return values.map {
                Tick($0, $0 == 0 ? "0" : areMinutes ? NumberFormatting.tick($0) : $0.formattedDuration)
            }
        }
        let (scale, unit) = last < 1 ? (1e3, "ms") : (1, "s")
        let decimals = [1, 0.1, 0.01, 1e-3, 1e-4, 1e-5].count { step * scale < $0 * 0.99 }
        return values.map { Tick($0, "\(($0 * scale).decimals(decimals)) \(unit)") }
    }
}

extension Chart {
    /// The axes for promised against observed shares, with the band in which φ counts as calibrated.
    package init(title: String, forCalibrations points: [Calibration], downTo fewest: Double) {
        let lowest = max(fewest * 0.3, points.map(\.observedShare).min().map { $0 * 0.5 } ?? 0)
        let x = Axis(
            .logarithmic, from: fewest * 0.8, to: 1, label: "predicted share of gaps that reach a φ, 10^−φ",
            ticks: Tick.logarithmic(from: fewest * 0.8, to: 1, about: 4, label: NumberFormatting.share))
        let y = Axis(
            .logarithmic, from: lowest, to: 1, label: "observed share of gaps that reach that φ",
            ticks: Tick.logarithmic(from: lowest, to: 1, label: NumberFormatting.share))
        let (ends, factor) = ([x.lower, 1], Calibration.tolerance)
        let band = ends.map { Point($0, $0 * factor) } + ends.reversed().map { Point($0, $0 / factor) }
        self.init(
            title: title, x: x, y: y, marks: [.area(band, .faint), .line(ends.map { Point($0, $0) }, .faint)],
            legend: [.init("within ±0.3", .faint, .box)])
    }

    /// The calibration of one detector; nil without points.
    init?(_ points: [Calibration]) {
        guard let last = points.last else { return nil }
        self.init(title: "Calibration of φ", forCalibrations: points, downTo: min(0.05, last.promisedShare))
        let noted = points.map(Mark.NotedPoint.init)
        marks += [.line(noted.map(\.point), .accent), .notedDots(noted, .accent)]
    }

    /// As wide as the page. A narrow window shows the usual chart instead, whose text stays readable.
    package func wideFigure(_ caption: String? = nil) -> Markup {
        var wide = self
        wide.width = 1100
        return
            "<figure class=\"whole\"><figcaption>\(caption ?? title)</figcaption>\n<div class=\"broad\">\(wide.svg)</div><div class=\"narrow\">\(svg)</div></figure>\n"
    }

    /// - Parameter caption: By default the title.
    package func figure(_ caption: String? = nil) -> Markup {
        "<figure><figcaption>\(caption ?? title)</figcaption>\n\(svg)</figure>\n"
    }
}

extension Mark.NotedPoint {
    package init(_ point: Calibration) {
        self.init(
            Point(point.promisedShare, point.observedShare),
            "φ = \(point.phi): predicted \(NumberFormatting.share(point.promisedShare)), observed \(NumberFormatting.share(point.observedShare))"
        )
    }
}

extension Pen {
    static let threshold = Pen.other(1)
    static let mistake = Pen.other(7)
    static let outage = Pen.ink
}
