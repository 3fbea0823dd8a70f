import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiZeroMQ

/// Sends heartbeats of many nodes through one socket, for a program that hears the nodes in another way.
package struct NodeHeartbeats: ~Copyable {
    private struct Node {
        let announcement: NodeAnnouncement
        /// A frame that precedes each heartbeat or goodbye with the announcement.
        var preface: [UInt8]?
        /// The frame that says why its last probe failed, until the next heartbeat.
        var reason: [UInt8]?
        /// The one sent last.
        var heartbeat: Heartbeat
        var nextAnnouncement = Int64.min

        /// Whether the heartbeat sent last still speaks for the node: the next one is not due yet. Without an interval that is
        /// unknown, and a detector would learn a wrong one from a late copy. A goodbye holds until the node is removed.
        func isCurrent(at now: Int64) -> Bool {
            guard !heartbeat.isLeaving else { return true }
            return heartbeat.sent.map { now.subtractingSaturated($0) < heartbeat.announcedInterval } ?? false
        }
    }
    private var sender: HeartbeatSender
    private var nodes: [Node?] = []
    /// Numbers of removed nodes.
    private var free: [Int] = []
    /// The nodes whose heartbeats are still to be repeated for a new subscriber.
    private var unrepeated = 0..<0
    private var nextBatch = Instant(nanoseconds: 0)

    /// Repetitions are spread out, so that they leave room in the queue for new heartbeats.
    private static let batch = (size: 250, interval: Duration.milliseconds(5))

    package init(_ sender: consuming HeartbeatSender) { self.sender = sender }

    /// Whether any detector wants heartbeats, as far as that is known.
    package var hasSubscribers: Bool { sender.hasSubscribers }
    package var count: Int { nodes.count - free.count }
    /// Whether a detector may be about to subscribe for the first time.
    var awaitsSubscribers: Bool { sender.awaitsSubscribers }

    /// Whether a detector wants the heartbeats of this node.
    package func hasSubscribers(for number: Int) -> Bool {
        guard let key = nodes[number]?.announcement.key else { return false }
        return sender.hasSubscribers(for: key)
    }

    /// Call `advance` after each wait of the loop, and wait no longer than until `wakeUp`.
    package borrowing func add(to loop: inout EventLoop) { sender.add(to: &loop) }
    package var wakeUp: Instant? { unrepeated.isEmpty ? sender.repetitions.due : nextBatch }

    /// Looks after the connections, and repeats the current heartbeats for a detector that has subscribed, as `HeartbeatLoop` does.
    package mutating func advance(to now: Instant) throws(ZeroMQError) {
        try sender.update(at: now.nanoseconds, isAfterWait: true)
        if unrepeated.isEmpty, sender.repetitions.admit(at: now) { unrepeated = nodes.indices }
        guard !unrepeated.isEmpty, now >= nextBatch else { return }
        for case let node? in nodes[unrepeated.prefix(Self.batch.size)] {
            try repeatState(of: node, at: now.nanoseconds)
        }
        (unrepeated, nextBatch) = (unrepeated.dropFirst(Self.batch.size), now + Self.batch.interval)
    }

    /// A reason counts from the last heartbeat on, and must come before its report.
    private mutating func repeatState(of node: Node, at now: Int64) throws(ZeroMQError) {
        let isReport = node.heartbeat.report == .failed
        // A detector must know the target even while no probe has ended.
        if let preface = node.preface, !node.isCurrent(at: now) { try sender.send(sideFrame: preface) }
        if isReport, let reason = node.reason { try sender.send(sideFrame: reason) }
        if node.isCurrent(at: now) { try announce(node) }
        if !isReport, let reason = node.reason { try sender.send(sideFrame: reason) }
    }

    /// - Parameters:
    ///   - interval: Announced, in nanoseconds; 0 if it is unknown.
    ///   - sequence: Of its first heartbeat.
    /// - Returns: Its number, for the calls below.
    package mutating func add(
        _ announcement: NodeAnnouncement, interval: Int64 = 0, incarnation: UInt32, sequence: UInt32 = 0
    ) -> Int {
        let heartbeat = Heartbeat(
            key: announcement.key, incarnation: incarnation, sequence: sequence &- 1, announcedInterval: interval)
        let node = Node(announcement: announcement, heartbeat: heartbeat)
        guard let number = free.popLast() else {
            nodes.append(node)
            return nodes.count - 1
        }
        nodes[number] = node
        return number
    }

    /// Sends a heartbeat, or reports that the node failed.
    ///
    /// - Parameters:
    ///   - sequence: Nil for the next one.
    ///   - sent: When it was due, if that is earlier than now.
    package mutating func send(
        _ number: Int, _ report: Heartbeat.Report = .alive, sequence: UInt32? = nil, sent: Int64? = nil, at now: Int64
    ) throws(ZeroMQError) {
        guard nodes.indices.contains(number), var node = nodes[number] else { return }
        node.heartbeat.sequence = sequence ?? node.heartbeat.sequence &+ 1
        (node.heartbeat.sent, node.heartbeat.report) = (sent ?? now, report)
        if report != .failed { node.reason = nil }
        // A detector that does not know the node needs its name to report it.
        let announces = try sender.hasNewSubscribers(at: now) || now >= node.nextAnnouncement || report == .failed
        if announces { node.nextAnnouncement = now.addingSaturated(HeartbeatSender.announcementInterval) }
        nodes[number] = node
        if announces { try announce(node) } else { try sender.send(node.heartbeat, announcing: nil) }
    }

    private mutating func announce(_ node: Node) throws(ZeroMQError) {
        if let preface = node.preface, node.heartbeat.report != .failed { try sender.send(sideFrame: preface) }
        try sender.send(node.heartbeat, announcing: node.announcement)
    }

    /// Says why a probe of a node failed.
    package mutating func send(_ reason: FailureReason, of number: Int) throws(ZeroMQError) {
        let frame = reason.frame
        if let repetition = reason.repetition {
            nodes[number]?.reason = repetition == reason ? frame : repetition.frame
        }
        try sender.send(sideFrame: frame)
    }

    /// Says what is probed, with the node's next heartbeat and with each later announcement.
    package mutating func describe(_ number: Int, as description: FailureReason) {
        nodes[number]?.preface = description.frame
        nodes[number]?.nextAnnouncement = .min
    }

    /// Removes a node.
    /// - Parameter isFailure: Whether its silence from now on is a failure. Otherwise it says goodbye.
    package mutating func remove(_ number: Int, isFailure: Bool = false, at now: Int64) throws(ZeroMQError) {
        if !isFailure { try send(number, .leaving, at: now) }
        guard nodes.indices.contains(number), nodes[number] != nil else { return }
        nodes[number] = nil
        free.append(number)
    }

    /// Gives the last messages half a second to leave after the end.
    package func lingerOnClose() throws(ZeroMQError) { try sender.lingerOnClose() }

    /// Says goodbye for all nodes. The last messages get half a second to leave.
    package mutating func leave(stopped: Bool, at now: Int64) throws(ZeroMQError) {
        try sender.lingerOnClose()
        for number in nodes.indices {
            guard let node = nodes[number]?.announcement.identity else { continue }
            if stopped { try sender.send(.stop(of: node)) }
            try remove(number, at: now)
        }
    }
}
