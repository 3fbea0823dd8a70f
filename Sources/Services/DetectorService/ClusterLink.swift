import EventLoop
import HeartbeatProtocol
import PhiAccrual
import Synchronization
import ZeroMQ

/// What a detector exchanges with the thread that makes it a member of a cluster. Neither side waits for the other.
package final class ClusterLink: Sendable {
    /// From the detector.
    package enum Report: Sendable {
        /// Transitions and restarts, in order.
        case published([EventMessage])
        /// The verdicts of an earlier run. It takes long to parse them, so the receiver does.
        case restored(@Sendable () -> [EventMessage])
        /// The last heartbeat of a node arrived at this instant.
        case heard(NodeIdentity, at: Instant)
    }
    /// To the detector.
    package enum Request: Hashable, Sendable {
        /// Receive the nodes whose keys begin with these bytes, and forget all others.
        case watch(Set<UInt8>)
        case expect(NodeIdentity, within: Duration)
        case expectNoLonger(NodeIdentity)
        case reportHeartbeat(NodeIdentity)
    }
    package let reports: Mailbox<Report>
    private let current: Mutex<ClusterStatus>
    private let loop: LoopReport
    private let requests: Mailbox<DetectorLoopInput>
    private let publisher: Mailbox<EventPublisherInput>

    /// A millisecond or two of the detector loop.
    private static let requestsPerInput = 500

    init(
        _ status: ClusterStatus, loop: LoopReport, requests: Mailbox<DetectorLoopInput>,
        publisher: Mailbox<EventPublisherInput>
    )
        throws(ZeroMQError)
    {
        (self.loop, self.requests, self.publisher) = (loop, requests, publisher)
        reports = try Mailbox()
        current = Mutex(status)
    }

    package var listening: Listening { loop.turn(at: MonotonicClock.now).listening }
    /// Nil stands for all groups.
    package var heldGroups: [String?] { loop.turn(at: MonotonicClock.now).heldGroups }
    package var status: ClusterStatus { current.withLock { $0 } }

    package func update(_ change: (inout ClusterStatus) -> Void) { current.withLock { change(&$0) } }
    package func publish(_ notice: ServiceNotice) { publisher.put(.notice(notice, at: MonotonicClock.now)) }

    package func send(_ all: [Request]) {
        for start in stride(from: 0, to: all.count, by: Self.requestsPerInput) {
            requests.put(.cluster(Array(all[start...].prefix(Self.requestsPerInput)), replies: reports))
        }
    }
}

/// The event publisher's side of a link.
struct ClusterOutbox {
    let link: ClusterLink
    private var events: [EventMessage] = []

    init(_ link: ClusterLink) { self.link = link }

    /// Keeps an event for the cluster, or marks it as local if it cannot get there now.
    mutating func add(_ event: inout EventMessage) {
        switch event {
        case .transition(var transition):
            if link.status.scope == .local { transition.scope = .local }
            event = .transition(transition)
        case .notice(let notice): guard notice.code == Notice.Code.restarted.rawValue else { return }
        }
        events.append(event)
    }

    /// Call it after a batch, so that the levels of a node change together.
    mutating func flush() {
        if !events.isEmpty { link.reports.put(.published(exchange(&events, with: []))) }
    }
}

extension DetectorLoop {
    mutating func apply(_ request: ClusterLink.Request, replies: Mailbox<ClusterLink.Report>, at now: Instant) {
        switch request {
        case .watch(let shards):
            // It fails only if the context was shut down, and then so does the next turn.
            try? sockets.receiveOnly(shards)
            self.shards = shards
            updateExpectations(at: now)
            longRequests.append(
                .change(BulkChange(action: .release(keeping: shards), selection: NodeSelection(), sink: nil)))
        case .expect(let node, let time): expect(node, within: time, at: now)
        case .reportHeartbeat(let node):
            let arrival = detector.detector.status(of: NodeKey(of: node), at: now)?.lastArrival
            if let arrival { replies.put(.heard(node, at: arrival)) }
        case .expectNoLonger(let node):
            if !expected.contains(node) { detector.apply(.noExpectation(NodeKey(of: node), at: now), into: &events) }
        }
    }
}
