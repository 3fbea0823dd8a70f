/// A change of members, as `phi watch --members` and the server-sent events write it.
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

    package init(_ change: MemberChange) {
        switch change {
        case .joined(let member): self.init("joined", member)
        case .updated(let member): self.init("updated", member)
        case .lost(let member, let reason): self.init("lost", member, reason: reason.description)
        case .live: self.init("live", nil)
        case .stale(let reason): self.init("stale", nil, reason: reason)
        }
    }

    private init(_ kind: String, _ member: Member?, reason: String? = nil) {
        self.kind = kind
        self.member = member.map {
            Fields(group: $0.group, node: $0.node, life: $0.life, incarnation: $0.incarnation, labels: $0.labels)
        }
        self.reason = reason
    }
}
