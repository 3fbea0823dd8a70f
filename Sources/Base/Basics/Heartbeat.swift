/// “I am up”: one message of a node, reduced to what failure detection needs.
@usableFromInline package struct Heartbeat: Hashable, Sendable {
    @usableFromInline package var key: NodeKey
    /// Number of the node's start, usually its Unix time in seconds. It orders heartbeats before `sequence` does: see `Incarnation`.
    @usableFromInline package var incarnation: UInt32
    /// Number of this heartbeat since the node's start; 2³² − 1 is followed by 0.
    @usableFromInline package var sequence: UInt32
    /// When it was sent, in nanoseconds of the sender's own clock; nil if the sender gave no time.
    @usableFromInline package var sent: Int64?
    /// The interval between heartbeats that the sender announces, in nanoseconds; 0 if it announces none. This is only
    /// a hint: the actual arrivals count.
    @usableFromInline package var announcedInterval: Int64
    @usableFromInline package var report: Report
    /// Whether the frame is the ping of a job. The detector does not read this flag: give it such a frame as a `JobPing`.
    @usableFromInline package var isPing = false

    /// What a message says of its node.
    @usableFromInline package enum Report: UInt8, Hashable, Sendable {
        case alive
        /// The node is shutting down on purpose: its silence is not a failure.
        case leaving
        /// Not the node's own words: a prober found that it failed.
        case failed

        // The one that the compiler makes would be a call from other modules, for each heartbeat.
        @inlinable package static func == (a: Report, b: Report) -> Bool {
            switch (a, b) {
            case (.alive, .alive), (.leaving, .leaving), (.failed, .failed): true
            default: false
            }
        }
    }
    @inlinable package var isLeaving: Bool { report == .leaving }

    @inlinable package init(
        key: NodeKey, incarnation: UInt32 = 0, sequence: UInt32, sent: Int64? = nil, announcedInterval: Int64 = 0,
        isLeaving: Bool = false
    ) {
        self.key = key
        self.incarnation = incarnation
        self.sequence = sequence
        self.sent = sent
        self.announcedInterval = max(0, announcedInterval)
        report = isLeaving ? .leaving : .alive
    }
}
