import Foundation
import PhiEvents
import Testing

@testable import PhiAccrual

/// `docs/reference/events.md` lists every code and every field of events, and no other.
@Suite struct `The reference of events` {
    private let page: String

    init() throws {
        let file = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../../docs/reference/events.md")
        page = try String(contentsOf: file.standardizedFileURL, encoding: .utf8)
    }

    /// The names in the first column of the tables in these sections.
    private func names(in sections: [String]) throws -> Set<String> {
        var names: Set<String> = []
        for section in sections {
            let start = try #require(page.firstRange(of: "# \(section)\n"), "no section “\(section)”").upperBound
            let end = page[start...].firstRange(of: "\n#")?.lowerBound ?? page.endIndex
            for row in page[start..<end].split(separator: "\n") where row.hasPrefix("| `") {
                let parts = row.split(separator: "|")[0].split(separator: "`", omittingEmptySubsequences: false)
                for index in stride(from: 1, to: parts.count, by: 2) { names.insert(String(parts[index])) }
            }
        }
        return names
    }

    private func keys(of message: EventMessage) throws -> Set<String> {
        let object = try JSONSerialization.jsonObject(with: Data(message.json))
        return Set(try #require(object as? [String: Any]).keys)
    }

    @Test func `has all fields`() throws {
        let place = `An event as JSON`.place
        var transition = Transition(
            node: try NodeIdentity(group: "edge", name: "edge-1"), incarnation: 0, life: 1, level: 0,
            effectivePolicy: .init(policy: .phi(8)), from: .new, to: .learning, at: Instant(nanoseconds: 0),
            evidence: Evidence(
                phi: nil, silence: 0, expected: nil, timeout: nil, missing: 0, senderLate: nil, ownLate: 0, samples: 0))
        transition.run = RunFacts(Job(at: 0), isSuspected: false, successesNeeded: 1, at: 0)
        transition.evidence.graceLeft = 1
        var change = TransitionMessage(transition, level: "suspect", at: place)
        change.scope = .local
        change.failure = "status 503"
        change.target = "http://h:80/"
        change.carrier = "relay or prober at 10.0.0.5"
        change.note(SharedAddress("10.0.0.5", isProxy: true))
        change.run = TransitionMessage.Run()
        let message = EventMessage.transition(change)
        #expect(try names(in: ["Fields of all events", "Fields of transitions"]) == keys(of: message))
        var notice = NoticeMessage(.other(code: "paused"), about: nil, at: place)
        notice.incident = Incident()
        notice.incident?.runs = ["jobs/backup: it missed a run"]
        notice.incident?.host = "10.0.0.5 still answers."
        notice.reason = "new disk"
        notice.carrier = change.carrier
        notice.carrierID = Carrier(keyName: nil, address: "10.0.0.5")
        notice.output = "a\nb"
        notice.incident?.outputs = ["a\nb"]
        let incident = try JSONSerialization.jsonObject(with: Data(WireJSON.encode(notice.incident)))
        #expect(try names(in: ["Fields of incidents"]) == Set(#require(incident as? [String: Any]).keys))
        #expect(try names(in: ["Fields of all events", "Fields of notices"]) == keys(of: .notice(notice)))
    }

    @Test func `has all codes`() throws {
        let policy = PolicyTable.EffectivePolicy(policy: .phi(8))
        let node = try NodeIdentity(group: "a", name: "b")
        let notices: [ServiceNotice] =
            [
                .started(away: nil), .stopped, .observed(.paused(.zero)), .observed(.overloaded),
                .observed(.caughtUp(.zero)),
                .observed(.machineSuspended(.zero)), .observed(.clockStepped(.zero)),
                .pausedRepeatedly(count: 1, .zero),
                .unnamed(count: 1), .limitReached(.nodes, refused: 1), .socketReset("events"),
                .feedBehind(.zero), .feedCaughtUp(.zero), .stateStoreLost(""), .stateStoreRecovered(.zero),
                .recordingStopped(""),
                .tuned(level: "suspect", scope: .everyone, .phi(8), effectivePolicy: policy),
                .tuned(level: "suspect", scope: .everyone, nil, effectivePolicy: policy), .reloaded(""),
                .holdReleased(group: nil), .duplicateAgent(node), .clusterJoined(""),
                .clusterLost(""), .node(NodeNotice(.relabelled, node)), .node(NodeNotice(.forgotten, node)),
                .node(NodeNotice(.runFailed(reason: ""), node)), .node(NodeNotice(.invalidJobOptions(""), node)),
                .node(NodeNotice(.probeFailed(reason: ""), node)), .node(NodeNotice(.probesSteady, node)),
                .node(NodeNotice(.probesUnstable(reason: "", seconds: 1), node)),
                .host(HostNotice(about: .node(node), address: "", answers: true)),
                .host(HostNotice(about: .node(node), address: "", answers: false)),
            ] + AccessNotice.Code.allCases.map { .access(AccessNotice($0, "")) }
        for notice in notices {
            switch notice {  // A new case does not compile here: add it to the list above, too.
            case .started, .stopped, .observed, .pausedRepeatedly, .unnamed, .limitReached, .socketReset,
                .feedBehind, .access, .node, .host, .clusterJoined, .clusterLost,
                .feedCaughtUp, .stateStoreLost, .stateStoreRecovered, .recordingStopped, .tuned, .reloaded,
                .duplicateAgent, .holdReleased:
                break
            }
        }
        let holds: [HoldChange.Phase] = [.begins, .released, .expired, .omitted]
        let ofCarriers = [true, false].map {
            NoticeMessage(about: Carrier(agent: node), isSilent: $0, at: `An event as JSON`.place).code
        }
        let ofAbsences = [0, 1].map { levels in
            let change = AbsenceChange(awayLevels: levels, suspectedLevels: 0, incarnation: 0, life: nil)
            return NoticeMessage(.absence(change), about: node, at: `An event as JSON`.place).code
        }
        let codes =
            notices.map { NoticeMessage($0, at: `An event as JSON`.place).code } + Notice.Code.allCases.map(\.rawValue)
            + holds.map(\.rawValue) + IncidentChange.Step.allCases.map(\.code)
        let sections = [
            "Notices about a node", "Notices about groups", "Notices about incidents", "Notices about the detector",
            "Notices about carriers", "Notices about machines", "Holds", "Policy changes",
        ]
        #expect(try names(in: sections) == Set(codes + ofCarriers + ofAbsences))
    }

    @Test func `has all verdicts and limits`() throws {
        #expect(try names(in: ["Verdicts"]) == Set(Verdict.allCases.map(\.rawValue)))
        #expect(try names(in: ["Limits"]) == Set(ServiceLimit.allCases.map(\.rawValue)))
    }
}
