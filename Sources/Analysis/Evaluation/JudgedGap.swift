/// The time between two heartbeats of a node, and what a detector made of it at one level.
package struct JudgedGap: Hashable, Sendable {
    /// The second arrival, in nanoseconds.
    package var end: Int64
    package var seconds: Double
    /// Number of heartbeats between the two that did not arrive.
    package var lost: Int64
    /// At its end.
    package var phi: Double?
    /// Seconds from its start to the deadline.
    package var timeout: Double?
    /// φ at the deadline; nil if it was not asked for.
    package var thresholdPhi: Double?
    /// Whether it outlasted the deadline of a trusted node.
    package var isLate: Bool
    /// What the suspicion was that its end ended; nil without one.
    package var ending: SuspicionEnding?
}
