import PhiAccrual
import PhiIncidents
import PhiNetworkProfiles
import PhiNotifications
import PhiRoles
import PhiZeroMQ

/// The configuration of a detector service. `docs/reference/configuration.md` documents it key by key.
package struct ServiceConfiguration: Hashable, Sendable {
    /// Endpoints to bind for nodes that connect.
    package var heartbeats: [Endpoint] = ["tcp://127.0.0.1:7710"]
    /// Endpoints to connect to, of nodes that bind.
    package var connect: [Endpoint] = []
    /// The targets that the service probes; nil: it probes none.
    package var probe: ProbeSource?
    /// Which of the reachable nodes this service watches.
    package var shard = Shard.whole
    /// Endpoints to bind for the event feed.
    package var events: [Endpoint] = ["tcp://127.0.0.1:7711"]
    /// Endpoints to bind for requests.
    package var control: [Endpoint] = ["tcp://127.0.0.1:7712"]
    /// The detector that evaluates arrivals, with the profile for new nodes.
    package var model = DetectorSpec.adaptive(.init(profile: NetworkProfile.any?.lateness))
    package var provenance = Provenance()
    /// Name or path of the model's profile; nil without a profile.
    package var profile: String? {
        get { provenance.profile }
        set { provenance.profile = newValue }
    }
    /// The levels with their policies: global, per group, and per node.
    package var policies = PolicyTable(levels: Level.standard(for: .adaptive(.init())))
    /// Nodes that should send heartbeats, each once, in the order in which they were stated.
    package var expected: [NodeIdentity] = []
    /// Planned absences that repeat.
    package var maintenance: [MaintenanceWindow] = []
    package var stated = StatedTimes()
    package var suspicion = Suspicion()
    /// What groups have instead of the settings above, by name.
    package var groups: [String: GroupSettings] = [:]
    /// The schedules and limits of jobs.
    package var jobs = JobTable()
    /// With the `min_trusted` of groups.
    package var incidents = IncidentSettings()
    package var notify: [Receiver] = []
    package var externalURL = ExternalURL.automatic
    /// The folder of the state store; nil persists nothing.
    package var state: String?
    /// Where all inputs of the detector are recorded; nil records nothing.
    package var record: RecordingBounds?
    package var limits = Limits()
    /// Where metrics and health checks are served; nil: nowhere.
    package var http: HTTPAddress? = .standard
    package var cluster = ClusterSettings()
    package var security = SecuritySettings()
    package var log = Log()

    package var levels: [Level] { policies.levels }

    /// Times that Phi otherwise derives from each node's heartbeats; nil for the default.
    package struct StatedTimes: Hashable, Sendable {
        package var interval: Duration?
        package var joinWithin: Duration?
        package var retention: Duration?
    }
    /// The interval of nodes that announce none; nil if unknown.
    package var interval: Duration? {
        get { stated.interval }
        set { stated.interval = newValue }
    }
    /// How long an expected node may take until its first heartbeat, without regard to its interval.
    package var joinWithin: Duration { stated.joinWithin ?? .seconds(60) }
    /// Time from the suspicion at the last level until a silent node is forgotten, without regard to its interval.
    package var retention: Duration { stated.retention ?? .seconds(86_400) }

    /// What delays, hastens, and ends a suspicion, beside its policy.
    package struct Suspicion: Hashable, Sendable {
        /// When a mass silence holds back suspicions; nil never does.
        package var hold: HoldRule? = HoldRule()
        /// How long a node may take to be heard again after its connection closed; `never`: a closed connection has no
        /// consequences.
        package var onClose = TimeoutBound.intervals(2)
        package var recovery = RecoveryRule()
        /// How many other agents must agree with a suspicion. It has no key: only `phi gossip` has agents to ask.
        package var confirmations = 0
    }

    package struct Log: Hashable, Sendable {
        package var format = LogFormat.logfmt
        package var level = LogLevel.info
    }

    package struct Limits: Hashable, Sendable {
        /// Maximum number of nodes; nil: what the memory allows.
        package var nodes: Int?
        package var maxNodes: Int { nodes ?? MemoryAllowance.ofProcess.nodes }
        /// Maximum number of events kept for subscribers that missed some.
        package var events = 100_000
        /// How long events are kept for people.
        package var history: Duration = .seconds(30 * 86_400)
        /// The most that these events take on the disk, in bytes.
        package var historySize = 1_000_000_000
        /// Memory of the whole service, in bytes, above which connections that fill it are closed; nil: what its nodes and events
        /// need, and 128 MiB.
        package var memory: Int?
        /// How fast new nodes are admitted; nil: as fast as they come.
        package var newNodes: NewNodeRate? = NewNodeRate()
        /// Maximum number of TCP connections; nil: what the memory and the limit on open files allow.
        package var connections: Int?
        /// Maximum number of subscriptions on one connection.
        package var subscriptions = 1000
        /// Maximum number of replies that wait for one client.
        package var replies = 64
        /// Number of groups that have metrics under their own names.
        package var groups = 1000
        /// Up to this number of nodes, each has its own metrics.
        package var nodeMetrics = 1000
        package init() {}

        /// What a watched node and its events take with two levels, in bytes: about what `tools/soak weight` measures.
        package static let bytesPerNode = 2300

        var warnings: [String] {
            guard let memory, memory / Self.bytesPerNode < maxNodes else { return [] }
            let (size, number) = (ByteCount.notation(memory), memory / Self.bytesPerNode)
            return ["limits.nodes is \(maxNodes), but limits.memory, \(size), holds only about \(number) nodes"]
        }
    }

    /// How fast new nodes are admitted. One connection may bring a tenth of this, unless it carries many trusted nodes.
    package struct NewNodeRate: Hashable, Sendable {
        /// Nodes per second in the long run.
        package var rate = 2000
        /// Nodes that may come at once.
        package var burst = 100_000
        package init() {}
    }
    package init() {}
}

/// Where recordings go, and their size limits.
package struct RecordingBounds: Hashable, Sendable {
    package var folder: String
    /// Size in bytes after which the next file begins.
    package var fileSize: Int = 64_000_000
    /// Total size in bytes above which the oldest files are deleted; at least `fileSize`.
    package var totalSize: Int = 1_000_000_000

    package init(folder: String) { self.folder = folder }
}

/// Format of the log; one line per entry.
package enum LogFormat: String, CaseIterable, Sendable {
    /// `time=… level=info message="ready" events=tcp://127.0.0.1:7711`
    case logfmt
    /// The same fields as one JSON object.
    case json
}

/// How important a line of the log is, in rising order.
package enum LogLevel: String, CaseIterable, Sendable { case debug, info, warning, error }
