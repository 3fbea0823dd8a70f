import PhiBinaryCoding
import PhiCMath

/// The detector of Satzger et al.: it assumes no distribution and uses the gaps in its window directly.
///
/// The suspicion level is the share of these gaps that the silence, times a scaling factor, has reached. A node is
/// suspected when that share reaches a threshold. No deadline can lie beyond the longest gap in the window divided by
/// the factor.
///
/// Differences from the paper:
/// - φ is computed from their share, `−log₁₀(1 − share)`, with one longer pseudo-gap added. With n gaps it stops at
///   log₁₀(n + 1), where their level is 1, certainty.
/// - Before the first gap, the interval that a sender announces takes its place.
///
/// Each heartbeat costs one insertion into `SortedGaps`.
///
/// Source: Satzger, Pietzowski, Trumler and Ungerer, “A new adaptive accrual failure detector for dependable
/// distributed systems”, SAC 2007; the scaling factor as in aholstenson/adaptive-accrual-failure-detector
/// (`src/index.ts`), which follows that paper with 1,000 gaps and 0.9.
package struct EmpiricalModel: TunableBaseline {
    package struct Parameters: DetectorParameters {
        /// Number of gaps in the window.
        package var window = 1000
        /// Share of gaps at which a node is suspected. The authors leave it to the application.
        package var threshold = 0.99
        /// Factor of a silence before the comparison: below 1 it leaves a proportional margin.
        package var scalingFactor = 0.9
        package init() {}

        package typealias Model = EmpiricalModel
        package static let detectorName = "empirical"
        package static let named: [NamedParameter<Self>] = [
            .window("window", \.window, atLeast: 1),
            .number("threshold", \.threshold, in: 0...1),
            .number("scaling-factor", \.scalingFactor, in: 0.001...1000),
        ]
        package func makeModels(levels: Int) -> any Models { Table(table: ModelTable(self, levels: levels)) }
    }
    private struct Table: CompiledTable { var table: ModelTable<EmpiricalModel> }
    /// The share decides when to suspect, not the policy.
    package static let usesPolicy = false

    private var gaps: SortedGaps
    private let threshold: Double
    private let factor: Double
    private var observed = 0

    package init(_ parameters: Parameters) {
        precondition(parameters.areAllowed, "\(parameters)")
        gaps = SortedGaps(capacity: parameters.window)
        threshold = parameters.threshold
        factor = parameters.scalingFactor
    }
    package static func tuned(in parameters: Parameters) -> (threshold: Double, factor: Double) {
        (parameters.threshold, parameters.scalingFactor)
    }

    package mutating func begin(announcedInterval: Nanoseconds) {
        if announcedInterval > 0, gaps.count == 0 { gaps.insert(announcedInterval) }
    }
    package mutating func observe(_ arrival: Arrival) {
        gaps.insert(arrival.gap)
        observed += 1
    }

    /// The share of gaps that a silence has reached changes only at the end of a gap divided by the factor.
    @inline(always) package func timeout(under rule: (threshold: Double, factor: Double)?) -> Nanoseconds? {
        guard gaps.count > 0 else { return nil }
        let (threshold, factor) = rule ?? (threshold, factor)
        let count = Double(gaps.count)
        let rank = Int64.first(near: threshold * count) { Double($0) / count >= threshold }
        guard rank > 0 else { return 0 }
        let gap = gaps.gap(rank: min(Int(rank), gaps.count))
        return .first(near: Double(gap) / factor) { Self.scaled($0, by: factor) >= gap }
    }
    package func phi(after silence: Nanoseconds) -> Double? {
        guard gaps.count > 0 else { return nil }
        let longer = gaps.count - gaps.countAtMost(Self.scaled(max(0, silence), by: factor))
        return max(0, log10(Double(gaps.count + 1) / Double(longer + 1)))
    }
    @inline(always) private static func scaled(_ silence: Int64, by factor: Double) -> Int64 {
        let product = Double(silence) * factor
        // Both round down, but `rounded` calls the C library.
        return product >= 0 && product < 0x1p62 ? Int64(product) : Int64(saturating: product.rounded(.down))
    }

    /// The median gap.
    package var expectedGap: Nanoseconds? { gaps.count > 0 ? gaps.gap(rank: (gaps.count + 1) / 2) : nil }
    package var samples: Int { min(observed, gaps.count) }
}

extension EmpiricalModel {
    package static let stateVersion = "empirical/1"

    package func write(to writer: inout BinaryWriter) {
        gaps.write(to: &writer)
        writer.write(observed)
    }
    package init(_ parameters: Parameters, from reader: inout BinaryReader) throws(CorruptData) {
        self.init(parameters)
        gaps = try SortedGaps(capacity: parameters.window, from: &reader)
        observed = try reader.tally()
    }
}
