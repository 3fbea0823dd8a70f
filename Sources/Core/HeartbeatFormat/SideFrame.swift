import PhiBasics

/// A frame that has the layout of a long heartbeat, but is none. Its flags say what it is, so a detector that does not know the
/// kind drops the frame, and cannot misread it.
package struct SideFrame: Sendable {
    package enum Kind: UInt8, Sendable {
        /// Its labels have the `reason` of a `FailureReason`.
        case reason = 10
        /// Its labels are the `JobOptions` of the ping or start that follows.
        case jobOptions = 26
        /// A job has begun a run. The frame has the labels and the interval of a ping.
        case start = 50
    }
    package let kind: Kind
    package let node: NodeAnnouncement
    /// In nanoseconds; 0 if it announces none.
    package let interval: Int64

    private static let flagsOffset = 11
    private static let longForm: UInt8 = 2

    package init(_ kind: Kind, _ node: NodeAnnouncement, interval: Int64 = 0) {
        self.kind = kind
        self.node = node
        self.interval = interval
    }

    /// Nil for any other frame.
    package init?(decoding frame: UnsafeRawBufferPointer) {
        guard frame.count > HeartbeatFrame.compactSize, let kind = Kind(rawValue: frame[Self.flagsOffset]) else {
            return nil
        }
        var plain = Array(frame)
        plain[Self.flagsOffset] = Self.longForm
        let decoded = try? plain.withUnsafeBytes { bytes in
            let heartbeat = try HeartbeatFrame.decode(bytes).heartbeat
            let tail = UnsafeRawBufferPointer(rebasing: bytes[HeartbeatFrame.compactSize...])
            let node = try NodeAnnouncement(decoding: tail, key: heartbeat.key)
            return SideFrame(kind, node, interval: heartbeat.announcedInterval)
        }
        guard let decoded, kind != .reason || decoded.node.labels["reason"]?.isEmpty == false else { return nil }
        self = decoded
    }

    package var bytes: [UInt8] {
        let heartbeat = Heartbeat(key: node.key, sequence: 0, announcedInterval: interval)
        var frame = HeartbeatFrame.encode(heartbeat, announcing: node)
        frame[Self.flagsOffset] = kind.rawValue
        return frame
    }
}
