/// What one fresh heartbeat reveals about how a node's heartbeats arrive.
package struct Arrival: Hashable, Sendable {
    /// The time since the node's previous fresh arrival, at least 0.
    package var gap: Nanoseconds
    /// Increase of the sequence number since then: 1 if nothing was lost, never below 1.
    package var step: Int64
    /// The interval that the heartbeat announces; zero if none.
    var announcedInterval: TimeSpan
    /// Whether the sender's clock shows a much longer gap, so that the heartbeat before was delayed more than this one.
    package var isCatchingUp: Bool
    /// Whether the sender's clock shows that it kept the announced interval.
    package var isSentOnSchedule: Bool
    /// Whether skipped sequence numbers may have been lost on their way. A sender that was frozen has skipped them itself, and its
    /// clock shows that it woke up between two of its usual times.
    package var mayFollowLoss: Bool
    /// How much of an announced interval the heartbeat vouches for, from 0 to 1. Some timers fire all their missed ticks after a freeze.
    /// Those heartbeats are sent together, and so do not show that the node was alive in between.
    var worth: Float = 1

    var length: TimeSpan { TimeSpan(wholeNanoseconds: gap) }
    /// How far apart the node has sent its heartbeats, as far as this gap shows.
    var lengthPerStep: TimeSpan {
        isSentOnSchedule && announcedInterval > .zero ? announcedInterval : length / Float(step)
    }

    /// - Parameter sentGap: The gap by the sender's clock; nil if it states no times.
    package init(gap: Nanoseconds, step: Int64, sentGap: Nanoseconds? = nil, announcedInterval: Nanoseconds = 0) {
        let announced = TimeSpan(wholeNanoseconds: announcedInterval)
        self.gap = max(0, gap)
        self.step = max(1, step)
        self.announcedInterval = announced
        isCatchingUp = self.gap < (sentGap ?? 0) / 4 * 3
        let deviation = TimeSpan(wholeNanoseconds: sentGap ?? 0) - Float(self.step) * announced
        isSentOnSchedule = deviation.magnitude < announced / 20
        mayFollowLoss = isSentOnSchedule || sentGap == nil || announcedInterval == 0
        if let sentGap, announcedInterval > 0 {
            worth = min(1, TimeSpan(wholeNanoseconds: max(sentGap, self.gap)) / announced)
        }
    }
}
