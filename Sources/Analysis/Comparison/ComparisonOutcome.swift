/// A comparison on recordings and, separately, on synthetic data.
package struct ComparisonOutcome: Sendable, Encodable {
    package struct Synthetic: Sendable, Encodable {
        package var seed: UInt64
        package var comparison: ComparisonResults
        package var referenceScenario: ReferenceScenario

        private enum CodingKeys: String, CodingKey {
            case seed, comparison
            case referenceScenario = "reference_scenario"
        }
        package init(seed: UInt64, comparison: ComparisonResults, referenceScenario: ReferenceScenario) {
            (self.seed, self.comparison, self.referenceScenario) = (seed, comparison, referenceScenario)
        }
    }
    package var recordings: ComparisonResults
    package var synthetic: Synthetic?

    package init(recordings: ComparisonResults) { self.recordings = recordings }

    private enum Keys: String, CodingKey { case synthetic }
    /// Encodes the keys of the recordings' report, and the key `synthetic` if present.
    package func encode(to encoder: any Encoder) throws {
        try recordings.encode(to: encoder)
        var object = encoder.container(keyedBy: Keys.self)
        try object.encodeIfPresent(synthetic, forKey: .synthetic)
    }
}
