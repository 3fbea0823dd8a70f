import Logging
import PhiAccrual
import PhiAlertTiming
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiReceivingService
import PhiRequests

extension Detection {
    enum Input: Sendable {
        /// What `RequestHandler` answers in order.
        enum Request: Sendable {
            case control(DetectorRequest, ReplySink)
            /// A new configuration.
            case reload(Reload)
            case overview(OverviewSurvey)
            case arrivals(ArrivalsRequest)
            case cluster([ClusterLink.Request])
        }
        case request(Request)
        case census(PendingCensus)
        /// The state store works again, and lacks what was learned while it was lost.
        case stateStoreRecovered
        /// Peers filled the memory of the socket to which nodes connect.
        case reset
        case down(DownNodes)
        /// An incident says that these nodes are down together with their domain or their parent.
        case commonCause([NodeKey])
        case awaitedProbes(AwaitedProbes)
        /// What the agent of this process has reported besides heartbeats.
        case agent(AgentLink.Report)
        /// What a machine has answered, and the nodes of the connection that was asked.
        case host(HostNotice, carrying: Set<NodeKey>)

        /// Maximum number of requests that wait for it.
        static let maxPending = 1000
    }

    /// How the receiving of a turn has ended.
    struct Drain {
        /// Whether everything was received that had arrived when the turn began.
        var isComplete = true
        /// What waited in the system's queues of the `largestConnections` when the turn began.
        var unread: [UnreadBytes] = []
        /// The openings and closings since the last turn. It may be nil if there were none, unless it `awaitsConnections`.
        var connections: [Connections.Change]?
    }

    /// Show the view before these are carried out.
    struct Effects {
        var mail = Mail()
        var jobs: [BackgroundJob] = []
        /// Answers that must arrive even while the feed hangs.
        var deliveries: [@Sendable () -> Void] = []
        /// Those that wait for no disk.
        var pingAnswers: [PingAnswer] = []
        var calls: [CallInbox.Change] = []
        var limits: [LimitLedger.Note] = []
        /// The nodes that the agent of this process must forget too.
        var forgotten: [NodeKey] = []
        /// The first bytes of the keys whose heartbeats to receive; nil if they are the same.
        var shards: Set<UInt8>?
        /// Whether to close the socket to which nodes connect, and to bind it anew.
        var resetsSocket = false
        var recording = RecordingOrders()
    }

    struct RecordingOrders {
        /// Whether to pass the inputs so far to the recorder.
        var flushes = false
        /// Nil unless the configuration was reloaded.
        var waits: AlertWaits?
        var requests: [(isOn: Bool, sink: ReplySink)] = []
    }
}

/// What `Detection` uses besides its inputs.
struct Surroundings: Sendable {
    /// A client's filter decides what a node costs, so only a clock can bound the work of a step. In a simulation, it stands still.
    let clocks: ServiceClocks
    /// All doors of the service share it, so that a revoked key gets in nowhere.
    let access: AccessControl
    let logger: Logger

    var now: Instant { clocks.now }
}

extension ControlError {
    static let tooManyRequests = ControlError(
        .refused, "too many requests: \(Detection.Input.maxPending) are waiting for an answer; try again later")
}
