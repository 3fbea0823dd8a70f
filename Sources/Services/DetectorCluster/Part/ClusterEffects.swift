import Logging
import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiIncidents

/// What a step of a `ClusterPart` asks for. Store its memory first, and then carry the effects out in this order.
struct ClusterEffects: Sendable {
    /// To the other detectors, because etcd does not take them.
    var forwardedPings: [PendingPing] = []
    /// To the detector loop.
    var requests: [ClusterLink.Request] = []
    /// Deliver each when the kept pings are stored, and its ping has had time to reach the other detectors.
    var pingAnswers: [PingAnswer] = []
    /// They let the requests of operators go on.
    var answers: [ClusterLink.Answer] = []
    /// Whether to ask the other detectors if they work with etcd.
    var asksPeers = false
    var journal: [JournalInput] = []
    var incidents: [IncidentTracker.Input] = []
    var notices: [ServiceNotice] = []
    var orders: [EtcdOrder] = []
    var log: [LogLine] = []
    /// If set, the program ends.
    var refusal: ClusterRefusal?

    struct LogLine: Sendable {
        var level = Logger.Level.warning
        let text: String
        var metadata: Logger.Metadata?
    }
}

/// What a detector keeps of its cluster over a restart. It must also outlast etcd's data.
struct ClusterMemory: Sendable {
    /// The open alerts of a cluster, which keep their keys if all detectors are restored on an empty etcd.
    struct Alerts: Codable, Hashable, Sendable {
        /// The id of the cluster.
        let id: String
        /// The value of the key `alerts`.
        let ledgers: String
    }

    var id: String?
    var tokens = SeenTokens()
    var progress: RecordExchange.Progress?
    var position: FeedPosition?
    var alerts: Alerts?
    var keptPings: [NodeIdentity: [OrderedPing]] = [:]

    /// The detector has all events up to this revision.
    mutating func note(revision: Int64, in view: ClusterView) {
        position = FeedPosition(epoch: view.epoch, revision: max(revision, position?.revision ?? 0))
    }

    /// - Returns: The alerts that the next sender inherits; nil while the cluster's id is unknown.
    mutating func note(alertsIn view: ClusterView) -> [UInt8]? {
        guard let id else { return nil }
        let former = alerts?.id == id ? alerts?.ledgers : nil
        let ledgers = view.alerts ?? Array((former ?? "").utf8)
        alerts = Alerts(id: id, ledgers: String(decoding: ledgers, as: UTF8.self))
        return ledgers
    }
}

extension ClusterEffects {
    /// The part that is for the detector's values.
    var news: ClusterLink.News {
        var news = ClusterLink.News()
        news.requests = requests
        news.answers = answers
        news.journal = journal
        news.incidents = incidents
        news.notices = notices
        return news
    }
}
