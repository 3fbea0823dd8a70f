import PhiAccrual
import PhiCMath

/// How often something happens to a node, with what is known of its uncertainty.
package struct EventRate: Hashable, Sendable {
    /// Events in the simulation.
    package let count: Int
    /// Events per node and month of 30 days.
    package let perMonth: Double
    /// Limits of the 95 % confidence interval of `perMonth`.
    package let low, high: Double

    static let month = 30 * 86_400.0  // s

    /// - Parameters:
    ///   - time: Simulated seconds, summed over nodes; above 0.
    ///   - coverage: Seconds that the data behind the simulation covers. If these are fewer, the simulation repeated itself, and its
    ///     count is worth less.
    ///
    /// The limits are Byar's approximation of those of a Poisson mean, which also holds for fractions of an event. Source: Breslow and
    /// Day, “Statistical methods in cancer research”, volume II, IARC 1987, section 2.3.
    package init(_ count: Int, in time: Double, coverage: Double) {
        let known = min(time, coverage)
        let events = Double(count) * known / time
        func limit(_ events: Double, _ deviations: Double) -> Double {
            guard events > 0 else { return 0 }
            let root = 1 - 1 / (9 * events) + deviations / (3 * events.squareRoot())
            return events * pow(max(0, root), 3) / known * Self.month
        }
        self.count = count
        perMonth = Double(count) / time * Self.month
        (low, high) = (limit(events, -1.959964), limit(events + 1, 1.959964))
    }
}

extension EventRate: CustomStringConvertible {
    /// The rate per month, with its interval. A single event says too little for a rate, so it gives only the interval.
    package var description: String {
        let rate = count == 1 ? "unknown" : perMonth.formattedToThreeDigits
        return "\(rate) (\(low.formattedToThreeDigits) … \(high.formattedToThreeDigits))"
    }
}
