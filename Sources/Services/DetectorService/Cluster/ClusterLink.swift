import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiRequests
import Synchronization

/// Connects the threads of a detector with the thread that runs its part in a cluster. Neither side waits for the other.
package final class ClusterLink: Sendable {
    private struct State {
        var status: ClusterStatus
        var standing: ClusterStanding
        var fleet = ShownFleet()
        /// What the views of the detector's values do not say.
        var condition = Condition()
    }

    package let reports: Mailbox<Report>
    package let clock: AgreedClock
    private let state: Mutex<State>
    private let links: ServiceLinks

    init(_ status: ClusterStatus, reports: Mailbox<Report>, clock: AgreedClock, _ links: ServiceLinks) {
        self.links = links
        self.clock = clock
        self.reports = reports
        state = Mutex(State(status: status, standing: ClusterStanding(at: links.now)))
    }

    package var status: ClusterStatus { state.withLock { $0.status } }
    var scope: VerdictScope { state.withLock { $0.status.scope } }
    var standing: ClusterStanding { state.withLock { $0.standing } }
    var fleet: ShownFleet { state.withLock { $0.fleet } }

    /// - Parameter settings: A fingerprint of each setting that all detectors should share.
    package func note(settings: [String: String]) { state.withLock { $0.condition.settings = settings } }
    package func note(targets: TargetList) { state.withLock { $0.condition.targets = targets } }
    func note(receivers: [ReceiverStatus]) { state.withLock { $0.condition.receivers = receivers } }

    // MARK: The cluster's thread

    package var condition: Condition {
        state.withLock { $0.condition }.adding(links.turn, links.alerting.view)
    }

    package func show(_ status: ClusterStatus, _ standing: ClusterStanding, _ fleet: ShownFleet) {
        state.withLock { $0 = State(status: status, standing: standing, fleet: fleet, condition: $0.condition) }
    }

    package func send(_ news: News) { links.send(Mail(news, at: links.now)) }
    package func deliver(_ answers: [PingAnswer]) { links.pings.deliver(answers) }
}

extension ClusterLink.Condition {
    func adding(_ detection: Detection.View, _ alerting: Alerting.View) -> Self {
        var condition = self
        condition.listening = detection.listening
        condition.heldGroups = detection.heldGroups
        condition.silentCarriers = detection.silentCarriers
        condition.troubles = alerting.troubles
        return condition
    }
}

extension ClusterLink {
    /// What a step of the detector's part in its cluster has for the detector.
    package struct News: Sendable {
        package var requests: [Request] = []
        package var answers: [Answer] = []
        package var journal: [JournalInput] = []
        package var incidents: [IncidentTracker.Input] = []
        package var notices: [ServiceNotice] = []

        package init() {}
    }
}

extension Mail {
    /// A millisecond or two of `Detection`.
    private static let requestsPerInput = 500

    init(_ news: ClusterLink.News, at now: Instant) {
        for start in stride(from: 0, to: news.requests.count, by: Self.requestsPerInput) {
            detection.append(.request(.cluster(Array(news.requests[start...].prefix(Self.requestsPerInput)))))
        }
        alerting = news.incidents.map(Alerting.Input.tracker)
        feed = news.journal.map(Feed.Input.common)
        feed += news.notices.map { .notice($0, at: now) }
        feed += news.answers.map { .answered(.cluster($0)) }
    }
}
