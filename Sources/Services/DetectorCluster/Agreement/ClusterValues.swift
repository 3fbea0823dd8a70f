import PhiAccrual
import PhiEvents

// The values of a cluster's keys, as JSON.

/// What all detectors of a cluster must agree on. The first one writes it.
struct ClusterDefinition: Codable, Hashable, Sendable {
    var id: String
    /// Unix milliseconds at which it was written. Revisions of another epoch are no cursors in this one.
    var epoch: UInt64
    var levels: [String]
    var replicas: Int
    /// The level at which a node must be trusted to be present; nil without presence and leaders.
    var presence: String?
    /// The first of the leases of presence and leaders, which every detector renews. The others have the next numbers.
    var presenceLease: Int64
    /// Added to the revision of an election, it gives the fencing token. Nil until etcd has lost revisions.
    var tokenOffset: Int64?

    private enum CodingKeys: String, CodingKey {
        case id, epoch, levels, replicas, presence
        case presenceLease = "presence_lease"
        case tokenOffset = "token_offset"
    }

    /// For an etcd that has lost revisions. Whoever sees the new value reads all keys again.
    ///
    /// The time is only a margin: another detector may have seen a higher token than this one.
    mutating func beginEpoch(after former: UInt64, highestToken: Int64, at time: Timestamp) {
        let milliseconds = time.unixNanoseconds / 1_000_000
        epoch = max(UInt64(clamping: milliseconds), min(max(epoch, former), .max - 1) + 1)
        tokenOffset = max(milliseconds, highestToken, tokenOffset ?? 0)
    }

    /// Why a detector with the settings of `own` cannot be a member; nil if it can.
    func difference(from own: ClusterDefinition) -> String? {
        if levels != own.levels {
            let (names, ownNames) = (levels.joined(separator: ", "), own.levels.joined(separator: ", "))
            return "the cluster has the levels \(names), and this detector has \(ownNames): "
                + "give all detectors the same levels in the same order"
        }
        if replicas != own.replicas {
            return "the cluster has --replicas \(replicas), and this detector has \(own.replicas): use the same number"
        }
        guard presence != own.presence else { return nil }
        let (theirs, mine) = (presence ?? "off", own.presence ?? "off")
        return "the cluster has --presence \(theirs), and this detector has \(mine): use the same level"
    }
}

/// A living detector.
struct Registration: Codable, Hashable, Sendable {
    /// Detectors with the same number understand each other's keys, and count votes alike. Release 0.9.0 was the first with this one.
    static let presentVersion = 5

    var isListening = false
    /// Groups whose suspicions it holds.
    var holds: [GroupName] = []
    /// Nil stands for the lowest version.
    var version: Int? = presentVersion
    /// See `Hearing`. Nil stands for false.
    var isDeaf: Bool?
    /// Since when some detector of the cluster has always listened, in Unix nanoseconds. Nil until this one has caught up.
    var since: Int64?
    /// A fingerprint of each setting that all detectors should share.
    var settings: [String: String]?
    /// The version of the program. Nil only if the detector is too old.
    var release: String? = ProgramVersion.current

    private enum CodingKeys: String, CodingKey {
        case holds, version, since, settings, release
        case isDeaf = "deaf"
        case isListening = "listening"
    }

    var isTooOld: Bool { version ?? 0 < Self.presentVersion }
    func isHolding(_ scope: GroupName) -> Bool { holds.contains(.all) || holds.contains(scope) }
}

/// What one detector says about one node.
struct Opinion: Codable, Hashable, Sendable {
    struct AtLevel: Codable, Hashable, Sendable {
        var verdict = Verdict.new
        var cause: String?
        var policy: String?
    }
    var incarnation: UInt32
    /// Counted by this detector.
    var life: UInt32?
    /// Whether it has had three heartbeats of the node.
    var isHeard: Bool
    var levels: [AtLevel]
    /// True if only a pause spares the node the suspicion at the level of presence.
    var isAway: Bool?
    /// The number of levels, from the first one on, at which that is so. Nil stands for 0.
    var awayLevels: Int?
    /// True if the node is paused, and the detector cannot tell yet whether it is away.
    var isInDoubt: Bool?
    /// That of the detector when it wrote. The opinion counts while the detector has this lease. The key itself has none.
    var lease: Int64?
    /// By level, the timeout in seconds after which it has missed the node. Nil unless it misses the node at some level.
    var timeouts: [Double?]?
    /// Of the last heartbeat that it has had, while it suspects the node.
    var sequence: UInt32?
    /// By level, its answer to the suspicions of other detectors. Nil while `Inquiry` asks for none.
    var answers: [Inquiry.Answer?]?
    /// When it got the goodbye of a node that has left, in Unix nanoseconds.
    var leftAt: Int64?

    private enum CodingKeys: String, CodingKey {
        case incarnation, life, levels, lease, sequence, answers
        case timeouts = "timeout_seconds"
        case leftAt = "left_at"
        case isAway = "away"
        case awayLevels = "away_levels"
        case isInDoubt = "in_doubt"
        case isHeard = "heard"
    }

    subscript(level: Int) -> AtLevel { levels.indices.contains(level) ? levels[level] : AtLevel() }
    var isForgotten: Bool { self[0].verdict == .forgotten }
    /// Whether the detector has waited for the node in vain.
    var isMiss: Bool { !isHeard && (self[0].verdict == .suspected || isAwayAnywhere) }

    func contradicts(_ record: NodeRecord) -> Bool {
        incarnation != record.incarnation || levels.map(\.verdict) != record.verdicts
    }
}

/// The verdicts of the cluster on one node.
struct NodeRecord: Codable, Hashable, Sendable {
    var incarnation: UInt32
    /// The last starts before that one.
    var former: [UInt32] = []
    /// Each accepted restart adds 1.
    var life: UInt32
    /// By level.
    var verdicts: [Verdict]
    /// The node's timeout at the last verdict of each level, in seconds. A new owner waits that long for it.
    var timeouts: [Double?] = []
    /// The one detector that has heard the node while others waited for it in vain.
    var heardOnlyBy: String?
    /// When some detector has heard this start, in Unix nanoseconds. It is raised only with a suspicion, or to contradict a goodbye.
    var heardAt: Int64?
    /// When the verdict at the first level became `left`, in Unix nanoseconds; nil with another verdict.
    var leftAt: Int64?

    private enum CodingKeys: String, CodingKey {
        case incarnation, former, life, verdicts
        case timeouts = "timeout_seconds"
        case heardOnlyBy = "heard_only_by"
        case heardAt = "heard_at"
        case leftAt = "left_at"
    }

    subscript(level: Int) -> Verdict { verdicts.indices.contains(level) ? verdicts[level] : .new }
    var isForgotten: Bool { self[0] == .forgotten }
}

/// The node of a group that has been present longest.
struct LeaderRecord: Codable, Hashable, Sendable {
    var node: String
    /// The revision since which it is present.
    var since: Int64
    var labels: [String: String]
    /// That of the cluster at the election.
    var tokenOffset: Int64?

    private enum CodingKeys: String, CodingKey {
        case node, since, labels
        case tokenOffset = "token_offset"
    }
}

extension Stored<LeaderRecord> {
    /// The fencing token; nil without a leader.
    var token: Int64? { value.map { revision.addingSaturated($0.tokenOffset ?? 0) } }
}

/// A value with the revision of its last write.
struct Stored<Value: Decodable & Sendable>: Sendable {
    /// Nil if the key does not exist, or cannot be parsed. Detectors then overwrite it.
    var value: Value?
    /// 0 if the key does not exist.
    var revision: Int64 = 0
    var lease: Int64 = 0

    var exists: Bool { revision != 0 }
}

extension Stored {
    init(_ version: KeyVersion?) {
        guard let version, let bytes = version.value else {
            self.init()
            return
        }
        self.init(
            value: try? WireJSON.decode(Value.self, from: bytes), revision: version.revision, lease: version.lease)
    }
}

extension Transaction.Operation {
    static func put(_ key: String, json value: some Encodable, lease: Int64 = 0) -> Self {
        .put(key, (try? WireJSON.encode(value)) ?? [], lease: lease)
    }
}
