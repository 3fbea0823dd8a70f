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
