import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiTestSupport
import PhiZeroMQ
import Synchronization
import Testing

@testable import PhiDetectorService

/// A service with the default detector, its real threads, and real sockets, in virtual time.
///
/// Time passes only in `run`, and it stands still while a heartbeat is on its way.
final class VirtualStage {
    /// A node of the group `edge` that sends a heartbeat each second, through a connection of its own.
    final class Node {
        fileprivate let announcement: NodeAnnouncement
        fileprivate var heartbeat: Heartbeat
        fileprivate var due: Instant
        fileprivate var connection: Connection?
        /// While this is set, its heartbeats are lost, and its connection stays as it is.
        var isSilent = false

        fileprivate init(_ name: String, at now: Instant) throws {
            announcement = try NodeAnnouncement(identity: NodeIdentity(group: "edge", name: name))
            heartbeat = Heartbeat(key: announcement.key, incarnation: 1, sequence: 0, announcedInterval: 1_000_000_000)
            due = now
        }

        func restart() {
            heartbeat.incarnation += 1
            heartbeat.sequence = 0
            isSilent = false
        }
    }

    final class Connection {
        fileprivate let socket: Socket

        /// Returns when the service has subscribed.
        fileprivate init(to endpoint: Endpoint, in context: Context) throws {
            socket = try Socket(.xpublish, in: context)
            try socket.connect(to: endpoint)
            try #require(try repeatedly { try self.socket.receiveMultipart() != nil })
        }
    }

    /// How far the clocks that may jump are ahead of the monotonic one, in nanoseconds.
    private final class Offsets: Sendable {
        let values = Mutex((boot: Int64(0), wall: WallClock.now))
    }

    private final class Answer: Sendable {
        let outcome = Mutex<PingOutcome?>(nil)
    }

    /// For detection, events, incidents, and availability.
    private static let loopCount = 4

    let clock = SteppedClock()
    let clocks: ServiceClocks
    private let offsets = Offsets()
    private let context: Context
    private let change: (inout ServiceConfiguration) -> Void
    private(set) var stage: Stage
    private var nodes: [Node] = []
    private var lastRead: (epoch: UInt64, sequence: UInt64) = (0, 0)

    init(_ change: @escaping (inout ServiceConfiguration) -> Void = { _ in }) throws {
        self.change = change
        context = try Context()
        clocks = ServiceClocks(
            monotonic: LoopClock(virtual: clock),
            boot: { [clock, offsets] in clock.now + .nanoseconds(offsets.values.withLock { $0.boot }) },
            wall: { [clock, offsets] in clock.now.nanoseconds + offsets.values.withLock { $0.wall } })
        stage = try Stage(ServiceConfiguration(), clocks: clocks, change)
        try clock.waitForLoops(Self.loopCount)
    }

    deinit { stage.service.stop() }

    /// Stops the service, and starts it again a second later. Nodes connect again with their next heartbeat.
    func restart(meanwhile action: () throws -> Void = {}) throws {
        stage.service.stop()
        try action()
        try clock.jump(to: clock.now + .seconds(1))
        for node in nodes { node.connection = nil }
        stage = try Stage(ServiceConfiguration(), clocks: clocks, change)
        try clock.waitForLoops(Self.loopCount)
    }

    // MARK: Time

    func run(for time: Duration) throws {
        let end = clock.now + time
        while let node = nodes.min(by: { $0.due < $1.due }), node.due <= end {
            try clock.advance(to: node.due)
            try beat(node)
        }
        try clock.advance(to: end)
    }

    func shiftClocks(boot: Duration = .zero, wall: Duration) {
        offsets.values.withLock { offsets in
            offsets.boot += boot.nanoseconds
            offsets.wall += wall.nanoseconds
        }
    }

    // MARK: Nodes

    /// Starts a node, which sends its first heartbeat at once.
    @discardableResult
    func start(_ name: String) throws -> Node {
        let node = try Node(name, at: clock.now)
        nodes.append(node)
        try beat(node)
        return node
    }

    func leave(_ node: Node) throws {
        node.heartbeat.report = .leaving
        try beat(node)
        node.isSilent = true
    }

    /// Closes a node's connection. Unless the node is silent, its next heartbeat opens another.
    func disconnect(_ node: Node) throws {
        try clock.wakingFirstLoop { node.connection = nil }
    }

    func connect() throws -> Connection { try Connection(to: stage.heartbeats, in: context) }

    /// Returns when the service has published all that follows from the heartbeat.
    func send(_ heartbeat: Heartbeat, of node: NodeAnnouncement, through connection: Connection) throws {
        // A service creates its detector loop first.
        try clock.wakingFirstLoop { _ = try connection.socket.send(HeartbeatFrame.encode(heartbeat, announcing: node)) }
    }

    /// Passes a call to the service, as the HTTP server does, and returns when the service has published all that follows from it.
    @discardableResult
    func call(_ call: HeartbeatCall) throws -> (outcome: PingOutcome?, hasWaited: Bool) {
        let answer = Answer()
        var atOnce: PingOutcome?
        try clock.wakingFirstLoop {
            atOnce = stage.service.monitor.send(call) { outcome in answer.outcome.withLock { $0 = outcome } }
            stage.service.monitor.wakeForCalls()
        }
        return (atOnce ?? answer.outcome.withLock { $0 }, atOnce == nil)
    }

    private func beat(_ node: Node) throws {
        if !node.isSilent {
            let connection = try node.connection ?? connect()
            node.connection = connection
            node.heartbeat.sent = clock.now.nanoseconds
            try send(node.heartbeat, of: node.announcement, through: connection)
        }
        node.heartbeat.sequence += 1
        node.due = node.due + .nanoseconds(node.heartbeat.announcedInterval)
    }

    // MARK: Events

    /// The events since the last call. Those about machines are left out, because the kernel answers in real time.
    func newEvents() throws -> [EventMessage] {
        let epoch = try stage.status.epoch
        if epoch != lastRead.epoch { lastRead = (epoch, 0) }
        var client = try ControlClient(endpoint: stage.control)
        var events: [EventMessage] = []
        while true {
            var request = ControlFrame(id: 0, action: "events")
            request.since = lastRead.sequence
            let answer: EventsAnswer<EventMessage> = try client.request(request, within: testTimeout)
            events += answer.events.filter { !$0.isAboutMachine }
            lastRead.sequence = answer.through
            if !answer.more { return events }
        }
    }
}

extension [EventMessage] {
    var transitions: [TransitionMessage] {
        compactMap { event in
            guard case .transition(let transition) = event else { return nil }
            return transition
        }
    }

    /// Without those about the start and the end of the service.
    var notices: [NoticeMessage] {
        compactMap { event in
            guard case .notice(let notice) = event, !notice.isAboutRun else { return nil }
            return notice
        }
    }

    var suspicions: [TransitionMessage] { transitions.filter { $0.to == .suspected } }

    /// The transitions of a node at the first level.
    func transitions(of node: String) -> [TransitionMessage] {
        transitions.filter { $0.node == node && $0.level == "suspect" }
    }
}
