import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiRequests

/// What `phi top` shows, and what each key does. It is given keys, answers, and the time, and says what to ask the detector.
struct TopState: Sendable {
    enum Input: Sendable {
        case key(TerminalKey)
        case tick(Instant)
        /// - events: Nil if they are the same as before.
        case update(OverviewAnswer, events: [EventMessage]?, explanation: ExplainAnswer?)
        case failure(String)
        case answer([String])
    }
    enum Effect { case quit, refresh, send(DetectorRequest) }
    enum View: Equatable { case table, events, help, node(NodeIdentity) }
    enum Prompt { case filter, whatIf(NodeIdentity), pause(NodeIdentity) }

    private(set) var request: OverviewRequest
    private(set) var overview = OverviewAnswer(at: Timestamp(unixNanoseconds: 0))
    private(set) var events: [EventMessage] = []
    private(set) var explanation: ExplainAnswer?
    /// Why the last refresh failed.
    private(set) var failure: String?
    /// To the last thing that the user asked for.
    private(set) var answer: [String] = []
    private(set) var view = View.table
    private(set) var prompt: (subject: Prompt, text: String)?
    private(set) var isFrozen = false
    /// Stays selected when its row moves. Nil: the first row.
    private var selected: NodeIdentity?
    private var isRefreshing = false
    private var nextRefresh: Instant?

    init(request: OverviewRequest) { self.request = request }

    /// Nil if the selected node is no longer listed.
    var selectedRow: Int? { overview.nodes.firstIndex { selected == nil || $0.identity == selected } }
    /// The one that keys act on. It is always on the screen.
    private var node: NodeIdentity? {
        switch view {
        case .node(let node): node
        case .table: selectedRow.flatMap { overview.nodes[$0].identity }
        case .events, .help: nil
        }
    }

    @discardableResult
    mutating func apply(_ input: Input) -> Effect? {
        switch input {
        case .key(let key):
            answer = []
            return prompt == nil ? press(key) : type(key)
        case .tick(let now):
            guard !isRefreshing, !isFrozen, now >= nextRefresh ?? now else { return nil }
            (isRefreshing, nextRefresh) = (true, now + .milliseconds(750))  // not in step with heartbeats of a second
            return .refresh
        case .update(let overview, let events, let explanation):
            (isRefreshing, failure) = (false, nil)
            if !isFrozen {
                (self.overview, self.events, self.explanation) = (overview, events ?? self.events, explanation)
            }
        case .failure(let reason): (isRefreshing, failure) = (false, reason)
        case .answer(let sentences): (answer, nextRefresh) = (sentences, nil)
        }
        return nil
    }

    private mutating func press(_ key: TerminalKey) -> Effect? {
        switch key {
        case .character("q"): return .quit
        case .move(let rows): move(by: rows)
        case .character("j"): move(by: 1)
        case .character("k"): move(by: -1)
        case .enter: show(view == .table ? node.map(View.node) ?? .table : .table)
        case .escape: show(.table)
        case .character("e"): show(view == .events ? .table : .events)
        case .character("?"), .character("h"): show(view == .help ? .table : .help)
        case .character(" "): isFrozen.toggle()
        case .character("s"):
            request.order = OverviewRequest.Order.allCases.drop { $0 != request.order }.dropFirst().first ?? .worst
            selected = nil
            show(.table)
        case .character("/"): prompt = (.filter, "")
        case .character("w"): prompt = node.map { (.whatIf($0), "") }
        case .character("p"): prompt = node.map { (.pause($0), "") }
        case .character("r"): return node.map { .send(.resume(.node($0))) }
        case .character, .backspace: break
        }
        return nil
    }

    private mutating func move(by rows: Int) {
        selected = overview.nodes.prefix(max(0, (selectedRow ?? -1) + rows) + 1).last?.identity
    }
    private mutating func show(_ view: View) {
        (self.view, explanation, nextRefresh, isFrozen) = (view, nil, nil, false)
    }

    private mutating func type(_ key: TerminalKey) -> Effect? {
        switch key {
        case .character(let character): prompt?.text.append(character)
        case .backspace: _ = prompt?.text.popLast()
        case .escape: prompt = nil
        case .move: break
        case .enter:
            guard let (subject, text) = prompt.take() else { break }
            do { return try submit(text, to: subject) } catch { answer = ["\(error)"] }
        }
        return nil
    }

    private mutating func submit(_ text: String, to subject: Prompt) throws -> Effect? {
        switch subject {
        case .filter:
            var pattern = text.hasSuffix("/") ? "\(text)*" : text
            if NameList([text]).onlyName != nil, !text.contains("/") { pattern = "*\(text)*" }
            request.nodes = try NodeSelection(
                groups: request.nodes.groups.text.map { [$0] } ?? [], nodes: text.isEmpty ? [] : [pattern],
                labels: request.nodes.labels.map(\.description))
            selected = nil
            show(.table)
            return nil
        case .whatIf(let node):
            answer = ["Replaying the recent heartbeats."]
            return .send(.whatIf(WhatIfRequest(edit: try PolicyEdit(parsing: text), scope: .node(node))))
        case .pause(let node):
            return .send(.pause(try PauseRequest(node, for: Parsing.duration(text), reason: "from phi top")))
        }
    }
}

extension OverviewAnswer.Row {
    fileprivate var identity: NodeIdentity? { try? NodeIdentity(group: group, name: node) }
}

enum TerminalKey: Equatable, Sendable {
    case character(Character)
    case move(rows: Int)
    case enter, escape, backspace

    /// The arrows, Page Up and Down, Home and End, by what follows `ESC [` or `ESC O`.
    private static let moves = ["A": -1, "B": 1, "5~": -10, "6~": 10, "H": -1000, "1~": -1000, "F": 1000, "4~": 1000]

    static func all(in input: String) -> [TerminalKey] {
        var (rest, keys) = (input[...], [TerminalKey]())
        while let first = rest.popFirst() {
            switch first {
            case "\u{1B}" where rest.first == "[" || rest.first == "O":
                let length = rest.dropFirst().prefix { $0.isNumber || $0 == ";" }.count + 2
                if let rows = moves[String(rest.prefix(length).dropFirst())] { keys.append(.move(rows: rows)) }
                rest = rest.dropFirst(length)
            case "\u{1B}": keys.append(.escape)
            case "\n", "\r", "\r\n": keys.append(.enter)
            case "\u{7F}", "\u{8}": keys.append(.backspace)
            default: if first >= " " { keys.append(.character(first)) }
            }
        }
        return keys
    }
}
