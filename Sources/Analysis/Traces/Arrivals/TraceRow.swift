/// One recorded arrival.
///
/// Times count from an origin chosen by the recording, and may be negative.
package struct TraceRow: Hashable, Sendable {
    /// What the time since the node's previous arrival was.
    package enum Silence: Hashable, Sendable {
        case gap
        /// The node started again, and its sequence numbers begin anew.
        case restart
        /// The node was known to be away, or the recorder did not listen.
        case exempt
        /// A check of the node has failed in it.
        case outage
    }
    package var node: Int  // index into `TraceReader.nodes`
    package var sequence: Int64
    package var sent: Int64?  // ns; nil if the recording has no send times
    package var arrival: Int64  // ns
    package var announcedInterval: Int64 = 0  // ns; 0 if unknown
    package var silence = Silence.gap

    package init(node: Int, sequence: Int64, sent: Int64?, arrival: Int64) {
        (self.node, self.sequence, self.sent, self.arrival) = (node, sequence, sent, arrival)
    }
}

/// An arrival before it is sorted and numbered, in the 32 bytes in which it is sorted on disk.
struct RawRow: BitwiseCopyable {
    var arrival: Int64  // ns
    private var sentValue: Int64
    private var sequenceValue: Int64
    private var nodeValue: Int32
    private var hasSent: Bool
    private var hasSequence: Bool
    let isFailedCheck: Bool

    @inline(__always) init(_ found: RecordedArrival, node: Int, isFailedCheck: Bool = false) {
        self.isFailedCheck = isFailedCheck
        (arrival, nodeValue) = (found.arrival, Int32(truncatingIfNeeded: node))
        (sentValue, hasSent) = (found.sent ?? 0, found.sent != nil)
        (sequenceValue, hasSequence) = (found.sequence ?? 0, found.sequence != nil)
    }

    var node: Int {
        get { Int(nodeValue) }
        set { nodeValue = Int32(truncatingIfNeeded: newValue) }
    }
    var sent: Int64? { hasSent ? sentValue : nil }
    var sequence: Int64? { hasSequence ? sequenceValue : nil }
}
