import PhiRequests

/// A change of members, as `phi watch --members` and the server-sent events write it.
///
/// The fields are written in alphabetical order, and programs that follow a released example expect `kind` first. So only
/// `KeptMemberLines`, which a listener must ask for, may set a field that comes before it.
package struct MemberLine: Encodable {
    package struct Fields: Encodable {
        package let group: String
        package let node: String
        package let life: UInt32
        package let incarnation: UInt32
        package let labels: [String: String]
    }
    package let kind: String
    package let member: Fields?
    package let reason: String?
    /// For how long this run of the detector has been able to hear nodes.
    package internal(set) var listeningSeconds: Double?
    /// The log from which the line comes.
    package internal(set) var epoch: UInt64?
    /// For how long a detector that has lost its state must listen before the member counts as unheard.
    package internal(set) var keepSeconds: Double?

    /// - Parameter header: The header of the last answer, from which the change follows.
    package init(_ change: MemberChange, after header: MembersPage.Header) {
        switch change {
        case .joined(let member): self.init("joined", member)
        case .updated(let member): self.init("updated", member)
        case .lost(let member, let reason): self.init("lost", member, reason: reason.description)
        case .live:
            self.init("live", nil)
            listeningSeconds = header.listeningSeconds
        case .stale(let reason): self.init("stale", nil, reason: reason)
        }
    }

    init(_ kind: String, _ member: Member?, reason: String? = nil) {
        self.kind = kind
        self.member = member.map {
            Fields(group: $0.group, node: $0.node, life: $0.life, incarnation: $0.incarnation, labels: $0.labels)
        }
        self.reason = reason
    }

    private enum CodingKeys: String, CodingKey {
        case kind, member, reason, epoch
        case listeningSeconds = "listening_seconds"
        case keepSeconds = "keep_seconds"
    }
}
