import PhiZeroMQ

/// Skips the rest of a message of several frames, which may be long. It takes one frame at a time, so that each counts against the
/// limits of a turn.
package struct FrameSkipper: Sendable {
    package enum Frame: Sendable {
        /// A message of one frame.
        case whole
        /// The first of several. The others are skipped.
        case first
        case skipped
    }
    /// Whether the next frame continues a message that was dropped.
    package private(set) var isSkipping = false

    package init() {}

    /// Call it for a frame that was just received.
    package mutating func note(_ message: borrowing Message) -> Frame {
        let (wasSkipping, hasMore) = (isSkipping, message.hasMore)
        isSkipping = hasMore
        return wasSkipping ? .skipped : hasMore ? .first : .whole
    }
}
