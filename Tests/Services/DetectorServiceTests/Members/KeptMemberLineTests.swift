import PhiAccrual
import PhiClient
import Testing

@testable import PhiEvents
@testable import PhiRequests

@Suite struct `The lines of members` {
    @Test func `begin with their kind, and say in live how long the detector has listened`() throws {
        let line = MemberLine(.live, after: page([]).header)
        let json = String(decoding: try WireJSON.encode(line), as: UTF8.self)
        #expect(json == #"{"kind":"live","listening_seconds":12}"#)
    }

    @Test func `say for how long to keep a member, and say it again when its interval is known`() throws {
        var membership = Membership(of: NodeSelection(), level: nil)
        let first = page([try transition("a", to: .learning), try transition("b", to: .trusted, every: 1)])
        #expect(lines(after: first, in: &membership) == ["joined a 300.0", "joined b 60.0", "live", "beacon"])
        let second = page([try transition("a", to: .trusted, every: 90)])
        #expect(lines(after: second, in: &membership) == ["updated a 270.0", "beacon"])
    }

    @Test func `name the selected nodes that are known to be no members`() throws {
        let selection = try NodeSelection(groups: [], nodes: ["!other"], labels: ["zone=a"])
        var membership = Membership(of: selection, level: nil)
        var unknown = try transition("unknown", to: .forgotten)
        unknown.cause = "state-lost"
        let state = [
            try transition("dead", to: .suspected), try transition("gone", to: .left),
            try transition("moved", to: .trusted), try transition("other", to: .suspected), unknown,
        ]
        let expected = ["lost dead suspected", "lost gone left", "lost moved relabelled", "live", "beacon"]
        #expect(lines(after: page(state), in: &membership) == expected)
    }

    @Test func `have a beacon only once the state is complete, and then also while it is stale`() {
        var membership = Membership(of: NodeSelection(), level: nil)
        var part = page([])
        part.header.more = true
        #expect(lines(after: part, in: &membership).isEmpty)
        var rest = page([])
        rest.header.stale = "held"
        #expect(lines(after: rest, in: &membership) == ["stale held", "beacon"])
    }

    private func lines(after page: MembersPage, in membership: inout Membership) -> [String] {
        let changes = membership.apply(page)
        return KeptMemberLines.lines(for: changes, after: page, in: membership).map { line in
            let words: [String?] = [line.kind, line.member?.node, line.reason, line.keepSeconds?.description]
            return words.compactMap(\.self).joined(separator: " ")
        }
    }

    private func page(_ transitions: [TransitionMessage]) -> MembersPage {
        var header = MembersPage.Header()
        header.epoch = 1
        header.listeningSeconds = 12
        return MembersPage(header, events: transitions.map(EventMessage.transition))
    }

    private func transition(_ name: String, to verdict: Verdict, every interval: Double? = nil) throws
        -> TransitionMessage
    {
        var transition = TransitionMessage(about: try NodeIdentity(group: "shop", name: name), level: "suspect")
        transition.to = verdict
        transition.expectedSeconds = interval
        return transition
    }
}
