import PhiAccrual
import PhiEvents

/// Something that an operator or a job has said to one detector, and that holds for its whole cluster.
package enum SharedRecord: Hashable, Sendable {
    /// A later record of the same name replaces an earlier one.
    package enum Name: Hashable, Sendable {
        case pause(Int64)
        case tuning(level: String, PolicyScope)
        case job(NodeIdentity)
        case forgotten(NodeIdentity)
        case invitation(fingerprint: String)
        case secret(id: String)
    }
    /// An entry of the plan of pauses, as the state store has it.
    case pause(id: Int64, until: Int64, request: [UInt8])
    case tuning(level: String, PolicyScope, Policy)
    case job(NodeAnnouncement, SharedJob)
    /// The time is in Unix nanoseconds.
    case forgotten(NodeIdentity, at: Int64)
    /// The line of a role file, which has only the public key.
    case invitation(fingerprint: String, line: String)
    /// The line of a token or of a secret for pings, which has only the hash.
    case secret(id: String, line: String)

    package var name: Name {
        switch self {
        case .pause(let id, _, _): .pause(id)
        case .tuning(let level, let scope, _): .tuning(level: level, scope)
        case .invitation(let fingerprint, _): .invitation(fingerprint: fingerprint)
        case .secret(let id, _): .secret(id: id)
        case .job(let node, _): .job(node.identity)
        case .forgotten(let node, _): .forgotten(node)
        }
    }
}

package enum SharedChange: Hashable, Sendable {
    case put(SharedRecord)
    case remove(SharedRecord.Name)
}

/// All records of a cluster, for a detector that may have missed changes.
package struct SharedState: Hashable, Sendable {
    /// Forgotten nodes come first.
    package let records: [SharedRecord]
    /// Whether the cluster has never had this detector's pauses and tunings, as after an upgrade. It then gets those that it lacks.
    /// Otherwise, those that it lacks were ended at another detector.
    package let keepsOwn: Bool
    /// Since when some detector has always listened, in Unix nanoseconds.
    package let listeningSince: Int64
    /// The pauses and tunings that a restore of etcd has brought back. The detector knows better what has become of them.
    package var outdated: Set<SharedRecord.Name> = []
    package var jobs: [JobHistory] = []

    package init(_ records: [SharedRecord], keepsOwn: Bool, listeningSince: Int64) {
        self.records = records
        self.keepsOwn = keepsOwn
        self.listeningSince = listeningSince
    }
}
