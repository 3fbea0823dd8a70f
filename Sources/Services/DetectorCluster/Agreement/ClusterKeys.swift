import PhiAccrual
import PhiDetectorService
import PhiDurableFiles

/// The keys of one cluster in etcd. All values are JSON. `docs/reference/cluster.md` describes the keys on which programs may rely.
struct ClusterKeys: Sendable {
    /// What a key that detectors read stands for.
    enum Meaning: Equatable {
        case definition, formerLife, sender, alerts
        case member(String), stop(String), report(String), runs(NodeIdentity), record(SharedRecord.Name)
        case detector(String), hold(GroupName), leader(GroupName)
        case claim(GroupName, job: JobName), candidate(id: String, GroupName), silentCarrier, targets(String)
        case node(NodeIdentity), opinion(NodeIdentity, detector: String), presence(NodeIdentity)
    }
    let prefix: String

    init(cluster: String) { prefix = "/phi/\(cluster)/" }

    /// Holds the `ClusterDefinition`.
    var definition: String { prefix + "cluster" }
    /// Holds the highest life of a forgotten node. New nodes begin above it.
    var formerLife: String { prefix + "life" }
    /// Names the detector that wrote the last batch. Each detector reads it once a second, to prove that its watch has not stalled.
    var lastWriter: String { prefix + "last-writer" }
    /// Names the detector that sends the alerts. It is deleted with that detector's lease.
    var sender: String { prefix + "sender" }
    /// Holds the open incidents, which a detector continues when it starts. Beyond 500 kB, the detector groups the dead nodes by itself.
    var incidents: String { prefix + "incidents" }
    /// Holds what receivers have acknowledged. Beyond 500 kB, a new sender repeats all open alerts instead.
    var alerts: String { prefix + "alerts" }
    /// Holds the address of a detector's `listen`. The key of a missing detector is deleted when a new one joins, or while
    /// enough detectors are registered.
    func member(_ name: String) -> String { "\(prefix)members/\(name)" }
    /// Says when a detector stopped cleanly. It is deleted when the detector is back, or is no member any more.
    func stop(of detector: String) -> String { "\(prefix)stopped/\(detector)" }
    var pauses: KeyRange { .below(prefix + "pauses/") }
    func record(_ name: SharedRecord.Name) -> String { prefix + name.key }
    var detectors: KeyRange { .below(prefix + "detectors/") }
    /// Holds a `Registration`. It is deleted with the detector's lease of 5 s, or when the detector stops.
    func detector(_ name: String) -> String { detectors.start + name }
    /// Holds the event `begins` of a hold that most detectors have. It is deleted when no detector has that hold.
    func hold(_ scope: GroupName) -> String { "\(prefix)hold/\(scope)" }
    /// Holds a `Carrier` for as long as most detectors find it silent.
    func silent(_ carrier: Carrier) -> String { "\(prefix)carriers/\(Self.name(of: carrier))" }
    var leaders: KeyRange { .below(prefix + "leader/") }
    func leader(_ group: GroupName) -> String { "\(prefix)leader/\(group)" }
    /// Describes the process that has last claimed a job, and says whether it has ended cleanly. It is deleted when no node of the
    /// group is present.
    func claim(_ group: GroupName, job: JobName = .unnamed) -> String {
        job == .unnamed ? "\(prefix)claims/\(group)" : namedClaims(group).start + job.description
    }
    func namedClaims(_ group: GroupName) -> KeyRange { .below("\(prefix)claims/\(group)/") }
    /// Describes a running `phi lead --node`. It is deleted with its lease of 10 s, or when the process stops.
    func candidate(_ id: String, in group: GroupName) -> String { "\(prefix)candidates/\(group)/\(id)" }
    /// Holds a `NodeRecord`. It is deleted when the node is forgotten.
    func node(_ node: NodeIdentity) -> String { "\(prefix)nodes/\(node)" }
    func opinions(on node: NodeIdentity) -> KeyRange { .below("\(prefix)opinions/\(node)/") }
    /// Holds an `Opinion`. It is deleted when its detector no longer watches the node, or by another detector after the writer's lease
    /// has expired.
    func opinion(on node: NodeIdentity, of detector: String) -> String { opinions(on: node).start + detector }
    /// Holds a `MemberReport`. It is deleted with the detector's lease.
    func report(of detector: String) -> String { "\(prefix)reports/\(detector)" }
    /// Holds a `TargetList`. It is deleted with the detector's lease.
    func targets(of detector: String) -> String { "\(prefix)targets/\(detector)" }
    /// Each key holds pings of a job, which all detectors apply in the order of the keys' revisions. A key is deleted when the job's
    /// shared record includes it, except for the last two keys.
    func runs(of node: NodeIdentity) -> KeyRange { .below("\(prefix)runs/\(node)/") }
    var presence: KeyRange { .below(prefix + "present/") }
    func presence(_ node: NodeIdentity) -> String { "\(prefix)present/\(node)" }

    /// The events.
    var feed: KeyRange { .below(prefix + "verdicts/") }
    var all: KeyRange { .below(prefix) }
    var nodeNotices: KeyRange { .below("\(feed.start)-/node/") }
    /// Holds the last transition. It is deleted when the node is forgotten, as is the notice of its last restart.
    func verdict(on node: NodeIdentity, level: String) -> String { "\(feed.start)\(level)/\(node)" }
    func restartNotice(_ node: NodeIdentity) -> String { "\(feed.start)-/restarted/\(node)" }
    /// Notices about nodes that may have no other key. They share 2,048 keys, so a later one replaces an earlier one at some time.
    func nodeNotice(_ number: Int64) -> String { "\(nodeNotices.start)\(number % 2048)" }
    /// Holds the last notices about pauses, incidents, and downtimes. Detectors read the revisions of this key for their histories.
    var history: String { "\(feed.start)-/history" }
    func holdNotice(_ scope: GroupName) -> String { "\(feed.start)-/hold/\(scope)" }

    /// Holds the notice `carrier-silent`, and is deleted with the key `silent`. The notice `carrier-heard` goes among the `nodeNotices`.
    func silenceNotice(_ carrier: Carrier) -> String { "\(feed.start)-/carrier/\(Self.name(of: carrier))" }

    /// The description of a carrier may have a slash.
    private static func name(of carrier: Carrier) -> String { fingerprint([carrier.description]) }

    /// Nil for a key that this version does not know.
    func meaning(of key: String) -> Meaning? {
        let parts = key.utf8.dropFirst(prefix.utf8.count).split(separator: UInt8(ascii: "/")).map {
            String(decoding: $0, as: UTF8.self)
        }
        let node = parts.count > 2 ? try? NodeIdentity(group: parts[1], name: parts[2]) : nil
        return switch (parts.first, parts.count) {
        case ("cluster", 1): .definition
        case ("life", 1): .formerLife
        case ("detectors", 2): .detector(parts[1])
        case ("hold", 2): .hold(GroupName(parts[1]))
        case ("leader", 2): .leader(GroupName(parts[1]))
        case ("claims", 2): .claim(GroupName(parts[1]), job: .unnamed)
        case ("claims", 3): .claim(GroupName(parts[1]), job: JobName(parts[2]))
        case ("carriers", 2): .silentCarrier
        case ("candidates", 3): .candidate(id: parts[2], GroupName(parts[1]))
        case ("nodes", 3): node.map(Meaning.node)
        case ("opinions", 4): node.map { .opinion($0, detector: parts[3]) }
        case ("present", 3): node.map(Meaning.presence)
        case ("sender", 1): .sender
        case ("alerts", 1): .alerts
        case ("members", 2): .member(parts[1])
        case ("stopped", 2): .stop(parts[1])
        case ("reports", 2): .report(parts[1])
        case ("targets", 2): .targets(parts[1])
        case ("runs", 4): node.map(Meaning.runs)
        default: SharedRecord.Name(parts: parts).map(Meaning.record)
        }
    }

}

typealias KeyChange = (meaning: ClusterKeys.Meaning, version: KeyVersion)

/// The name of a group, compared by its bytes as keys are.
struct GroupName: Hashable, Comparable, Sendable, Codable, CustomStringConvertible {
    private let bytes: [UInt8]

    /// The scope of a hold of all nodes. No group can have this name.
    static let all = GroupName("-")

    init(_ name: String) { bytes = Array(name.utf8) }
    var description: String { String(decoding: bytes, as: UTF8.self) }
    /// The scope of a hold as events name it; nil stands for all nodes.
    var heldGroup: String? { self == .all ? nil : description }

    static func < (one: GroupName, other: GroupName) -> Bool { one.bytes.lexicographicallyPrecedes(other.bytes) }

    init(from decoder: any Decoder) throws { self.init(try String(from: decoder)) }
    func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}
