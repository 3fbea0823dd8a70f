import PhiBinaryCoding

/// How late the heartbeats of all nodes in a group were. A new node starts with a copy of these counts, which fade like its own.
package struct GroupLateness: Sendable {
    private var histogram = LatenessHistogram()
    /// The serial number of the last long gap of any member. It wraps around.
    private var lastLongGap: UInt16 = 0

    /// A group lends at most this many gaps, because a node may be unlike its neighbours.
    private static let lentGaps: Float = 300
    /// A profile comes from other networks, so it counts as only this many gaps.
    private static let profileGaps: Float = 20

    package init(profile: LatenessProfile? = nil) {
        if let profile { histogram = profile.histogram.limited(toGaps: Self.profileGaps) }
    }

    var histogramForNewNode: LatenessHistogram { histogram.limited(toGaps: Self.lentGaps) }

    @inline(always) mutating func countGap(inBucket bucket: Int) { histogram.countGap(inBucket: bucket) }

    /// A long gap counts only if the group's previous one came from another member. So one node with a bad link lends nothing.
    /// - Parameter lastOfNode: The serial number of the node's own previous long gap. It becomes the number of this gap.
    mutating func countLongGap(inBucket bucket: Int, lastOfNode: inout UInt16) {
        if lastOfNode != lastLongGap { histogram.countGap(inBucket: bucket) }
        lastLongGap &+= 1
        lastOfNode = lastLongGap
    }
}

extension GroupLateness: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(histogram)
        writer.write(lastLongGap)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        guard reader.layout >= StateLayout.oneHistogram else {
            histogram = try FormerModel.groupHistogram(from: &reader, profileGaps: Self.profileGaps)
            return
        }
        histogram = try reader.state()
        lastLongGap = try reader.integer()
    }
}
