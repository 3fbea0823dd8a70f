import PhiBinaryCoding

/// The accrual detector of the original paper: gaps follow a normal distribution fitted to the most recent ones.
///
/// `φ(t) = −log₁₀ P(gap > t)` with the window's mean and standard deviation. It departs from the paper in two points:
/// - The standard deviation has a floor, as a share of the mean gap. On a quiet machine the learned deviation is
///   microseconds, and one hiccup of the scheduler would cause a suspicion.
/// - The first known interval (announced, otherwise the first gap) enters as two pseudo-gaps, a quarter of it below and
///   above, so that the first deadlines are wide. Akka does the same. The paper waits for a full window, but a node can
///   crash after its first heartbeat. The pseudo-gaps stay until the window is full.
///
/// Source: Hayashibara, Défago, Yared, Katayama, “The φ accrual failure detector”, SRDS 2004, section 3.
package struct NormalModel: BaselineModel {
    package struct Parameters: DetectorParameters {
        /// Number of gaps in the window.
        package var window = 1000
        /// Minimum standard deviation, as a share of the mean gap.
        package var floor = 0.1
        package init() {}
        package init(window: Int = 1000, floor: Double = 0.1) {
            self.window = window
            self.floor = floor
        }

        package typealias Model = NormalModel
        package static let detectorName = "normal"
        package static let named: [NamedParameter<Self>] = [
            .window("window", \.window), .number("floor", \.floor, in: 0...100),
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<NormalModel> }
    /// Number of standard deviations beyond the mean at which φ reaches the policy's threshold.
    package typealias LevelRule = Double

    package static let usesPolicy = true

    private var window: ArrivalWindow
    private let floor: Double
    private var observed = 0
    private var mean: Double?  // ns; of the window, cached so that reading it costs nothing
    private var deviation = 0.0  // ns, above 0 whenever there is a mean

    package init(_ parameters: Parameters) {
        window = ArrivalWindow(capacity: parameters.window)
        floor = parameters.floor
    }

    package static func levelRule(for policy: Policy) -> Double {
        NormalTail.quantile(phi: policy.phiThreshold)
    }

    package mutating func begin(announcedInterval: Nanoseconds) {
        if announcedInterval > 0 { addPseudoGaps(announcedInterval) }
    }

    package mutating func observe(_ arrival: Arrival) {
        addPseudoGaps(arrival.gap)
        if window.count == 0 { return }  // heartbeats with equal timestamps give no information about the interval
        window.insert(arrival.gap)
        observed += 1
        fit()
    }

    private mutating func addPseudoGaps(_ interval: Int64) {
        guard window.count == 0, interval > 0 else { return }
        window.insert(interval - interval / 4)
        window.insert(interval.addingSaturated(interval / 4))
        fit()
    }

    private mutating func fit() {
        guard let mean = window.mean, let variance = window.variance else { return }
        self.mean = mean
        // At least one nanosecond: if all timestamps are equal, deviation and mean are both 0.
        deviation = max(1, max(floor * mean, variance.squareRoot()))
    }

    @inline(always) package func timeout(under margin: Double) -> Nanoseconds? {
        mean.map { Int64(saturatingRoundedUp: $0 + margin * deviation) }
    }

    package func phi(after silence: Nanoseconds) -> Double? {
        mean.map { max(0, -NormalTail.logSurvival((Double(silence) - $0) / deviation) / ln10) }
    }

    package var expectedGap: Nanoseconds? { mean.map { Int64(saturating: $0) } }
    package var samples: Int { min(observed, window.count) }
}

extension NormalModel {
    package static let stateVersion = "normal/1"

    package func write(to writer: inout BinaryWriter) {
        window.write(to: &writer)
        writer.write(observed)
    }
    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        window = try ArrivalWindow(capacity: parameters.window, from: &reader)
        observed = try reader.tally()
        fit()
    }
}
