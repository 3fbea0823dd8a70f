import PhiAccrual
import PhiEventHooks
import PhiEvents
import Testing

@Suite struct `The events for a command` {
    /// A feed of one group, and what a command gets of it.
    private struct Feed {
        var selection: HookSelection
        var sequence: UInt64 = 0
        var selected: [String] = []

        init(_ filter: EventFilter, takesOnlySuspicions: Bool = false) {
            selection = HookSelection(filter, takesOnlySuspicions: takesOnlySuspicions)
        }

        func place(_ sequence: UInt64) -> EventPosition {
            EventPosition(epoch: 7, sequence: sequence, previous: 0, at: Timestamp(unixNanoseconds: 0))
        }
        func transition(_ node: String, _ from: Verdict, _ to: Verdict, level: String = "suspect", at sequence: UInt64)
            throws -> EventMessage
        {
            var message = TransitionMessage(about: try NodeIdentity(group: "lab", name: node), level: level)
            (message.from, message.to, message.place) = (from, to, place(sequence))
            return .transition(message)
        }
        mutating func change(_ node: String, _ from: Verdict, _ to: Verdict, level: String = "suspect") throws {
            try publish(transition(node, from, to, level: level, at: sequence + 1))
        }
        mutating func notice(_ code: String, of node: String) throws {
            let node = try NodeIdentity(group: "lab", name: node)
            try publish(.notice(NoticeMessage(.other(code: code), about: node, at: place(sequence + 1))))
        }
        private mutating func publish(_ message: EventMessage) throws {
            sequence += 1
            guard let (message, json) = selection.select(message, json: message.json) else { return }
            #expect(message.place.sequence == sequence && json == message.json)
            switch message {
            case .transition(let change):
                selected.append("\(change.node) \(change.to.rawValue)" + (change.cause.map { " (\($0))" } ?? ""))
            case .notice(let notice): selected.append(notice.code)
            }
        }
    }

    @Test func `begin with the suspected nodes at a new cursor, and lose no end of these`() throws {
        var feed = Feed(EventFilter(), takesOnlySuspicions: true)
        try feed.change("up", .learning, .trusted)
        try feed.change("down", .trusted, .suspected)
        try feed.change("back", .trusted, .suspected)
        try feed.notice("restarted", of: "back")
        try feed.change("back", .suspected, .trusted)
        feed.selection.noteLive()
        try feed.change("up", .trusted, .left)
        #expect(feed.selected == ["down suspected", "back suspected", "back trusted", "up left"])
    }

    @Test func `have one recovery for each suspicion of a young node`() throws {
        var feed = Feed(EventFilter(from: [.suspected], to: [.trusted]))
        let verdicts: [Verdict] = [.new, .learning, .suspected, .learning, .trusted, .suspected, .trusted]
        for (from, to) in zip(verdicts, verdicts.dropFirst()) { try feed.change("n", from, to) }
        #expect(feed.selected == ["n learning", "n trusted"])
    }

    @Test(
        arguments: [
            ([], ["restarted"]), ([.notice], ["restarted"]), ([.incident], ["incident-opened"]),
            ([.notice, .incident], ["restarted", "incident-opened"]),
        ] as [(Set<EventMessage.Kind>, [String])])
    func `have incidents only on request`(kinds: Set<EventMessage.Kind>, codes: [String]) throws {
        var feed = Feed(EventFilter(kinds: kinds))
        for code in ["restarted", "incident-opened"] { try feed.notice(code, of: "n") }
        #expect(feed.selected == codes)
    }

    @Test func `end a suspicion for a pause, and begin it again if the node stays down`() throws {
        var feed = Feed(EventFilter(levels: ["suspect"], kinds: [.transition]))
        for node in ["down", "back"] { try feed.change(node, .trusted, .suspected) }
        try feed.change("up", .trusted, .suspected, level: "other")
        for node in ["down", "back", "up"] { try feed.notice("paused", of: node) }
        try feed.change("back", .suspected, .trusted)
        for node in ["down", "back", "up"] { try feed.notice("resumed", of: node) }
        #expect(
            feed.selected == [
                "down suspected", "back suspected", "down left (paused)", "back left (paused)", "back trusted",
                "down suspected (resumed)",
            ])
    }

    @Test func `begin a suspicion again whose pause an earlier watcher saw`() throws {
        var feed = Feed(EventFilter(levels: ["suspect"]))
        feed.selection.recall(try feed.transition("down", .trusted, .suspected, at: 3))
        feed.selection.recall(try feed.transition("later", .trusted, .suspected, at: 20))
        feed.sequence = 10
        for node in ["down", "later"] { try feed.notice("resumed", of: node) }
        #expect(feed.selected == ["down suspected (resumed)"])
    }

    @Test(arguments: [([.suspected], ["n suspected"]), ([.left], [])] as [(Set<Verdict>, [String])])
    func `have no pause if they are only beginnings or only goodbyes`(to: Set<Verdict>, selected: [String]) throws {
        var feed = Feed(EventFilter(levels: ["suspect"], to: to))
        try feed.change("n", .trusted, .suspected)
        for code in ["paused", "resumed"] { try feed.notice(code, of: "n") }
        #expect(feed.selected == selected)
    }
}
