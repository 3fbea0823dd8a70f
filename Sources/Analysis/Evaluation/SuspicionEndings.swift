import PhiAccrual

/// Counts mistakes (false suspicions) where only changes of verdict are known: it classifies how suspicions end.
///
/// A node that is heard again under the same incarnation was up, or cut off from the detector: the suspicion was a
/// mistake. A node that is heard under another incarnation was started anew. A node that is forgotten shows neither.
///
/// - Parameter Subject: Identifies a node at one level.
package struct SuspicionEndings<Subject: Hashable & Sendable>: Sendable {
    package private(set) var mistakes = 0
    /// The mistakes among them that followed a closed connection. They do not depend on a policy.
    package private(set) var closingMistakes = 0
    package private(set) var restarts = 0
    private struct Suspicion {
        var incarnation: UInt32
        var isByClosing: Bool
    }
    private var suspected: [Subject: Suspicion] = [:]

    package init() {}

    /// Applies one change of verdict. Those of one subject must be in order.
    /// - Parameter cause: Why the verdict changed; needed only for `closingMistakes`.
    package mutating func apply(
        _ verdict: Verdict, of subject: Subject, incarnation: UInt32, cause: Evidence.Cause? = nil
    ) {
        if verdict == .suspected {
            // A node that said goodbye was away, whichever incarnation returns.
            guard cause != .notBack else { return }
            suspected[subject] = Suspicion(incarnation: incarnation, isByClosing: cause == .connectionClosed)
        } else if let before = suspected.removeValue(forKey: subject), verdict != .forgotten {
            guard before.incarnation == incarnation else { return restarts += 1 }
            mistakes += 1
            if before.isByClosing { closingMistakes += 1 }
        }
    }
}
