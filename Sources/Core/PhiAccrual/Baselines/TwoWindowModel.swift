import PhiBinaryCoding

/// The two-windows detector, 2W-FD: Chen's with a short and a long window. The later of the two expected arrivals
/// counts.
///
/// The short window follows a sudden change of delay at once. The long window keeps the timeout up where the network is
/// calm. With two equal windows it is `ChenModel`. It has no φ.
///
/// Differences from the paper: only fresh heartbeats count, and an unknown interval is learned (`SendingInterval`).
///
/// Source: Tomsic, Sens, Garcia, Arantes and Sopena, “2W-FD: a failure detector algorithm with QoS”, IPDPS 2015, with
/// the windows of 1 and 1000 that the authors chose.
package struct TwoWindowModel: TunableBaseline {
    package struct Parameters: DetectorParameters {
        /// n₁: number of arrivals in the short window.
        package var n1 = 1
        /// n₂: number of arrivals in the long window.
        package var n2 = 1000
        /// Δto: time allowed after the later expected arrival. The authors derive it from a required quality of
        /// service, as Chen et al. derive α.
        package var margin = Duration.milliseconds(100)
        /// Δi: the sender's interval; nil: as announced, otherwise learned.
        package var interval: Duration?
        package init() {}

        package typealias Model = TwoWindowModel
        package static let detectorName = "two-window"
        package static let named: [NamedParameter<Self>] = [
            .window("n1", \.n1, atLeast: 1),
            .window("n2", \.n2, atLeast: 1),
            .duration("margin", \.margin),
            .duration("interval", \.interval, orNil: "auto"),
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<TwoWindowModel> }
    /// The margin decides when to suspect, not the policy.
    package static let usesPolicy = false

    private var short: ExpectedArrival
    private var long: ExpectedArrival
    private let margin: Double  // ns

    package init(_ parameters: Parameters) {
        precondition(parameters.areAllowed, "\(parameters)")
        short = ExpectedArrival(window: parameters.n1, interval: parameters.interval)
        long = ExpectedArrival(window: parameters.n2, interval: parameters.interval)
        margin = Self.tuned(in: parameters)
    }
    package static func tuned(in parameters: Parameters) -> Double { Double(parameters.margin.nanoseconds) }

    package mutating func begin(announcedInterval: Nanoseconds) {
        short.begin(announcedInterval: announcedInterval)
        long.begin(announcedInterval: announcedInterval)
    }
    package mutating func observe(_ arrival: Arrival) {
        short.observe(arrival)
        long.observe(arrival)
    }

    @inline(always) private var expected: Double? {
        guard let short = short.timeout, let long = long.timeout else { return nil }
        return max(short, long)
    }
    @inline(always) package func timeout(under rule: Double?) -> Nanoseconds? {
        expected.map { Int64(saturatingRoundedUp: $0 + (rule ?? margin)) }
    }
    package func phi(after silence: Nanoseconds) -> Double? { nil }
    package var expectedGap: Nanoseconds? { expected.map { Int64(saturating: $0) } }
    package var samples: Int { max(short.samples, long.samples) }
}

extension TwoWindowModel {
    package static let stateVersion = "two-window/1"

    package func write(to writer: inout BinaryWriter) {
        short.write(to: &writer)
        long.write(to: &writer)
    }
    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        short = try ExpectedArrival(window: parameters.n1, interval: parameters.interval, from: &reader)
        long = try ExpectedArrival(window: parameters.n2, interval: parameters.interval, from: &reader)
    }
}
