import Foundation
import PhiAccrual
import PhiClient
import PhiTestSupport
import Testing

@testable import PhiEvents
@testable import PhiRequests

private let clients = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../../Clients").standardized
private let python = ProcessInfo.processInfo.environment["PHI_PYTHON"]

@Suite struct `The members` {
    @Test(.serialized, arguments: historySeeds(250, quickly: 8, kept: [249])) func `follow the true lives`(seed: UInt64)
        throws
    {
        var world = try MemberWorld(seed: seed)
        try world.run(nodes: seed % 250 == 249 ? 300 : 1 + Int(seed % 8))
    }

    @Test(.serialized, arguments: historySeeds(250, quickly: 8)) func `lose the dead in pauses, and keep the living`(
        seed: UInt64
    ) throws {
        var world = try PausedMemberWorld(seed: seed)
        try world.run()
    }

    @Test func `are often lost in the pauses of these histories`() throws {
        var losses = 0
        for seed in 3..<7 as Range<UInt64> {
            var world = try PausedMemberWorld(seed: seed)
            try world.run()
            losses += world.lossesInPauses
        }
        #expect(losses >= 4)
    }

    @Test(.enabled(if: python != nil, "needs Python: run tools/test")) func `are the same in Python`() throws {
        let file = URL(fileURLWithPath: temporaryPath())
        defer { try? FileManager.default.removeItem(at: file) }
        var transcripts = Data()
        for seed in seeds(50, quickly: 5) {
            var world = try MemberWorld(seed: seed)
            try world.run(nodes: 5)
            transcripts += world.transcript
        }
        try transcripts.write(to: file)
        let script = clients.appendingPathComponent("Python/core/test_membership.py")
        let process = try Process.run(URL(fileURLWithPath: python ?? ""), arguments: [script.path, file.path])
        process.waitUntilExit()
        #expect(process.terminationStatus == 0)
    }

    @Test func `follow the test vectors`() throws {
        struct Step: Decodable {
            var page: MembersPage.Header?
            var events: [String]?
            var changes: [String]
        }
        let file = try Data(contentsOf: clients.appendingPathComponent("members.json"))
        for (name, steps) in try WireJSON.decode([String: [Step]].self, from: file) {
            var membership = Membership(of: NodeSelection(), level: nil)
            for step in steps {
                let page = try step.page.map { MembersPage($0, events: try (step.events ?? []).map(event)) }
                let changes = if let page { membership.apply(page) } else { membership.noteSilence("away") }
                #expect(changes.map(\.summary) == step.changes, "\(name)")
            }
        }
    }

    /// The words are a node, a verdict or a code, the incarnation, the life, the label `port`, and the interval.
    private func event(_ text: String) throws -> EventMessage {
        let words = text.split(separator: " ").map(String.init)
        let node = try NodeIdentity(group: "workers", name: words[0])
        guard !NoticeMeaning(code: words[1]).isAboutPresentLife else {
            var notice = NoticeMessage(.other(code: words[1]), about: node, at: .unknown)
            notice.numbers["new_incarnation"] = Double(words[2])
            notice.numbers["life"] = Double(words[3])
            notice.labels = ["port": words[4]]
            return .notice(notice)
        }
        var transition = TransitionMessage(about: node, level: "suspect")
        transition.to = Verdict(rawValue: words[1]) ?? .forgotten
        transition.cause = words[1] == "state-lost" ? words[1] : nil
        transition.incarnation = try #require(UInt32(words[2]))
        transition.life = UInt32(words[3])
        transition.labels = ["port": words[4]]
        transition.expectedSeconds = Double(words[5])
        return .transition(transition)
    }
}

extension MemberChange {
    /// As in the test vectors.
    var summary: String {
        func text(_ member: Member) -> String {
            (["\(member.node) \(member.life)"] + member.labels.map { "\($0)=\($1)" }.sorted()).joined(separator: " ")
        }
        return switch self {
        case .joined(let member): "joined \(text(member))"
        case .updated(let member): "updated \(text(member))"
        case .lost(let member, let reason): "lost \(text(member)) \(reason)"
        case .live: "live"
        case .stale: "stale"
        }
    }
}
