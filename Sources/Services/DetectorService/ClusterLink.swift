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
    private let links: ServiceLinks

    /// A millisecond or two of the detector loop.
    private static let requestsPerInput = 500

    init(_ status: ClusterStatus, _ links: ServiceLinks) throws(ZeroMQError) {
        self.links = links
        reports = try Mailbox()
        current = Mutex(status)
    }

    package var listening: Listening { links.report.turn(at: MonotonicClock.now).listening }
    /// Nil stands for all groups.
    package var heldGroups: [String?] { links.report.turn(at: MonotonicClock.now).heldGroups }
    package var status: ClusterStatus { current.withLock { $0 } }

    package func update(_ change: (inout ClusterStatus) -> Void) { current.withLock { change(&$0) } }
    package func publish(_ notice: ServiceNotice) { links.publisher.put(.notice(notice, at: MonotonicClock.now)) }

    package func send(_ all: [Request]) {
        for start in stride(from: 0, to: all.count, by: Self.requestsPerInput) {
            links.requests.put(.request(.cluster(Array(all[start...].prefix(Self.requestsPerInput)), replies: reports)))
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
