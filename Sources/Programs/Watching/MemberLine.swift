import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEventLoop
import PhiHeartbeatProtocol

/// A line of `phi watch --members`.
package struct MemberLine: Encodable {
    private struct Fields: Encodable {
        let group: String
        let node: String
        let life: UInt32
        let incarnation: UInt32
        let labels: [String: String]
    }
    private let kind: String
    private let member: Fields?
    private let reason: String?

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

    /// - Parameter times: Nil for JSON.
    package func print(times: TimeText?) throws {
        guard let times else { return Console.print(try WireJSON.encode(self)) }
        var details = reason ?? "The members are up to date."
        if let member {
            let name = "\(member.group)/\(member.node)".padded(to: 24)
            let labels = member.labels.map { "\($0)=\($1)" }.sorted().joined(separator: " ")
            details = "\(name) life \(member.life)  \(reason ?? labels)"
        }
        let time = Colour.grey(times.format(Timestamp(unixNanoseconds: WallClock.now), decimals: 3))
        Console.print("\(time)  \(kind.padded(to: 8)) \(details.escapingControls)")
    }
}
