import PhiBinaryCoding

/// The rule that a sceptic would write instead of a failure detector: a multiple of the longest recent gap, within fixed bounds.
///
/// It has no φ, and no published source. It is here because it is hard to beat.
package struct LongestModel: TunableBaseline {
    package struct Parameters: DetectorParameters {
        /// Number of gaps in the window.
        package var window = 200
        package var factor = 2.0
        /// The bounds of the timeout, in intervals.
        package var minimum = 3.2
        package var maximum = 40.0
        package init() {}

        package typealias Model = LongestModel
        package static let detectorName = "longest"
        package static let named: [NamedParameter<Self>] = [
            .window("window", \.window, atLeast: 1), .number("factor", \.factor, in: 0.001...1000),
            .number("minimum", \.minimum, in: 0...1e6), .number("maximum", \.maximum, in: 0.001...1e6),
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<LongestModel> }
    /// The parameters decide when to suspect, not the policy.
    package static let usesPolicy = false

    private let parameters: Parameters
    private var interval = SendingInterval(given: nil)
    /// The present value of `interval`, in nanoseconds. A comparison reads it many times for each heartbeat.
    private var unit: Double?
    private var gaps: [Int64]  // ns; a ring, zero where nothing was written yet
    private var next = 0
    private var longest: Int64 = 0  // ns
    package private(set) var samples = 0

    package init(_ parameters: Parameters) {
        precondition(parameters.areAllowed, "\(parameters)")
        self.parameters = parameters
        gaps = Array(repeating: 0, count: parameters.window)
    }
    package static func tuned(in parameters: Parameters) -> Double { parameters.factor }

    package mutating func begin(announcedInterval: Nanoseconds) {
        interval.begin(announcedInterval: announcedInterval)
        unit = interval.nanoseconds
    }

    package mutating func observe(_ arrival: Arrival) {
        interval.observe(arrival)
        unit = interval.nanoseconds
        insert(arrival.gap)
    }

    private mutating func insert(_ gap: Int64) {
        let leaving = exchange(&gaps[next], with: gap)
        next = (next + 1) % gaps.count
        samples = min(samples + 1, gaps.count)
        longest = leaving == longest && gap < longest ? gaps.reduce(0, max) : max(longest, gap)
    }

    @inline(always) package func timeout(under rule: Double?) -> Nanoseconds? {
        unit.map { interval in
            let wanted = max((rule ?? parameters.factor) * Double(longest), parameters.minimum * interval)
            return Int64(saturating: min(wanted, parameters.maximum * interval))
        }
    }
    package func phi(after silence: Nanoseconds) -> Double? { nil }
    package var expectedGap: Nanoseconds? { interval.nanoseconds.map { Int64(saturating: $0) } }
}

extension LongestModel {
    package static let stateVersion = "longest/1"

    package func write(to writer: inout BinaryWriter) {
        interval.write(to: &writer)
        writer.write(UInt32(samples))
        for gap in (gaps[next...] + gaps[..<next]).suffix(samples) { writer.write(gap) }
    }

    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        interval = try SendingInterval(given: nil, from: &reader)
        unit = interval.nanoseconds
        for _ in 0..<(try reader.integer(UInt32.self)) { insert(try reader.integer(in: 0...Int64.max)) }
    }
}
