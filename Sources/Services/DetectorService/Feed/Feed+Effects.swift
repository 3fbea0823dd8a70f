import PhiAccrual
import PhiAvailability
import PhiEvents
import PhiReceivingService
import PhiRequests
import PhiStateStore

/// Events, and the changes that follow from them. A state store takes all of them or none.
struct StoreCommit {
    /// The events of a commit wait for each other.
    static let maxEvents = 256

    var events: [PackedEvent] = []
    var changes: [StoreChange] = []

    var isEmpty: Bool { events.isEmpty && changes.isEmpty }
}

extension Feed {
    typealias View = FeedStatistics

    /// How the rest of the service is doing. Read it after the inputs that it comes with.
    struct Condition {
        var detection: Detection.View
        /// Why the state store does not work; nil if it does, or if there is none.
        var storeLoss: StoreError?
        /// Nil outside a cluster.
        var scope: VerdictScope?
        /// The number of inputs that wait for `Detection`.
        var backlog = 0
    }

    /// What needs a socket, a file, or a thread.
    enum Chore {
        case reset(ServicePort)
        case history(HistoryRequest, to: ReplySink)
        case backup(copy: Timestamp?, offset: Int, ReceivedRequest)
        /// A client without a key has asked for this. With a key, the audit trail has it.
        case log(DetectorRequest, from: String?)
        case past(AvailabilityLink.Question, to: ReplySink)
        case reading(@Sendable (borrowing FeedState) -> BackgroundJob?)
    }

    /// Carry them out in the order in which they are declared.
    struct Effects {
        /// A node that is forgotten must find itself among the pages, so they go before the commit.
        var pages: [StoredPage] = []
        /// For the state store of the `ClusterJournal`.
        var commitsOfJournal: [StoreCommit] = []
        var commit = StoreCommit()
        /// Each element is due once the disk has all that came before it.
        var pingAnswers: [[PingAnswer]] = []

        /// The events of the commit.
        var published: [StoredEvent] = []
        var beacon: Beacon?
        /// A line of the log takes longer than an event.
        var unlogged: [EventMessage] = []
        var availability: [AvailabilityEvent] = []
        var mail = Mail()
        var replies: [Reply] = []
        var chores: [Chore] = []
    }
}
