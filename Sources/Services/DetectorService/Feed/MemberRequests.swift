import PhiAccrual
import PhiEvents
import PhiRequests
import PhiRoles

/// Answers the requests `members` from an event log. A request without news waits for some, at most until the next beacon.
///
/// A large state takes several pages, and changes meanwhile. So each answer first has all events up to the present, and only then the
/// next part of the present state. A client thus never gets older news of a node after newer news, and needs no buffer.
struct MemberRequests {
    /// Further requests wait for the next beacon, because each new event is examined once for each prompt request.
    private static let maxPrompt = 256
    private static let capacity = 10_000

    private struct Request {
        var query: MembersQuery
        let level: Int
        /// Of the transitions at its level, and of the notices about the same nodes.
        let prefixes: [[UInt8]]
        let sink: ReplySink
    }
    private let levels: [String]
    private var waiting: [Request] = []
    private var examinedThrough: UInt64 = 0
    private var beacon: Beacon?
    /// Whether nodes may still be connecting, as they are after a start.
    private var isRecovering = true
    var isInRestartLoop = false
    private var listeningSeconds = 0.0
    /// Nil outside a cluster.
    var scope: VerdictScope?
    private var heldPausedGroups: [String] = []
    private var replies: [Reply] = []

    init(levels: [String]) { self.levels = levels }

    mutating func add(_ query: MembersQuery, rights: Rights?, sink: ReplySink, log: EventLog) throws(ControlError) {
        guard waiting.count < Self.capacity else { throw .tooManyRequests }
        let prefixes = try prefixes(of: query, visibleWith: rights)
        let level = query.level.flatMap(levels.firstIndex) ?? 0
        let request = Request(query: query, level: level, prefixes: prefixes, sink: sink)
        if let rest = answer(request, from: log, mayWait: true) { waiting.append(rest) }
    }

    mutating func dequeueReplies() -> [Reply] { replies.isEmpty ? [] : exchange(&replies, with: []) }

    /// Answers the requests for which the log has new events.
    mutating func answer(from log: EventLog) {
        guard exchange(&examinedThrough, with: log.lastSequence) != log.lastSequence else { return }
        let prompt = waiting.prefix(Self.maxPrompt)
        let rest = prompt.compactMap { answer($0, from: log, mayWait: true) }
        waiting = rest + waiting[prompt.endIndex...]
    }

    /// Call it once a second. Counting the calls leaves out the time in which the process was stopped.
    mutating func answerAll(from log: EventLog, after beacon: Beacon, heldPausedGroups: [String] = []) {
        self.heldPausedGroups = heldPausedGroups
        // A single beacon may meet a pause of a tenth of a second.
        if beacon.listening == .recovering, self.beacon?.listening == .recovering { isRecovering = true }
        if beacon.listening == .yes { isRecovering = false }
        // The first beacon comes at the start, so no second has passed before it.
        let isFirst = self.beacon == nil
        self.beacon = beacon
        if canJudge, !isFirst { listeningSeconds += 1 }
        for request in exchange(&waiting, with: []) { _ = answer(request, from: log, mayWait: false) }
    }

    private var canJudge: Bool { beacon?.listening != .stalled && beacon?.listening != .overloaded }

    private func prefixes(of query: MembersQuery, visibleWith rights: Rights?) throws(ControlError) -> [[UInt8]] {
        let name = query.level ?? levels[0]
        guard let level = levels.first(where: { $0 == name }) else {
            throw ControlError(unknownLevel: name, among: levels)
        }
        let ofLevel = Array("\(FeedTopic.prefix)\(level)/".utf8)
        let wanted = ofLevel + (query.group.map { "\($0)/" } ?? "").utf8
        let visible = rights?.visiblePrefixes(within: wanted) ?? [wanted]
        guard !visible.isEmpty else {
            throw ControlError(.forbidden, "this key may see none of these nodes at the level \(level)")
        }
        let ofNotices = Array("\(FeedTopic.prefix)-/".utf8)
        return visible + visible.map { ofNotices + $0.dropFirst(ofLevel.count) }
    }

    /// - Returns: The request if it has to wait.
    private mutating func answer(_ request: Request, from log: EventLog, mayWait: Bool) -> Request? {
        let query = request.query
        let news =
            query.epoch == log.epoch
            ? log.events(since: query.since, prefixes: request.prefixes, limit: query.limit) : nil
        var events = news?.events.compactMap { log.forMembers(news: $0, level: request.level) } ?? []
        var header = header(for: query.group)
        header.epoch = log.epoch
        header.through = news?.through ?? log.lastSequence
        header.more = news?.more ?? false
        header.isReset = news == nil
        header.cursor = header.isReset ? 0 : query.cursor
        if mayWait, events.isEmpty, !header.more, header.cursor == nil {
            var rest = request
            rest.query.since = header.through
            return rest
        }
        if let cursor = header.cursor, !header.more {
            let state = log.snapshot(since: UInt64(clamping: cursor), prefixes: request.prefixes, limit: query.limit)
            events += state.events.map { log.forMembers(state: $0, level: request.level) }
            header.more = state.more
            header.cursor = state.more ? Int(clamping: state.through) : nil
        }
        replies.append(Reply(header.json(withEvents: events.lazy.map(\.json)), to: request.sink))
        return nil
    }

    private func header(for group: String?) -> MembersPage.Header {
        var header = MembersPage.Header()
        header.listeningSeconds = listeningSeconds
        header.scope = scope
        if !canJudge {
            header.stale = "The detector is overloaded or stalled, and suspects no node at present."
        } else if isRecovering {
            header.stale = "The detector has just started or resumed, and is still waiting for its nodes."
        } else if isInRestartLoop {
            header.stale = "The detector restarts again and again, and may not get to suspect a dead node."
        } else if scope == .local {
            header.stale = "The detector cannot reach its cluster, and relies on its own verdicts."
        } else if ((beacon?.holds ?? []) + heldPausedGroups).contains(where: { $0 == "all" || $0 == group ?? $0 }) {
            header.stale = "Many nodes fell silent at once, so the detector holds its suspicions."
        }
        return header
    }
}
