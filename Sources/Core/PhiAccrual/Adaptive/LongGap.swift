/// A gap of two intervals or more. It can shape the tail of a histogram, so it needs company: it counts for its node unless it is
/// an `ExceptionalSilence`, and for the node's group if other nodes confirm it.
struct LongGap {
    /// In nanoseconds.
    let length: Float
    /// The node's interval, in nanoseconds.
    let unit: Float
    /// Its index among all buckets, and the state that it met, for each family.
    let buckets: InlineArray<3, Int>
    let states: InlineArray<3, Int>
    /// The schedule's centre, the scale of lateness, and the node's deviation, all in intervals.
    let centre: Float
    let scale: Float
    let deviation: Float

    /// The shortest gap that other nodes must confirm before it counts for the group, in intervals. Shorter gaps hardly lengthen a
    /// default timeout, and young nodes make more mistakes without them.
    private static let shortestOdd: Float = 4

    /// - Returns: False if the gap is exceptional, and has only been set aside.
    @inline(never) func tally(
        in own: inout LatenessHistograms, _ exceptional: inout ExceptionalSilence, _ group: inout GroupHistograms
    ) -> Bool {
        let isRepetition = exceptional.isRepeated(by: length, unit: unit)
        if isRepetition, let earlier = exceptional.buckets {
            exceptional = ExceptionalSilence()
            own.tally(earlier, centre: centre, scale: scale)
        }
        let halfAsLate = Family.last.bucket(of: (length - unit) / 2 / (Family.lastScale * unit), inState: 0)
        let precedents = own.count(from: halfAsLate)
        if precedents == 0, !isRepetition, length >= ExceptionalSilence.shortest * unit {
            group.noteUnconfirmed(buckets[Family.last.rawValue])
            exceptional = ExceptionalSilence(length: length, buckets: buckets)
            return false
        }
        let isShort = length < Self.shortestOdd * unit
        if isShort || group.confirms(latenessFrom: halfAsLate, own: precedents, among: own.total) {
            group.tally(buckets, states: states, deviation: deviation)
        } else {
            group.noteUnconfirmed(buckets[Family.last.rawValue])
        }
        own.tally(buckets, centre: centre, scale: scale)
        return true
    }
}
