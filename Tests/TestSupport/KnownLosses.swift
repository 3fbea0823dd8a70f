import Testing

/// Runs checks that the default model fails for some inputs. `tools/test` counts such failures as known issues, and its log lists them.
///
/// Use it instead of relaxing a bound, so that the loss stays visible.
/// - Parameter loss: What a user loses, as a sentence.
package func knownLoss(
    _ loss: Comment, when isLost: Bool = true, sourceLocation: SourceLocation = #_sourceLocation,
    _ checks: () throws -> Void
) rethrows {
    try withKnownIssue(loss, isIntermittent: true, sourceLocation: sourceLocation, checks, when: { isLost })
}

/// An argument for a test that also has inputs for which the default model is known to fail. Use it instead of dropping those inputs.
package enum Inputs: CaseIterable, Sendable {
    case usual, hard

    package func pick<Value>(_ usual: Value, hard: Value) -> Value { self == .usual ? usual : hard }
}
