import PhiAccrual
import PhiEvents

/// The true state of the nodes, which Phi can only infer. Times are whole seconds.
struct TrueFleet {
    struct Node {
        let identity: NodeIdentity
        let key: NodeKey
        let name: String
        var labels: [String: String] {
            didSet { announcement = try? NodeAnnouncement(identity: identity, labels: labels) }
        }
        var announcement: NodeAnnouncement?
        let interval: Int
        let isJob: Bool
        /// When it sends next.
        var nextBeat: Int
        var incarnation: UInt32 = 1
        var sequence: UInt32 = 0
        /// A job that runs may still fail.
        var isRunning = true
        var isFailing = false
        /// It said goodbye, or an operator has forgotten it.
        var isRetired = false
        var pausedUntil = 0
        /// The labels of its last message that got through.
        var announcedLabels: [String: String] = [:]
        /// When its last sign of life got through.
        var lastHeard = 0
        /// When its last sign of life reached at least one detector.
        var lastReached = 0
        /// Whether its last message reported a failure.
        var hasFailed = false
        /// How often the detectors could have heard it since they began, or lost their state.
        var timesHeard = 0
        /// Whether the subscriber has known it since before that loss.
        var isKnownToSubscriber = false
    }
    private(set) var nodes: [Node] = []
    var cutRacks: Set<String> = []
    private var indices: [String: Int] = [:]

    subscript(index: Int) -> Node {
        get { nodes[index] }
        set { nodes[index] = newValue }
    }

    func index(of name: String) -> Int? { indices[name] }

    func indices(where isWanted: (Node) -> Bool) -> [Int] {
        nodes.indices.filter { !nodes[$0].isRetired && isWanted(nodes[$0]) }
    }

    @discardableResult
    mutating func add(
        to group: String, _ labels: [String: String], every interval: Int = 1, isJob: Bool = false, at now: Int
    )
        throws -> Int
    {
        let identity = try NodeIdentity(group: group, name: "n\(nodes.count)")
        indices[identity.description] = nodes.count
        nodes.append(
            Node(
                identity: identity, key: NodeKey(of: identity), name: identity.description, labels: labels,
                announcement: try NodeAnnouncement(identity: identity, labels: labels), interval: interval,
                isJob: isJob, nextBeat: now + nodes.count % min(interval, 5)))
        return nodes.count - 1
    }

    /// Starts a node again. It sends at once.
    mutating func start(_ index: Int, at now: Int) {
        nodes[index].isRunning = true
        nodes[index].incarnation += 1
        nodes[index].sequence = 0
        nodes[index].nextBeat = now
    }

    /// Whether the path from a node to the detectors works. It leads through the node's rack and its parent.
    func isConnected(_ index: Int) -> Bool {
        let labels = nodes[index].labels
        if let rack = labels["rack"], cutRacks.contains(rack) { return false }
        return labels["parent"].flatMap { indices[$0] }.map { nodes[$0].isRunning } ?? true
    }

    /// The message of a node that gets through in this second, if any.
    mutating func message(of index: Int, at now: Int) -> Heartbeat? {
        guard nodes[index].isRunning, now >= nodes[index].nextBeat else { return nil }
        nodes[index].nextBeat = now + nodes[index].interval
        nodes[index].sequence += 1
        guard isConnected(index) else { return nil }
        let node = nodes[index]
        var heartbeat = Heartbeat(
            key: node.key, incarnation: node.incarnation, sequence: node.sequence,
            announcedInterval: Int64(node.interval) * 1_000_000_000)
        heartbeat.isPing = node.isJob
        if node.isFailing { heartbeat.report = .failed }
        return heartbeat
    }

    /// Notes that the detectors were there to receive the message.
    mutating func noteArrival(from index: Int, at now: Int) {
        nodes[index].announcedLabels = nodes[index].labels
        nodes[index].hasFailed = nodes[index].isFailing
        guard !nodes[index].isFailing else { return }
        nodes[index].lastHeard = now
        nodes[index].timesHeard += 1
    }
}
