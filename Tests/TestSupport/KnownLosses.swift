import Testing

/// Marks a fault that harms users and is not mended yet. `tools/test` counts it as a known issue, and its log lists it.
///
/// The test fails if the harm grows, shrinks, or disappears, so its inputs must be fixed.
/// - Parameters:
///   - loss: What a user loses, as a sentence.
///   - measured: How large the harm is in this run, such as a number of false suspicions. More is worse.
///   - known: How large the harm is known to be.
///   - acceptable: The largest value that would be no harm.
package func knownLoss(
    _ loss: Comment, measured: Double, known: Double, acceptable: Double,
    sourceLocation: SourceLocation = #_sourceLocation
) {
    let figures = "measured \(measured), known \(known), acceptable \(acceptable)"
    if let change = LossChange(measured: measured, known: known, acceptable: acceptable) {
        Issue.record("\(change.rawValue) (\(figures)): \(loss.rawValue)", sourceLocation: sourceLocation)
        return
    }
    withKnownIssue(loss, sourceLocation: sourceLocation) {
        Issue.record("\(figures)", sourceLocation: sourceLocation)
    }
}

/// Marks a known loss whose harm is a count.
package func knownLoss(
    _ loss: Comment, measured: Int, known: Int, acceptable: Int, sourceLocation: SourceLocation = #_sourceLocation
) {
    knownLoss(
        loss, measured: Double(measured), known: Double(known), acceptable: Double(acceptable),
        sourceLocation: sourceLocation)
}

/// How a known loss differs from what its mark says.
package enum LossChange: String, Sendable {
    case mended = "A known loss is mended, so replace its mark with a plain check"
    case smaller = "A known loss has shrunk, so lower its known value"
    case larger = "A known loss has grown"

    /// The share of the known value by which a measurement may differ. It allows for rounding, and keeps counts below 100 exact.
    private static let tolerance = 0.01

    /// Nil if the loss is as large as it is known to be.
    package init?(measured: Double, known: Double, acceptable: Double) {
        if measured <= acceptable {
            self = .mended
        } else if abs(measured / known - 1) < Self.tolerance {
            return nil
        } else if measured < known {
            self = .smaller
        } else {
            self = .larger
        }
    }
}
