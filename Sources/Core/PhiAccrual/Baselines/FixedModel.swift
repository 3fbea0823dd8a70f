import PhiBinaryCoding

/// The detector that learns nothing: it suspects a node after a fixed silence.
///
/// Most systems have it, and it is hard to beat where nothing varies. Akka calls it `DeadlineFailureDetector`,
/// Hazelcast `deadline` (60 s, its default), Chen et al. the simple algorithm, SFD. It has no φ.
package struct FixedModel: TunableBaseline {
    package struct Parameters: DetectorParameters {
        /// The silence after which a node is suspected.
        package var timeout = Duration.seconds(3)
        package init() {}

        package typealias Model = FixedModel
        package static let detectorName = "fixed"
        package static let named: [NamedParameter<Self>] = [
            .duration("timeout", \.timeout, atLeast: .nanoseconds(1))
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<FixedModel> }
    /// The timeout decides when to suspect, not the policy.
    package static let usesPolicy = false

    private let timeout: Int64  // ns
    private var interval = SendingInterval(given: nil)  // only used by `expectedGap`

    package init(_ parameters: Parameters) {
        precondition(parameters.areAllowed, "\(parameters)")
        timeout = Self.tuned(in: parameters)
    }
    package static func tuned(in parameters: Parameters) -> Nanoseconds { parameters.timeout.nanoseconds }

    package mutating func begin(announcedInterval: Nanoseconds) { interval.begin(announcedInterval: announcedInterval) }
    package mutating func observe(_ arrival: Arrival) { interval.observe(arrival) }

    @inline(always) package func timeout(under rule: Nanoseconds?) -> Nanoseconds? { rule ?? timeout }
    package func phi(after silence: Nanoseconds) -> Double? { nil }
    package var expectedGap: Nanoseconds? { interval.nanoseconds.map { Int64(saturating: $0) } }
    package var samples: Int { 0 }
}

extension FixedModel {
    package static let stateVersion = "fixed/1"

    package func write(to writer: inout BinaryWriter) { interval.write(to: &writer) }
    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        interval = try SendingInterval(given: nil, from: &reader)
    }
}
