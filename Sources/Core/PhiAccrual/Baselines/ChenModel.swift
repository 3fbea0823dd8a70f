import PhiBinaryCoding

/// The detector of Chen, Toueg and Aguilera for unsynchronised clocks, NFD-E: a constant margin after the expected
/// arrival.
///
/// The last arrivals and their sequence numbers give the expected arrival EA of the next heartbeat. The node is
/// suspected at `EA + α`. Losses and bursts do not lengthen the timeout, because the sequence numbers carry the
/// schedule. A sender without a steady period defeats it. It has no φ.
///
/// Differences from the paper: only fresh heartbeats count (theirs also used late ones in the mean), and an unknown
/// interval is learned (`SendingInterval`).
///
/// Source: Chen, Toueg and Aguilera, “On the quality of service of failure detectors”, IEEE Transactions on Computers
/// 51(5), 2002, algorithm NFD-E in the part on unsynchronised clocks; their simulations use the last 32 heartbeats.
package struct ChenModel: TunableBaseline {
    package struct Parameters: DetectorParameters {
        /// n: number of arrivals in the window.
        package var window = 32
        /// α: time allowed after the expected arrival. The authors derive it from a required quality of service.
        package var alpha = Duration.milliseconds(100)
        /// η: the sender's interval; nil: as announced, otherwise learned.
        package var interval: Duration?
        package init() {}

        package typealias Model = ChenModel
        package static let detectorName = "chen"
        package static let named: [NamedParameter<Self>] = [
            .window("window", \.window, atLeast: 1),
            .duration("alpha", \.alpha),
            .duration("interval", \.interval, orNil: "auto"),
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<ChenModel> }
    /// α decides when to suspect, not the policy.
    package static let usesPolicy = false

    private var expected: ExpectedArrival
    private let alpha: Double  // ns

    package init(_ parameters: Parameters) {
        precondition(parameters.areAllowed, "\(parameters)")
        expected = ExpectedArrival(window: parameters.window, interval: parameters.interval)
        alpha = Self.tuned(in: parameters)
    }
    package static func tuned(in parameters: Parameters) -> Double { Double(parameters.alpha.nanoseconds) }

    package mutating func begin(announcedInterval: Nanoseconds) { expected.begin(announcedInterval: announcedInterval) }
    package mutating func observe(_ arrival: Arrival) { expected.observe(arrival) }

    @inline(always) package func timeout(under rule: Double?) -> Nanoseconds? {
        expected.timeout.map { Int64(saturatingRoundedUp: $0 + (rule ?? alpha)) }
    }
    package func phi(after silence: Nanoseconds) -> Double? { nil }
    package var expectedGap: Nanoseconds? { expected.timeout.map { Int64(saturating: $0) } }
    package var samples: Int { expected.samples }
}

extension ChenModel {
    package static let stateVersion = "chen/1"

    package func write(to writer: inout BinaryWriter) { expected.write(to: &writer) }
    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        expected = try ExpectedArrival(window: parameters.window, interval: parameters.interval, from: &reader)
    }
}
