import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiRequests

/// A message to the detector loop.
enum DetectorLoopInput: Sendable {
    /// What `RequestHandler` answers in order.
    enum Request: Sendable {
        case control(DetectorRequest, ReplySink)
        /// A new configuration.
        case reload(Reload)
        case overview(OverviewSurvey)
        case arrivals(ArrivalsRequest)
        case cluster([ClusterLink.Request], replies: Mailbox<ClusterLink.Report>)
    }
    case request(Request)
    case census(PendingCensus)
    /// The state store works again, and lacks what was learned while it was lost.
    case stateStoreRecovered
    /// Peers filled the memory of the socket to which nodes connect.
    case reset
    /// An incident says that these nodes are down together with their domain or their parent.
    case commonCause([NodeKey])
    case awaitedProbes(AwaitedProbes)
}

extension DetectorLoopInput {
    /// Maximum number of requests that wait for the detector loop.
    static let maxPending = 1000
}

extension ControlError {
    static let tooManyRequests = ControlError(
        .refused, "too many requests: \(DetectorLoopInput.maxPending) are waiting for an answer; try again later")
}
