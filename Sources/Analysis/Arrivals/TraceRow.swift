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
