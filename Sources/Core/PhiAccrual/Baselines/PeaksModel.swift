import PhiBinaryCoding
import PhiCMath

/// The best simple rule that we know: the timeout grows with two peaks of lateness, of which one fades quickly and one slowly.
///
/// A gap's *lateness* is its excess over the interval, in intervals. A *peak* is the highest lateness so far, and halves after a
/// number of heartbeats. The timeout, in intervals, is `factor · (1 + recent)^0.67 · (1 + lasting)^0.25`, within fixed bounds.
///
/// It has no φ, and no published source. Its exponents were fitted to the recordings of networks, as Phi's own model was.
package struct PeaksModel: TunableBaseline {
    package struct Parameters: DetectorParameters {
        package var factor = 3.0
        /// The bounds of the timeout, in intervals. As in Phi's default policy, the maximum is never below 3 s.
        package var minimum = 3.2
        package var maximum = 15.0
        /// The sender's interval; nil: as announced, otherwise learned.
        package var interval: Duration?
        package init() {}

        package typealias Model = PeaksModel
        package static let detectorName = "peaks"
        package static let named: [NamedParameter<Self>] = [
            .number("factor", \.factor, in: 0.001...1000), .number("minimum", \.minimum, in: 0...1e6),
            .number("maximum", \.maximum, in: 0.001...1e6), .duration("interval", \.interval, orNil: "auto"),
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<PeaksModel> }
    /// The parameters decide when to suspect, not the policy.
    package static let usesPolicy = false

    /// Lateness counts only within this range, so that an outage fades in a bounded time.
    private static let latenessRange = 0.001...60.0
    /// What remains of a peak after one heartbeat. The peaks halve after 32 and after 2,048 heartbeats.
    private static let recentDecay = pow(0.5, 1.0 / 32)
    private static let lastingDecay = pow(0.5, 1.0 / 2048)
    private static let lowestMaximum = 3e9  // ns

    private let parameters: Parameters
    private var interval: SendingInterval
    /// The present value of `interval`, in nanoseconds. A comparison reads it many times for each heartbeat.
    private var unit: Double?
    private var recentPeak = latenessRange.lowerBound
    private var lastingPeak = latenessRange.lowerBound
    /// The factors by which the two peaks lengthen the timeout.
    private var recentGrowth = 1.0
    private var lastingGrowth = 1.0
    package private(set) var samples = 0

    package init(_ parameters: Parameters) {
        precondition(parameters.areAllowed, "\(parameters)")
        self.parameters = parameters
        interval = SendingInterval(given: parameters.interval)
        fit()
    }
    package static func tuned(in parameters: Parameters) -> Double { parameters.factor }

    package mutating func begin(announcedInterval: Nanoseconds) {
        interval.begin(announcedInterval: announcedInterval)
        fit()
    }

    package mutating func observe(_ arrival: Arrival) {
        interval.observe(arrival)
        let intervals = Double(arrival.gap) / max(1, interval.nanoseconds ?? 0)
        let lateness = min(max(intervals - 1, Self.latenessRange.lowerBound), Self.latenessRange.upperBound)
        recentPeak = max(lateness, recentPeak * Self.recentDecay)
        lastingPeak = max(lateness, lastingPeak * Self.lastingDecay)
        samples = min(samples + 1, Int(Int32.max))
        fit()
    }

    private mutating func fit() {
        unit = interval.nanoseconds
        recentGrowth = pow(1 + recentPeak, 0.67)
        lastingGrowth = pow(1 + lastingPeak, 0.25)
    }

    @inline(always) package func timeout(under rule: Double?) -> Nanoseconds? {
        guard let interval = unit else { return nil }
        let wanted = (rule ?? parameters.factor) * recentGrowth * lastingGrowth
        let maximum = max(parameters.maximum * interval, Self.lowestMaximum)
        return Int64(saturating: min(max(wanted, parameters.minimum) * interval, maximum))
    }
    package func phi(after silence: Nanoseconds) -> Double? { nil }
    package var expectedGap: Nanoseconds? { interval.nanoseconds.map { Int64(saturating: $0) } }
}

extension PeaksModel {
    package static let stateVersion = "peaks/1"

    package func write(to writer: inout BinaryWriter) {
        interval.write(to: &writer)
        writer.write(recentPeak)
        writer.write(lastingPeak)
        writer.write(Int32(samples))
    }

    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        interval = try SendingInterval(given: parameters.interval, from: &reader)
        recentPeak = try reader.double(in: Self.latenessRange)
        lastingPeak = try reader.double(in: Self.latenessRange)
        samples = Int(try reader.integer(in: 0...Int32.max))
        fit()
    }
}
