import PhiAccrual
import PhiCMath

/// The trade-off of one detector on one trace, over the range of its parameter: timeout against mistakes.
package struct ParetoCurve: Hashable, Sendable, Encodable {
    package struct Point: Hashable, Sendable, Encodable {
        /// The parameter in the syntax of the command line.
        package var parameter: String
        package var mistakes: Int
        /// Mistakes per heartbeat.
        package var rate: Double
        /// Mean of deadline − arrival that set it, in seconds.
        package var timeout: Double
        /// The number of gaps that the detector keeps; nil if it has no window.
        package var window: Int?
    }
    package var detector: String
    package var points: [Point]

    /// The shortest timeout among the points with at most this mistake rate, without interpolation.
    ///
    /// Points with a timeout of 0 are ignored. Such a detector suspects always, and makes one mistake that never ends.
    package func strictTimeout(atRate rate: Double) -> Double? {
        points.indices.lazy.filter { points[$0].rate <= rate && points[$0].timeout > 0 }.map { points[$0].timeout }
            .min()
    }

    /// The shortest timeout at this rate, with the points joined by straight lines in logarithms. This treats the
    /// parameter as if it had been tuned exactly.
    package func interpolatedTimeout(atRate rate: Double) -> Double? {
        var least = strictTimeout(atRate: rate) ?? .infinity
        for (a, b) in zip(points, points.dropFirst()) where a.timeout > 0 && b.timeout > 0 && a.window == b.window {
            guard (a.rate - rate) * (b.rate - rate) < 0 else { continue }
            // Zero mistakes have no logarithm; half a mistake replaces them.
            let floor =
                0.5
                * min(
                    a.mistakes > 0 ? a.rate / Double(a.mistakes) : 1, b.mistakes > 0 ? b.rate / Double(b.mistakes) : 1)
            let (from, to) = (log(max(a.rate, floor)), log(max(b.rate, floor)))
            guard from != to else { continue }
            let share = (log(rate) - from) / (to - from)
            least = min(least, exp(log(a.timeout) + (log(b.timeout) - log(a.timeout)) * min(1, max(0, share))))
        }
        return least.isFinite ? least : nil
    }

    /// - Parameter isMeasured: Whether the timeout must be that of a point.
    func timeout(atRate rate: Double, isMeasured: Bool) -> Double? {
        isMeasured ? strictTimeout(atRate: rate) : interpolatedTimeout(atRate: rate)
    }

    /// The part of the curve with the window that gives the shortest timeout at this rate.
    package func withBestWindow(atRate rate: Double) -> ParetoCurve {
        let parts = byWindow.map { (curve: $0, timeout: $0.interpolatedTimeout(atRate: rate) ?? .infinity) }
        return parts.min { $0.timeout < $1.timeout }?.curve ?? self
    }

    /// The points that no other point beats in both respects, whatever their windows.
    package var front: [Point] {
        var front: [Point] = []
        for point in points.sorted(by: { ($0.timeout, $0.rate) < ($1.timeout, $1.rate) })
        where point.rate < front.last?.rate ?? .infinity {
            front.append(point)
        }
        return front
    }

    private var byWindow: [ParetoCurve] {
        Dictionary(grouping: points) { $0.window ?? 0 }.sorted { $0.key < $1.key }.map {
            ParetoCurve(detector: detector, points: $0.value)
        }
    }
}

extension [ParetoCurve] {
    /// By name, the best window at this rate of each detector that has one.
    package func bestWindows(atRate rate: Double) -> [String: Int] {
        reduce(into: [:]) { $0[$1.detector] = $1.withBestWindow(atRate: rate).points.first?.window }
    }
}

/// The timeouts of all detectors at one mistake rate on one trace.
package struct ComparisonCell: Hashable, Sendable, Encodable {
    package var trace: String
    /// Mistakes per heartbeat.
    package var rate: Double
    /// Seconds; nil if no price reaches the rate.
    package var adaptive: Double?
    /// Timeout of the best baseline detector, in seconds. Both the detector and its parameter are chosen with hindsight
    /// for this cell.
    package var best: Double
    package var bestDetector: String
    /// Timeouts of the baseline detectors, in seconds, by name.
    package var baselines: [String: Double]
    /// The windows with which they reach these timeouts.
    package var windows: [String: Int] = [:]
    /// The ratios over bootstrap draws; nil until they are computed.
    package var resampled: BootstrapRatios?

    /// Adaptive ÷ best baseline timeout. Below 1 the adaptive detector is better than all baselines.
    package var ratio: Double? { adaptive.map { $0 / best } }

    package var bestTitle: String { DetectorRegistry.title(of: bestDetector, window: windows[bestDetector]) }

    package static let rates = [1e-1, 3e-2, 1e-2, 3e-3, 1e-3, 3e-4, 1e-4]
    /// A cell is judged only if at least this many mistakes are allowed. Fewer are not significant.
    package static let minMistakes = 20.0
    /// Number of heartbeats that a trace needs for its first cell.
    package static var minSamples: Int { Int((minMistakes / (rates.max() ?? 1)).rounded(.up)) }

    /// The rates that a trace with so many heartbeats can show.
    static func rates(for samples: Int) -> [Double] { rates.filter { $0 * Double(samples) >= minMistakes } }

    /// The cells of one trace. Each timeout is that of a parameter that was tried.
    package static func cells(trace: String, samples: Int, adaptive: ParetoCurve, baselines: [ParetoCurve])
        -> [ComparisonCell]
    {
        rates(for: samples).compactMap { rate in
            var cell = ComparisonCell(trace: trace, rate: rate, adaptive: adaptive, baselines: baselines)
            cell?.windows = baselines.bestWindows(atRate: rate)
            return cell
        }
    }

    /// Nil if no baseline detector reaches the rate.
    /// - Parameter isMeasured: False for a draw of the trace, for which the baselines were not tuned.
    init?(trace: String, rate: Double, adaptive: ParetoCurve, baselines: [ParetoCurve], isMeasured: Bool = true) {
        var timeouts: [String: Double] = [:]
        for curve in baselines { timeouts[curve.detector] = curve.timeout(atRate: rate, isMeasured: isMeasured) }
        guard let best = timeouts.min(by: { ($0.value, $0.key) < ($1.value, $1.key) }) else { return nil }
        (self.trace, self.rate, self.adaptive) = (trace, rate, adaptive.strictTimeout(atRate: rate))
        (self.best, self.bestDetector, self.baselines) = (best.value, best.key, timeouts)
    }
}

extension [ComparisonCell] {
    /// Geometric mean of adaptive ÷ best baseline; nil if the adaptive detector reaches no cell.
    package var geometricMean: Double? {
        let logs = compactMap(\.ratio).map(log)
        return logs.isEmpty ? nil : exp(logs.reduce(0, +) / Double(logs.count))
    }
    package var worst: ComparisonCell? { self.max { ($0.ratio ?? .infinity) < ($1.ratio ?? .infinity) } }

    /// Geometric mean of adaptive ÷ one baseline detector.
    package func geometricMean(against detector: String) -> Double? {
        let logs = compactMap { cell in
            cell.adaptive.flatMap { adaptive in cell.baselines[detector].map { log(adaptive / $0) } }
        }
        return logs.isEmpty ? nil : exp(logs.reduce(0, +) / Double(logs.count))
    }
}
