import PhiEvents
import Testing

@testable import PhiAccrual
@testable import PhiDetectorService

@Suite struct `What waits for the event publisher` {
    private let refusal = Feed.Input.Answered.reply(
        Reply(content: .refusal(ControlError(.refused, "no")), sink: ReplySink { _ in }))
    private func event(_ code: Notice.Code) -> Event {
        .notice(Notice(code: code, key: NodeKey(rawValue: 1), node: nil, incarnation: 1, at: .seconds(0)))
    }
    private func hold() -> Event {
        .hold(
            HoldChange(
                phase: .begins, group: nil, at: .seconds(0), began: .seconds(0), silentSince: .seconds(0), overdue: 1,
                heard: 1,
                nodes: 2))
    }
    private func names(_ lanes: inout EventLanes) -> [String] {
        var names: [String] = []
        while true {
            while lanes.nextReply() != nil { names.append("reply") }
            switch lanes.next() {
            case .event(let pending):
                if case .notice(let notice) = pending.event {
                    names.append(notice.code.rawValue)
                } else {
                    names.append("hold")
                }
            case .other: names.append("service notice")
            case nil: return names
            }
        }
    }

    @Test func `leaves verdicts first, and a reply after everything that came before it`() {
        var lanes = EventLanes()
        lanes.append(.notice(.reloaded("x"), at: .seconds(0)))
        lanes.append(
            DetectorEvents(events: [event(.unnamed), event(.restarted), hold()], wallOffset: 0, decided: .seconds(0)))
        lanes.append(refusal)
        lanes.append(DetectorEvents(events: [hold(), event(.duplicateNode)], wallOffset: 0, decided: .seconds(0)))
        #expect(
            names(&lanes) == ["restarted", "hold", "hold", "service notice", "unnamed", "reply", "duplicate-node"])
        #expect(lanes.isEmpty)
    }

    @Test func `keeps the notices about a node that is heard again among the verdicts`() {
        var lanes = EventLanes()
        let events = [event(.unnamed), event(.heardAgain), hold(), event(.silentAgain), event(.connectionClosed)]
        lanes.append(DetectorEvents(events: events, wallOffset: 0, decided: .seconds(0)))
        #expect(names(&lanes) == ["heard-again", "hold", "silent-again", "connection-closed", "unnamed"])
    }

    private func change(_ node: String, from: Verdict, to: Verdict, level: Int = 0) throws -> Event {
        .transition(
            Transition(
                node: try NodeIdentity(group: "g", name: node), incarnation: 1, life: 1, level: level,
                effectivePolicy: .init(policy: .phi(8)), from: from, to: to, at: .seconds(0),
                evidence: Evidence(
                    phi: nil, silence: 0, expected: nil, timeout: nil, missing: 0, senderLate: nil, ownLate: 0,
                    samples: 0)))
    }
    private func nextEvents(_ count: Int, of lanes: inout EventLanes) -> [Event] {
        (0..<count).compactMap { _ in if case .event(let pending) = lanes.next() { pending.event } else { nil } }
    }

    @Test func `keeps the order of verdicts while few wait`() throws {
        let events = [try change("new", from: .new, to: .learning), try change("old", from: .trusted, to: .suspected)]
        var lanes = EventLanes()
        lanes.append(DetectorEvents(events: events, wallOffset: 0, decided: .seconds(0)))
        #expect(nextEvents(3, of: &lanes) == events)
    }

    @Test func `lets a suspicion overtake the first verdicts of a fleet, but not those of its node`() throws {
        let (inOrder, count) = (EventLanes.maxInOrder, EventLanes.maxInOrder + 100)
        let heard = try (0..<count).map { try change("n\($0)", from: .new, to: .learning) }
        let trusted = try (0..<count).map { try change("n\($0)", from: .learning, to: .trusted) }
        let (early, late) = (3, inOrder + 50)
        let suspicions = try [early, late].map { try change("n\($0)", from: .trusted, to: .suspected) }
        var lanes = EventLanes()
        lanes.append(DetectorEvents(events: heard + trusted, wallOffset: 0, decided: .seconds(1)))
        lanes.append(refusal)
        lanes.append(DetectorEvents(events: suspicions, wallOffset: 0, decided: .seconds(2)))
        let overtaking = [trusted[early], suspicions[0], heard[late], trusted[late], suspicions[1]]
        #expect(nextEvents(inOrder + 5, of: &lanes) == Array(heard[..<inOrder]) + overtaking)
        #expect(lanes.overtakenSince == .seconds(1))
        #expect(lanes.nextReply() == nil)
        let rest = (Array(heard[inOrder...]) + trusted).filter { !overtaking.contains($0) }
        #expect(nextEvents(2 * count, of: &lanes) == rest)
        #expect(lanes.nextReply() != nil)
        #expect(lanes.isEmpty && lanes.overtakenSince == nil)
    }

    @Test func `keeps a reply until the verdict before it is published`() {
        var lanes = EventLanes()
        lanes.append(DetectorEvents(events: [hold()], wallOffset: 0, decided: .seconds(0)))
        lanes.append(refusal)
        #expect(lanes.nextReply() == nil)
        _ = lanes.next()
        #expect(lanes.nextReply() != nil)
    }

    @Test func `is late once it waits for a second, and in time again after a tenth`() {
        var lateness = FeedLateness()
        var changes: [FeedLateness.Change] = []
        for (second, late) in [(1, 900), (2, 1000), (3, 5000), (4, 200), (5, 90), (6, 10)] {
            if let change = lateness.publish(after: .milliseconds(late), at: .seconds(second)) {
                changes.append(change)
            }
        }
        #expect(changes == [.behind, .caughtUp(.seconds(3))])
    }
}
