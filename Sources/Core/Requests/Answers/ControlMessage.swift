import PhiAccrual
import PhiEvents

/// `{"id": 1, "ok": {…}}` or `{"id": 1, "error": {"code": "…", "message": "…"}}`.
package struct ControlReply<Answer: Codable & Sendable>: Codable, Sendable {
    package var id: Int64
    package var ok: Answer?
    package var error: ControlError?

    package init(id: Int64, ok: Answer) { (self.id, self.ok) = (id, ok) }
    package init(id: Int64, error: ControlError) { (self.id, self.error) = (id, error) }
}

extension ControlReply {
    /// The same bytes as `WireJSON.encode` of a reply whose answer is encoded already.
    /// - Parameter ignored: The fields of the request that had no effect.
    package static func json(id: Int64, _ reply: Result<[UInt8], ControlError>, ignored: [String] = []) throws
        -> [UInt8]
    {
        var line = JSONLine()
        if case .failure(let error) = reply {
            line.begin("error")
            line.add(encoded: try WireJSON.encode(error))
        }
        line.add("id", ifPresent: id)
        if case .success(let answer) = reply {
            line.begin("ok")
            line.add(encoded: answer)
        }
        line.add("ignored", ifPresent: ignored.isEmpty ? nil : ignored)
        return line.end()
    }
}

/// Answer to `events` and `snapshot`.
package struct EventsAnswer<Event: Codable & Sendable>: Codable, Sendable {
    package var epoch: UInt64
    /// The answer is complete up to and including this sequence, for topics with the requested prefix.
    package var through: UInt64
    /// Whether there are more events: ask again from `through`.
    package var more: Bool
    /// In order of their sequences.
    package var events: [Event]

    package init(epoch: UInt64, through: UInt64, more: Bool, events: [Event]) {
        (self.epoch, self.through, self.more, self.events) = (epoch, through, more, events)
    }
}

/// Answer to `history`.
package struct HistoryAnswer<Event: Codable & Sendable>: Codable, Sendable {
    /// In order of time.
    package var entries: [Entry]
    /// Where the next page starts: ask again `from` this instant on, with this `cursor`. Nil after the last page.
    package var next: Next?
    /// Whether only the events in memory were searched, because the detector has no state store.
    package var isMemoryOnly: Bool

    /// An event, or the first heartbeats of new nodes within a second.
    package struct Entry: Codable, Sendable {
        package var event: Event?
        package var firstHeartbeats: FirstHeartbeats?
        package init(event: Event) { self.event = event }
        package init(_ firstHeartbeats: FirstHeartbeats) { self.firstHeartbeats = firstHeartbeats }
        private enum CodingKeys: String, CodingKey {
            case event
            case firstHeartbeats = "first_heartbeats"
        }
    }
    package struct FirstHeartbeats: Codable, Hashable, Sendable {
        package var at: Timestamp
        package var group: String?
        package var count: Int
        package init(at: Timestamp, group: String?, count: Int) {
            (self.at, self.group, self.count) = (at, group, count)
        }
    }
    package struct Next: Codable, Hashable, Sendable {
        package var from: Timestamp
        package var cursor: Int
        package init(from: Timestamp, cursor: Int) { (self.from, self.cursor) = (from, cursor) }
    }

    package init(entries: [Entry], next: Next?, isMemoryOnly: Bool) {
        (self.entries, self.next, self.isMemoryOnly) = (entries, next, isMemoryOnly)
    }
    private enum CodingKeys: String, CodingKey {
        case entries, next
        case isMemoryOnly = "memory_only"
    }
}

/// Answer to `nodes`.
public struct NodesAnswer: Codable, Hashable, Sendable {
    /// A planned absence that lasts.
    public struct Pause: Codable, Hashable, Sendable {
        /// Seconds until the absence ends.
        public var secondsLeft: Double
        /// Why it was announced; may be empty.
        public var reason: String
        package init(secondsLeft: Double, reason: String) { (self.secondsLeft, self.reason) = (secondsLeft, reason) }
        private enum CodingKeys: String, CodingKey {
            case reason
            case secondsLeft = "seconds_left"
        }
    }
    /// A node as the detector sees it.
    public struct Node: Codable, Hashable, Sendable {
        /// What one level says about the node.
        public struct AtLevel: Codable, Hashable, Sendable {
            /// `new`, `learning`, `trusted`, `suspected`, `held`, `paused`, or `left`.
            public var state: String
            /// The level's last published verdict. It differs from `state` while the node is paused or held.
            public var verdict: String?
            /// When the state began; nil if unknown.
            public var since: Timestamp?
            /// Seconds until the node is suspected if no heartbeat arrives. Nil if it cannot be suspected now, or while no
            /// interval is known.
            public var secondsLeft: Double?
            /// The timeout: seconds of silence after which the node is suspected. Nil while no interval is known.
            public var thresholdSeconds: Double?
            /// The threshold: the φ that a silence reaches when the timeout expires. Nil without either.
            public var effectivePhi: Double?
            package init(
                state: String, verdict: String? = nil, since: Timestamp? = nil, secondsLeft: Double?,
                thresholdSeconds: Double?, effectivePhi: Double? = nil
            ) {
                self.effectivePhi = effectivePhi
                (self.state, self.verdict, self.since) = (state, verdict, since)
                (self.secondsLeft, self.thresholdSeconds) = (secondsLeft, thresholdSeconds)
            }
            private enum CodingKeys: String, CodingKey {
                case state, verdict, since
                case secondsLeft = "seconds_left"
                case effectivePhi = "effective_phi"
                case thresholdSeconds = "threshold_seconds"
            }
        }
        /// Nil while the node's name is unknown.
        public var group: String?
        /// The name within the group; nil while it is unknown.
        public var node: String?
        /// The node’s key in heartbeats, as 16 hexadecimal digits.
        public var key: String
        /// Its state at all levels: `suspected` if any level suspects it, else that of the first level.
        public var state: String?
        /// When that state began; nil if unknown.
        public var since: Timestamp?
        /// Why it is suspected, such as `timeout` or `connection-closed`; nil in other states.
        public var cause: String?
        /// Whether the node is silent for longer than two intervals and than half of its timeout. This is a hint, and no
        /// verdict.
        public var late: Bool?
        /// The number of the node’s start, as the node says it.
        public var incarnation: UInt32
        /// Which of the node's lives this is: it never decreases, and each accepted restart adds 1. 0 for a node that was not
        /// heard yet.
        public var life: UInt32?
        /// Number of accepted restarts since the detector first heard the node.
        public var restarts: UInt32?
        /// The number of its last heartbeat; nil before the first.
        public var sequence: UInt32?
        /// How suspicious its silence is: φ, at least 0, without unit. Nil while too little is known.
        public var phi: Double?
        /// Seconds since its last heartbeat; nil before the first.
        public var silenceSeconds: Double?
        /// True if the node may have been silent for longer: the detector was killed, and the silence counts from its restart. Else nil.
        public var silenceIsMinimum: Bool?
        /// Seconds from one heartbeat to the next, as expected; nil while unknown.
        public var expectedSeconds: Double?
        /// Number of heartbeats that are missing in the present silence.
        public var missing: Int64
        /// Number of heartbeats that never arrived since the node started.
        public var lost: Int64?
        /// Number of heartbeats that were discarded, such as duplicates.
        public var discarded: Int64
        /// Number of gaps between heartbeats from which its timeout is estimated.
        public var samples: Int
        /// What the node announced about itself.
        public var labels: [String: String]
        /// The verdicts, by name of their level.
        public var levels: [String: AtLevel]
        /// The node's planned absence, while it lasts.
        public var pause: Pause?
        /// The pause of the node's alerts, while it lasts. It changes no verdict.
        public var alertPause: Pause?
        /// The rule of a job in words, as in `JobAnswer`; nil for other nodes.
        public var job: String?
        /// The last and the next run of a job; nil for other nodes.
        public var runs: JobAnswer.Summary?

        package init(
            group: String?, node: String?, key: String, state: String?, late: Bool?, incarnation: UInt32, life: UInt32?,
            restarts: UInt32?, sequence: UInt32?, phi: Double?,
            silenceSeconds: Double?, silenceIsMinimum: Bool? = nil, expectedSeconds: Double?, missing: Int64,
            lost: Int64? = nil, discarded: Int64, samples: Int, labels: [String: String], levels: [String: AtLevel]
        ) {
            (self.group, self.node, self.key, self.incarnation, self.sequence) = (
                group, node, key, incarnation, sequence
            )
            (self.state, self.late, self.life, self.restarts) = (state, late, life, restarts)
            (self.phi, self.silenceSeconds, self.expectedSeconds) = (phi, silenceSeconds, expectedSeconds)
            (self.silenceIsMinimum, self.lost) = (silenceIsMinimum, lost)
            (self.missing, self.discarded, self.samples) = (missing, discarded, samples)
            (self.labels, self.levels) = (labels, levels)
        }
        static let fields = CodingKeys.allCases.map(\.rawValue)
        private enum CodingKeys: String, CodingKey, CaseIterable {
            case group, node, key, state, since, cause, late, incarnation, life, restarts, sequence, phi, missing, lost
            case discarded, samples, labels, levels, pause, job, runs
            case alertPause = "alert_pause"
            case silenceIsMinimum = "silence_is_minimum"
            case silenceSeconds = "silence_seconds"
            case expectedSeconds = "expected_seconds"
        }
    }
    /// The nodes of this page.
    public var nodes: [Node]
    /// Where the next page starts; nil after the last.
    public var cursor: Int?
    /// By group and state, the numbers of the nodes that `having` has left out of this page. Nodes without a name have the group "".
    package var others: [String: [String: Int]]?

    package init(nodes: [Node], cursor: Int?) { (self.nodes, self.cursor) = (nodes, cursor) }
}

/// Answer to `status`.
public struct StatusAnswer: Codable, Hashable, Sendable {
    /// A level with its global policy.
    public struct LevelPolicy: Codable, Hashable, Sendable {
        /// The name of the level.
        public var name: String
        /// The policy, in the notation of `Policy`.
        public var policy: String
        package init(name: String, policy: String) { (self.name, self.policy) = (name, policy) }
    }
    /// The state store and its condition.
    public struct StateStoreStatus: Codable, Hashable, Sendable {
        /// The path of the folder.
        public var folder: String
        /// Number of events in the state store.
        public var events: UInt64
        /// Why persistence stopped; nil while it works.
        public var lost: String?
        package init(folder: String, events: UInt64, lost: String?) {
            (self.folder, self.events, self.lost) = (folder, events, lost)
        }
    }
    /// A limit and its use.
    public struct LimitStatus: Codable, Hashable, Sendable {
        /// The configuration key.
        public var name: String
        /// Nil without a limit.
        public var limit: Int?
        /// Nil where it is not measured.
        public var used: Int?
        /// How often it refused something since the service started.
        public var refused: Int64
        /// Whether it refused something within the last minute.
        public var isRefusing: Bool
        /// Which nodes the detector cannot watch because of it, as a sentence; nil if there are none.
        public package(set) var unwatched: String?
        package init(name: String, limit: Int?, used: Int?, refused: Int64, isRefusing: Bool) {
            (self.name, self.limit, self.used, self.refused, self.isRefusing) = (name, limit, used, refused, isRefusing)
        }
        private enum CodingKeys: String, CodingKey {
            case name, limit, used, refused, unwatched
            case isRefusing = "refusing"
        }
    }
    /// Unix milliseconds at which the event log was created.
    public var epoch: UInt64
    /// Number of the last event.
    public var sequence: UInt64
    /// Seconds since the detector started.
    public var uptimeSeconds: Double
    /// From the least to the most certain level.
    public var levels: [LevelPolicy]
    /// Number of nodes that the detector knows.
    public var nodes: Int
    /// Number of heartbeats by outcome, such as `fresh` or `duplicate`, since the service started.
    public var heartbeats: [String: Int64]
    /// Frames that are not heartbeats, by reason.
    public var malformed: [String: Int64]
    /// How late the timestamps of arrivals may be at present, in seconds. No node is suspected earlier than this after
    /// its expected arrival.
    public var timestampUncertaintySeconds: Double
    /// Endpoints as bound or connected to.
    public var endpoints: [String: [String]]
    /// Nil for a service without a state store.
    public var stateStore: StateStoreStatus?
    /// Limits on what peers can use.
    public var limits: [LimitStatus]?
    /// Groups in which a hold delays suspicions; `all` for all nodes.
    public var holds: [String]?
    /// As in a beacon.
    package var silentCarriers: [Carrier]?
    /// Numbers of groups and of nodes that have their own policies.
    public var overrides: Overrides?
    /// Nil unless the detector is that of an agent of `phi gossip`.
    public var gossip: GossipStatus?
    /// Nil unless the detector is a member of a cluster on etcd.
    public var cluster: ClusterStatus?
    /// Why the detector serves no HTTP at its default port; nil if it does, or if HTTP is off.
    public var httpFailure: String?
    /// The keys that the detector admits, and what it has refused.
    public var security: SecurityStatus?
    /// Number of open incidents.
    public var openIncidents: Int?
    /// The receivers of notifications; nil without any.
    public var receivers: [ReceiverStatus]?
    /// What tells the alerts of this detector from those of others.
    public var alertScope: String?
    /// The nodes of each maintenance window; nil without any.
    package var maintenance: [NodeSelection]?
    /// Nil without any.
    package var alertPauses: [AlertPause]?
    /// What is wrong at present.
    public var problems: [Problem]?
    /// Settings that would suit the fleet better, or a reload that is due, as sentences; nil if there are none.
    package var advice: [String]?
    /// How many scopes have their own policies.
    public struct Overrides: Codable, Hashable, Sendable {
        /// Number of groups.
        public var groups: Int
        /// Number of single nodes.
        public var nodes: Int
        package init(groups: Int, nodes: Int) { (self.groups, self.nodes) = (groups, nodes) }
    }

    package init(
        epoch: UInt64, sequence: UInt64, uptimeSeconds: Double, levels: [LevelPolicy], nodes: Int,
        heartbeats: [String: Int64], malformed: [String: Int64], timestampUncertaintySeconds: Double,
        endpoints: [String: [String]], stateStore: StateStoreStatus? = nil, limits: [LimitStatus]? = nil,
        holds: [String]? = nil, overrides: Overrides? = nil, gossip: GossipStatus? = nil, httpFailure: String? = nil,
        security: SecurityStatus? = nil, cluster: ClusterStatus? = nil
    ) {
        (self.holds, self.overrides, self.security, self.cluster) = (holds, overrides, security, cluster)
        (self.limits, self.gossip, self.httpFailure) = (limits, gossip, httpFailure)
        (self.epoch, self.sequence, self.uptimeSeconds, self.levels) = (epoch, sequence, uptimeSeconds, levels)
        (self.nodes, self.heartbeats, self.malformed, self.endpoints) = (nodes, heartbeats, malformed, endpoints)
        (self.timestampUncertaintySeconds, self.stateStore) = (timestampUncertaintySeconds, stateStore)
    }
    public init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        epoch = try object.decode(UInt64.self, forKey: .epoch)
        sequence = try object.decode(UInt64.self, forKey: .sequence)
        uptimeSeconds = try object.decode(Double.self, forKey: .uptimeSeconds)
        levels = try object.decode([LevelPolicy].self, forKey: .levels)
        nodes = try object.decode(Int.self, forKey: .nodes)
        heartbeats = try object.decode([String: Int64].self, forKey: .heartbeats)
        malformed = try object.decode([String: Int64].self, forKey: .malformed)
        timestampUncertaintySeconds = try object.decode(Double.self, forKey: .timestampUncertaintySeconds)
        endpoints = try object.decode([String: [String]].self, forKey: .endpoints)
        stateStore = try object.decodeIfPresent(StateStoreStatus.self, forKey: .stateStore)
        limits = try object.decodeIfPresent([LimitStatus].self, forKey: .limits)
        holds = try object.decodeIfPresent([String].self, forKey: .holds)
        silentCarriers = try? object.decodeIfPresent([Carrier].self, forKey: .silentCarriers)
        overrides = try object.decodeIfPresent(Overrides.self, forKey: .overrides)
        gossip = try object.decodeIfPresent(GossipStatus.self, forKey: .gossip)
        cluster = try object.decodeIfPresent(ClusterStatus.self, forKey: .cluster)
        httpFailure = try object.decodeIfPresent(String.self, forKey: .httpFailure)
        security = try object.decodeIfPresent(SecurityStatus.self, forKey: .security)
        openIncidents = try object.decodeIfPresent(Int.self, forKey: .openIncidents)
        receivers = try object.decodeIfPresent([ReceiverStatus].self, forKey: .receivers)
        problems = try object.decodeIfPresent([Problem].self, forKey: .problems)
        advice = try object.decodeIfPresent([String].self, forKey: .advice)
        alertScope = try object.decodeIfPresent(String.self, forKey: .alertScope)
        maintenance = try object.decodeIfPresent([NodeSelection].self, forKey: .maintenance)
        alertPauses = try object.decodeIfPresent([AlertPause].self, forKey: .alertPauses)
    }
    private enum CodingKeys: String, CodingKey {
        case epoch, sequence, levels, nodes, heartbeats, malformed, endpoints, limits, holds, overrides, gossip
        case security, cluster, receivers
        case problems, advice
        case alertScope = "alert_scope"
        case alertPauses = "alert_pauses"
        case silentCarriers = "silent_carriers"
        case maintenance
        case openIncidents = "open_incidents"
        case stateStore = "state_store"
        case httpFailure = "http_failure"
        case uptimeSeconds = "uptime_seconds"
        case timestampUncertaintySeconds = "timestamp_uncertainty_seconds"
    }
}
