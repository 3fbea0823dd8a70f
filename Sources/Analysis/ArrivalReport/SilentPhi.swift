import PhiAccrual
import PhiEvaluation

/// The highest φ of the suspected nodes over time. Its size depends on the number of nodes, and not on the length of the trace.
package struct SilentPhi {
    private var open: [String: SilenceCurve] = [:]
    /// The instant at which period 0 begins, in nanoseconds.
    private var origin: Int64?
    /// In seconds. It doubles when the periods are used up.
    private var periodLength = 1e-3
    private var highest: [Int: Double] = [:]

    private static let maxPeriods = 512.0

    package mutating func apply(_ change: SilenceCurve.Change) {
        switch change {
        case .begins(let node, let curve): open[node] = curve
        case .ends(let node, let end): if let curve = open.removeValue(forKey: node) { add(curve, until: end) }
        }
    }

    /// In order of time.
    /// - Parameter end: The end of the input, until which the open silences last.
    func values(until end: Int64) -> [(instant: Int64, phi: Double)] {
        var whole = self
        for curve in open.values.sorted(by: { $0.start < $1.start }) { whole.add(curve, until: end) }
        return whole.highest.sorted { $0.key < $1.key }.map { period, phi in
            let offset = Int64(saturating: Double(period) * whole.periodLength * 1e9)
            return ((whole.origin ?? 0).addingSaturated(offset), phi)
        }
    }

    private mutating func add(_ curve: SilenceCurve, until end: Int64) {
        let origin = origin ?? curve.start
        self.origin = origin
        let from = curve.start.subtractingSaturated(origin).seconds
        let to = end.subtractingSaturated(origin).seconds
        guard from < to else { return }
        while max(-from, to) / periodLength >= Self.maxPeriods {
            periodLength *= 2
            highest = Dictionary(highest.map { ($0.key >> 1, $0.value) }, uniquingKeysWith: max)
        }
        for period in Int((from / periodLength).rounded(.down))...Int((to / periodLength).rounded(.down)) {
            let silence = min(to, Double(period + 1) * periodLength) - from
            highest[period] = max(highest[period] ?? 0, curve.phi(after: silence))
        }
    }
}
