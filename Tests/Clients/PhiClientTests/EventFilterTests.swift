import PhiAccrual
import PhiClient
import PhiEvents
import Testing

private func transition(
    to verdict: Verdict = .suspected, level: String = "suspect", group: String = "edge", node: String = "edge-1"
) throws -> EventMessage {
    let json = """
        {"at":"2026-01-02T03:04:05.000000006Z","epoch":7,"expected_seconds":1,"explanation":"Why.","from":"trusted",\
        "group":"\(group)","incarnation":5,"kind":"transition","labels":{"zone":"a"},"level":"\(level)","missing":0,"node":"\(node)",\
        "own_late_seconds":0,"phi":8,"prev":0,"samples":9,"sender_late_seconds":null,"sequence":17,"silence_seconds":3,\
        "threshold":{"origin":"default","phi":8,"policy":"phi=8","seconds":2},"to":"\(verdict.rawValue)"}
        """
    return try WireJSON.decode(EventMessage.self, from: json.utf8)
}

private func notice(group: String?, node: String?) throws -> EventMessage {
    func quoted(_ text: String?) -> String { text.map { "\"\($0)\"" } ?? "null" }
    let json = """
        {"at":"2026-01-02T03:04:05.000000006Z","code":"restarted","epoch":7,"explanation":"Why.","group":\(quoted(group)),\
        "key":null,"kind":"notice","node":\(quoted(node)),"numbers":{},"prev":0,"scope":null,"sequence":18}
        """
    return try WireJSON.decode(EventMessage.self, from: json.utf8)
}

@Suite struct `An event filter` {
    @Test func `without criteria admits every event`() throws {
        for message in [try transition(), try notice(group: "edge", node: "edge-1"), try notice(group: nil, node: nil)]
        {
            #expect(EventFilter().admits(message))
        }
    }
    @Test func `admits only matching events`() throws {
        let (edge, lab) = (NodeSelection(groups: ["edge"]), NodeSelection(groups: ["lab"]))
        let cases: [(filter: EventFilter, admitsTransition: Bool, admitsNotice: Bool)] = [
            (EventFilter(levels: ["suspect"]), true, false), (EventFilter(levels: ["suspec"]), false, false),
            (EventFilter(nodes: edge), true, true), (EventFilter(nodes: lab), false, false),
            (EventFilter(nodes: NodeSelection(patterns: [try NodePattern("edge-*")])), true, true),
            (EventFilter(nodes: NodeSelection(patterns: [try NodePattern("edge/edge-10")])), false, false),
            (EventFilter(nodes: NodeSelection(labels: [try LabelPattern("zone=a")])), true, false),
            (EventFilter(nodes: NodeSelection(labels: [try LabelPattern("zone=b")])), false, false),
            (EventFilter(kinds: [.notice, .hold]), false, true), (EventFilter(kinds: [.transition]), true, false),
            (EventFilter(to: [.suspected]), true, false), (EventFilter(to: [.trusted, .left]), false, false),
            (EventFilter(from: [.trusted]), true, false), (EventFilter(from: [.learning]), false, false),
            (EventFilter(nodes: lab, to: [.suspected]), false, false),
            (EventFilter(levels: ["suspect"], nodes: edge, to: [.left, .suspected]), true, false),
        ]
        for (filter, admitsTransition, admitsNotice) in cases {
            #expect(filter.admits(try transition()) == admitsTransition, "\(filter)")
            #expect(filter.admits(try notice(group: "edge", node: "edge-1")) == admitsNotice, "\(filter)")
        }
    }
    @Test func `on a group or node rejects events without one`() throws {
        let (group, node) = (NodeSelection(groups: ["edge"]), NodeSelection(patterns: [try NodePattern("*")]))
        #expect(!EventFilter(nodes: group).admits(try notice(group: nil, node: nil)))
        #expect(!EventFilter(nodes: node).admits(try notice(group: "edge", node: nil)))
        #expect(EventFilter(nodes: group).admits(try notice(group: "edge", node: nil)))
    }
    @Test func `separates what an event concerns from its verdict`() throws {
        let filter = EventFilter(nodes: NodeSelection(groups: ["edge"]), to: [.suspected])
        let trust = try transition(to: .trusted)
        #expect(filter.concerns(trust) && !filter.admits(trust))
        #expect(!filter.concerns(try transition(group: "lab")))
    }
    @Test func `compares bytes, as topics do`() throws {
        let (composed, decomposed) = ("caf\u{e9}", "cafe\u{301}")
        #expect(composed == decomposed)
        #expect(EventFilter(nodes: NodeSelection(groups: [composed])).admits(try transition(group: composed)))
        #expect(!EventFilter(nodes: NodeSelection(groups: [composed])).admits(try transition(group: decomposed)))
    }
}

@Suite struct `An event's environment variables` {
    @Test func `of a transition hold its fields`() throws {
        #expect(
            try transition().environment == [
                "PHI_EVENT_KIND": "transition", "PHI_EVENT_GROUP": "edge", "PHI_EVENT_NODE": "edge-1",
                "PHI_EVENT_LEVEL": "suspect", "PHI_EVENT_FROM": "trusted", "PHI_EVENT_TO": "suspected",
                "PHI_EVENT_CODE": "", "PHI_EVENT_EPOCH": "7", "PHI_EVENT_SEQUENCE": "17",
                "PHI_EVENT_AT": "2026-01-02T03:04:05.000000006Z", "PHI_EVENT_EXPLANATION": "Why.",
            ])
    }
    @Test func `of a notice have the same names, and are empty where they do not apply`() throws {
        let (ours, other) = (try notice(group: "edge", node: nil).environment, try transition().environment)
        #expect(Set(ours.keys) == Set(other.keys))
        #expect(ours["PHI_EVENT_KIND"] == "notice" && ours["PHI_EVENT_CODE"] == "restarted")
        #expect(ours["PHI_EVENT_GROUP"] == "edge" && ours["PHI_EVENT_NODE"] == "" && ours["PHI_EVENT_TO"] == "")
    }
    @Test func `of one command add its ID and its attempt`() throws {
        let environment = EventMessage.environment(ofAll: [try transition()], attempt: 2, holds: true)
        #expect(environment["PHI_EVENT_ID"] == "7-17" && environment["PHI_EVENT_ATTEMPT"] == "2")
        #expect(environment["PHI_EVENT_COUNT"] == "1" && environment["PHI_EVENT_NODE"] == "edge-1")
    }
    @Test func `of several events hold what they have in common`() throws {
        let events = [try transition(), try transition(node: "edge-2")]
        let environment = EventMessage.environment(ofAll: events, attempt: 1, holds: nil)
        #expect(environment["PHI_EVENT_COUNT"] == "2" && environment["PHI_EVENT_GROUP"] == "edge")
        #expect(environment["PHI_EVENT_NODE"] == "")
    }
}
