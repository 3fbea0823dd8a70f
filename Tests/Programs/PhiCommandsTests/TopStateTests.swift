import PhiAccrual
import PhiEvents
import PhiRequests
import Testing

@testable import PhiCommands

extension OverviewAnswer {
    /// Trusted nodes of the group `edge`.
    init(of nodes: [String], fields: String = #""gaps_seconds":[],"state":"trusted""#) throws {
        self.init(at: Timestamp(unixNanoseconds: 3_600_000_000_000))
        self.nodes = try nodes.map {
            try WireJSON.decode(Row.self, from: #"{"group":"edge","node":"\#($0)","loss":0,\#(fields)}"#.utf8)
        }
    }
}

extension TopState {
    fileprivate init(showing nodes: [String]) throws {
        self.init(request: OverviewRequest(limit: 200))
        try show(nodes)
    }
    fileprivate mutating func show(_ nodes: [String]) throws {
        apply(.update(try OverviewAnswer(of: nodes), events: nil, explanation: nil))
    }
    /// - Returns: What the keys send to the detector.
    @discardableResult
    fileprivate mutating func type(keys: String) -> [DetectorRequest] {
        TerminalKey.all(in: keys).compactMap { key in
            guard case .send(let request) = apply(.key(key)) else { return nil }
            return request
        }
    }
    fileprivate mutating func refreshes(atMilliseconds time: Int64) -> Bool {
        if case .refresh = apply(.tick(Instant(nanoseconds: time * 1_000_000))) { true } else { false }
    }
}

private func edge(_ name: String) throws -> NodeIdentity { try NodeIdentity(group: "edge", name: name) }

@Suite struct `The state of phi top` {
    @Test func `asks for one refresh at a time, and not before it is due`() throws {
        var state = TopState(request: OverviewRequest(limit: 200))
        var asked = [state.refreshes(atMilliseconds: 0)]
        try state.show(["a"])
        asked += [749, 750, 5000].map { state.refreshes(atMilliseconds: $0) }
        #expect(asked == [true, false, true, false])
    }

    @Test func `keeps its rows after a failure, and tries again`() throws {
        var state = try TopState(showing: ["a"])
        _ = state.refreshes(atMilliseconds: 0)
        state.apply(.failure("no answer"))
        let asksAgain = state.refreshes(atMilliseconds: 750)
        #expect(asksAgain && state.failure == "no answer" && state.overview.nodes.count == 1)
        try state.show([])
        #expect(state.failure == nil)
    }

    @Test func `does not change while it is frozen`() throws {
        var state = try TopState(showing: ["a"])
        state.type(keys: " ")
        try state.show(["b"])
        var asked = [state.refreshes(atMilliseconds: 0)]
        state.type(keys: " ")
        asked.append(state.refreshes(atMilliseconds: 0))
        #expect(asked == [false, true] && state.overview.nodes.map(\.node) == ["a"])
    }

    @Test(arguments: [("", 0), ("j", 1), ("jjjjj", 2), ("jkk", 0), ("\u{1B}[F", 2), ("\u{1B}[6~\u{1B}OA", 1)])
    func `moves the selection within the rows`(keys: String, row: Int) throws {
        var state = try TopState(showing: ["a", "b", "c"])
        state.type(keys: keys)
        #expect(state.selectedRow == row)
    }

    @Test func `follows the selected node, and acts on no other when it is gone`() throws {
        var state = try TopState(showing: ["a", "b", "c"])
        state.type(keys: "j")
        try state.show(["c", "a", "b"])
        let sent = state.type(keys: "r")
        #expect(try state.selectedRow == 2 && sent == [.resume(.node(edge("b")))])
        try state.show(["a", "c"])
        let later = state.type(keys: "rp\n")
        #expect(later.isEmpty && state.selectedRow == nil && state.view == .table)
    }

    @Test func `pauses the node that was selected when the prompt opened`() throws {
        var state = try TopState(showing: ["a", "b"])
        state.type(keys: "p3q\u{7F}0")
        try state.show(["b", "a"])
        let sent = state.type(keys: "m\n")
        #expect(try sent == [.pause(PauseRequest(edge("a"), for: .seconds(1800), reason: "from phi top"))])
    }

    @Test(arguments: [
        ("psoon\n", "is not a duration"), ("p106751d\n", "at most 366 days"), ("wphi=-1\n", "invalid policy"),
        ("/a/b/c\n", "is not a pattern"),
    ]) func `explains bad input, and sends nothing`(keys: String, message: String) throws {
        var state = try TopState(showing: ["a"])
        let sent = state.type(keys: keys)
        #expect(sent.isEmpty && state.prompt == nil && state.answer.first?.contains(message) == true)
    }

    @Test(arguments: [("db", ["*db*"]), ("db-?", ["db-?"]), ("edge/", ["edge/*"]), ("edge/a", ["edge/a"]), ("", [])])
    func `turns a filter into a pattern`(text: String, patterns: [String]) throws {
        var state = try TopState(showing: ["a"])
        state.type(keys: "/old\n/\(text)\n")
        #expect(state.request.nodes.names.included == patterns)
    }

    @Test func `goes through all orders, and through its views`() throws {
        var state = try TopState(showing: ["a"])
        let orders = OverviewRequest.Order.allCases.map { _ in
            defer { state.type(keys: "s") }
            return state.request.order
        }
        #expect(orders == OverviewRequest.Order.allCases && state.request.order == .worst)
        let views = ["\n", "e", "?", "\u{1B}"].map { key in
            state.type(keys: key)
            return state.view
        }
        #expect(try views == [.node(edge("a")), .events, .help, .table])
    }

    @Test func `drops escape sequences and control characters that it does not know`() {
        #expect(TerminalKey.all(in: "\u{1B}[1;5Ca\u{1}\r\n\u{1B}[") == [.character("a"), .enter])
    }
}
