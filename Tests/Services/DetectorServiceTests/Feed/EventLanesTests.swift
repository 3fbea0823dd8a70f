import HeartbeatProtocol
import Testing

@testable import DetectorService
@testable import PhiAccrual

@Suite struct `What waits for the event publisher` {
    private let refusal = EventPublisherInput.Answered.reply(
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
