import PhiAccrual

/// The name that `--job` gives to a job of a leader. The job without a name has the empty one, which `--job` refuses.
typealias JobName = GroupName

extension JobName {
    static let unnamed = JobName("")
}

/// A process of `phi lead` that runs a job when its node leads.
package struct Candidate: Codable, Hashable, Sendable {
    /// A random text. Two machines from one image may agree in all other fields.
    package var id: String
    package var node: String
    package var host: String
    package var pid: Int32
    /// The value of `--job`.
    package var job: String?
    /// A hash of its command, which may hold a password. Nil in a claim that a version before 0.9 has left.
    package var command: String?

    /// Only in a claim: true if the process has ended as it should. Nil stands for false.
    var stopped: Bool?
    /// Only in a claim that is stopped: true if its job had started, and all its processes are gone. Nil stands for false.
    var ended: Bool?
    /// Only in a claim: true if the lead has moved on although no other node had a candidate. Nil stands for false.
    var displaced: Bool?
    /// Only in the claim of a named job.
    var tenure: Tenure?

    package init(id: String, node: String, host: String, pid: Int32, job: String? = nil, command: String? = nil) {
        self.id = id
        self.node = node
        self.host = host
        self.pid = pid
        self.job = job
        self.command = command
    }

    var jobName: JobName { job.map(JobName.init) ?? .unnamed }

    /// What it writes to claim its job under this leader.
    func claim(under leader: LeaderRecord) -> Candidate {
        var claim = self
        claim.tenure = job == nil ? nil : leader.tenure
        return claim
    }

    package static let adviceOnOtherCommand =
        "If one command replaces the other, stop the old process. To run both, give each its own --job NAME"

    /// Whether the other process is known to run another command.
    package func differsInCommand(from other: Candidate) -> Bool {
        command != nil && other.command != nil && command != other.command
    }
}

/// The time from one election to the next. Unlike a term, it outlasts the restarts of the job without a name.
struct Tenure: Codable, Hashable, Sendable {
    /// As in the `LeaderRecord`.
    var since: Int64
    var tokenOffset: Int64?

    private enum CodingKeys: String, CodingKey {
        case since
        case tokenOffset = "token_offset"
    }
}

extension LeaderRecord {
    var tenure: Tenure { Tenure(since: since, tokenOffset: tokenOffset) }

    func isNode(of candidate: Candidate) -> Bool { node.utf8.elementsEqual(candidate.node.utf8) }
}

extension Stored<LeaderRecord> {
    /// Whether a claim was made under the present leader.
    ///
    /// A claim is written only while the leader's key is unchanged. So one that is not older than that key is about its term.
    /// The claim of a named job lasts for the whole tenure.
    func isClaimed(by claim: Stored<Candidate>) -> Bool {
        guard let holder = claim.value, let tenure = holder.tenure else { return exists && claim.revision >= revision }
        return value?.tenure == tenure && value?.isNode(of: holder) == true
    }
}

extension Stored<Candidate> {
    /// The fencing token of a named job: the revision of its claim. Nil for the job without a name, which has the leader's token.
    var token: Int64? { value?.tenure.map { revision.addingSaturated($0.tokenOffset ?? 0) } }
}
