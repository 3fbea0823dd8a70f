import PhiAccrual
import PhiRequests
import Testing

@testable import PhiReceivingService

@Suite struct `A refused sender` {
    private let board = ProblemBoard()
    private func at(_ seconds: Int) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }

    @Test(arguments: [1, 30, 600, 3600, 86_400]) func `is listed between its attempts, and not for ever`(interval: Int)
        throws
    {
        let node = try NodeIdentity(group: "jobs", name: "dump")
        for attempt in 0..<10 {
            for _ in 0..<4 { board.noteRefusal(of: .node(node), at: at(attempt * interval), "refused") }
            #expect(board.present(at: at((attempt + 1) * interval)).problems.map(\.node) == ["jobs/dump"])
        }
        #expect(board.present(at: at(12 * interval + 60)).problems.isEmpty)
    }

    @Test func `of this machine is listed for a day if it pings, and for minutes if it scrapes`() throws {
        let users = board.localUsers
        users.noteRefusal(of: .scrape(by: nil), because: "it has no token", at: at(0))
        for index in 0..<100 {
            let node = try NodeIdentity(group: "jobs", name: "\(index)")
            users.noteRefusal(of: .report(node), because: "it has no token", at: at(index))
        }
        let listed = board.present(at: at(120)).problems.map(\.node)
        #expect(listed.count == Problem.maxOfKind && listed.contains(nil) && listed.contains("jobs/99"))
        #expect(board.present(at: at(86_400)).problems.map(\.node) == listed.filter { $0 != nil })
        #expect(board.present(at: at(26 * 3600)).problems.isEmpty)
        #expect(board.repeatedRefusals(at: at(120)).isEmpty)
    }

    @Test func `is listed for a day after the handshakes of one report, also behind many mistyped names`() throws {
        for index in 0..<30 {
            board.noteRefusal(of: .node(try NodeIdentity(group: "typo", name: "\(index)")), at: at(0), "typo")
        }
        for second in 60..<70 {
            board.noteRefusal(
                of: .key("k", at: "192.0.2.2"), behind: try NodeIdentity(group: "jobs", name: "dump"),
                at: at(second), "nightly")
        }
        #expect(board.present(at: at(86_400)).problems.contains { $0.text == "nightly" })
    }

    @Test func `stays listed beside another program of its machine, until it is forgotten`() throws {
        let node = try NodeIdentity(group: "web", name: "a")
        for second in stride(from: 0, to: 200, by: 10) {
            board.noteRefusal(of: .key("k", at: "192.0.2.2"), behind: node, at: at(second), "refused")
            board.noteHandshake(of: "other", from: "192.0.2.2")
            if second == 100 { #expect(board.forgetRefusals { $0 == node }) }
            #expect(board.repeatedRefusals(at: at(second)).isEmpty != (20..<100).contains(second))
        }
    }

    @Test func `leaves the list when its mistyped group is corrected`() throws {
        board.noteRefusal(of: .node(try NodeIdentity(group: "job", name: "a")), holder: "k", at: at(0), "refused")
        board.noteAdmission(of: try NodeIdentity(group: "jobs", name: "a"), holder: "another")
        #expect(board.present(at: at(1)).problems.count == 1)
        board.noteAdmission(of: try NodeIdentity(group: "jobs", name: "a"), holder: "k")
        #expect(board.present(at: at(1)).problems.isEmpty)
    }

    @Test func `cannot fill the list, and leaves it once it is admitted`() throws {
        let nodes = try (0..<1000).map { try NodeIdentity(group: "web", name: "\($0)") }
        for node in nodes { board.noteRefusal(of: .node(node), at: at(0), "refused") }
        #expect(board.present(at: at(1)).problems.count == Problem.maxOfKind)
        for node in nodes { board.noteAdmission(of: node, holder: "k") }
        #expect(board.present(at: at(1)).problems.isEmpty)
    }

    @Test func `is listed although another one at its address was forgotten`() throws {
        for (index, name) in ["a", "b"].enumerated() {
            let node = try NodeIdentity(group: "web", name: name)
            for second in [0, 10, 20] {
                board.noteRefusal(of: .key(name, at: "192.0.2.2"), behind: node, at: at(30 * index + second), "refused")
            }
            #expect(board.present(at: at(30 * index + 20)).problems.map(\.node) == ["web/\(name)"])
            #expect(board.forgetRefusals { $0 == node })
        }
    }
}
