import PhiAccrual
import PhiAvailability
import PhiIncidents
import Testing

@testable import PhiEvents
@testable import PhiRequests

/// Events in the form of the state store, with times in seconds after `origin`.
private struct Past {
    static let origin = 1_800_000_000.0
    var book: AvailabilityBook
    private var epoch: UInt64 = 1
    private var sequence: UInt64 = 0
    private var last: [String: (sequence: UInt64, verdict: Verdict)] = [:]

    init(maxAge: Int = 100_000, maxChanges: Int = 1000, levels: [String] = ["suspect"]) {
        book = AvailabilityBook(levels: levels, maxAge: .seconds(maxAge), maxChanges: maxChanges)
        notice("detector-started", at: 0)
    }

    static func time(_ seconds: Double) -> Timestamp {
        Timestamp(unixNanoseconds: Int64(origin + seconds) * 1_000_000_000)
    }

    mutating func beginLog(at seconds: Double) {
        (epoch, sequence, last) = (UInt64(Self.origin + seconds) * 1000, 0, [:])
    }

    /// - Parameter isKept: Whether the history has it.
    @discardableResult
    mutating func set(
        _ name: String, _ verdict: Verdict, at seconds: Double, startedAt start: Double = 0, cause: String? = nil,
        level: String = "suspect", labels: [String: String] = [:], isKept: Bool = true,
        _ edit: (inout TransitionMessage) -> Void = { _ in }
    ) -> AvailabilityEvent {
        var change = TransitionMessage(about: identity(name), level: level)
        change.place = place(at: seconds, previous: last[name]?.sequence ?? 0)
        (change.from, change.to, change.cause, change.labels) = (last[name]?.verdict ?? .new, verdict, cause, labels)
        change.incarnation = UInt32(Self.origin + start)
        edit(&change)
        last[name] = verdict == .forgotten ? nil : (sequence, verdict)
        let event = stored(.transition(change))
        if isKept { book.apply(event) }
        return event
    }

    mutating func notice(
        _ code: String, of name: String? = nil, at seconds: Double, _ numbers: [String: Double] = [:],
        incident: Incident? = nil
    ) {
        var notice = NoticeMessage(.other(code: code), about: name.map(identity), at: place(at: seconds))
        (notice.numbers, notice.incident) = (numbers, incident)
        book.apply(stored(.notice(notice)))
    }

    private func stored(_ message: EventMessage) -> AvailabilityEvent {
        let event = AvailabilityEvent(json: message.json, topic: message.topic, at: message.place.at.unixNanoseconds)
        guard let event else { preconditionFailure("availability reads each event of these tests") }
        return event
    }

    private mutating func place(at seconds: Double, previous: UInt64 = 0) -> EventPosition {
        sequence += 1
        return EventPosition(epoch: epoch, sequence: sequence, previous: previous, at: Self.time(seconds))
    }

    func answer(at now: Double, _ change: (inout AvailabilityRequest) throws -> Void = { _ in }) throws
        -> AvailabilityAnswer
    {
        var request = AvailabilityRequest()
        try change(&request)
        return try book.answer(request, defaultLevel: "suspect", at: Self.time(now))
    }

    /// Trusted, suspected, paused, left, and unknown.
    func seconds(of name: String, at now: Double) throws -> [Double] {
        let seconds = try answer(at: now) { $0.nodes = try NodeSelection(groups: [], nodes: [name]) }.total.seconds
        return [seconds.trusted, seconds.suspected, seconds.paused, seconds.left, seconds.unknown]
    }
}

@Suite struct Availability {
    @Test func `counts an outage once over a pause and a restart, and lists it whole`() throws {
        var past = Past()
        past.set("g/a", .learning, at: 10)
        past.set("g/a", .suspected, at: 100)
        past.notice("paused", of: "g/a", at: 110, ["seconds": 500])
        past.notice("resumed", of: "g/a", at: 130)
        past.notice("detector-started", at: 200, ["away_seconds": 50])
        past.set("g/a", .trusted, at: 210)
        past.set("g/a", .suspected, at: 295)
        #expect(try past.seconds(of: "g/a", at: 300) == [175, 45, 20, 0, 50])
        let row = try past.answer(at: 300) { ($0.from, $0.outages) = (Past.time(105), 5) }.nodes[0]
        #expect(row.outages == 2 && row.longestOutageSeconds == 35 && row.availability == 85.0 / 125)
        #expect(
            row.lastOutages == [
                .init(began: Past.time(295), ended: nil, seconds: 5),
                .init(began: Past.time(100), ended: Past.time(210), seconds: 110),
            ])
    }

    @Test func `is unknown while an overload lasts, which a start ends`() throws {
        var past = Past()
        past.set("g/a", .trusted, at: 0)
        past.notice("overloaded", at: 10)
        #expect(try past.seconds(of: "g/a", at: 30) == [10, 0, 0, 0, 20])
        past.notice("detector-started", at: 40, ["away_seconds": 5])
        past.notice("detector-paused", at: 60, ["seconds": 3])
        past.notice("detector-paused", at: 90, ["seconds": 9, "count": 4])
        #expect(try past.seconds(of: "g/a", at: 100) == [67, 0, 0, 0, 33])
    }

    @Test func `dates a first heartbeat that the history lacks by the node's start, between the events around it`()
        throws
    {
        var past = Past()
        for name in ["g/early", "g/joined", "g/restarted", "g/ahead"] {
            past.set(name, .trusted, at: 50, isKept: false)
        }
        past.notice("restarted", of: "g/restarted", at: 80, ["old_incarnation": Past.origin + 40])
        for (name, start) in [("g/early", -900.0), ("g/joined", 50), ("g/restarted", 80), ("g/ahead", 9999)] {
            past.set(name, .suspected, at: 100, startedAt: start)
        }
        let trusted = try ["early", "joined", "restarted", "ahead"].map { try past.seconds(of: $0, at: 100)[0] }
        #expect(trusted == [100, 50, 60, 20])
    }

    @Test func `has a node whose last transition and pause are older than the history`() throws {
        var past = Past(maxAge: 1000)
        past.book.restore(
            NodeVerdict(identity("g/a"), .suspected, since: Past.time(-5000)), at: "suspect", isJob: false)
        past.book.restore(pauseOf: identity("g/a"), until: Past.time(100).unixNanoseconds)
        #expect(try past.seconds(of: "g/a", at: 300) == [0, 200, 100, 0, 0])
        past.book.trim(at: Past.time(9000))
        let answer = try past.answer(at: 9000) { $0.outages = 1 }
        #expect(answer.knownSince == Past.time(8000) && answer.total.seconds.suspected == 1000)
        #expect(answer.nodes[0].lastOutages?.map(\.began) == [Past.time(-5000)])
    }

    @Test func `goes on in a new log, without the nodes that it does not restore`() throws {
        var past = Past()
        past.book.note(identity("g/quiet"), watchedAt: "suspect", since: Past.time(20).unixNanoseconds)
        past.set("g/quiet", .trusted, at: 20, isKept: false)
        for name in ["g/kept", "g/lost"] { past.set(name, .trusted, at: 50) }
        past.beginLog(at: 200)
        past.set("g/quiet", .trusted, at: 200, startedAt: 199)
        past.set("g/kept", .trusted, at: 200)
        past.notice("detector-started", at: 200, ["away_seconds": 100])
        #expect(try past.seconds(of: "g/quiet", at: 300) == [180, 0, 0, 0, 100])
        #expect(try past.seconds(of: "g/kept", at: 300) == [150, 0, 0, 0, 100])
        #expect(try past.seconds(of: "g/lost", at: 300) == [50, 0, 0, 0, 100])
    }

    @Test func `begins at a new level when that is added, and ignores a removed one`() throws {
        var past = Past()
        past.set("g/old", .suspected, at: 10, level: "removed")
        past.set("g/a", .trusted, at: 500, cause: "restored")
        #expect(try past.answer(at: 600).count == 1 && past.seconds(of: "g/a", at: 600) == [100, 0, 0, 0, 0])
        #expect(throws: ControlError(.unknownLevel, #"unknown level "removed": expected one of suspect"#)) {
            try past.answer(at: 600) { $0.level = "removed" }
        }
    }

    @Test func `shows no dead node as trusted after the clock was set`() throws {
        var past = Past()
        for name in ["g/a", "g/b"] { past.set(name, .trusted, at: 0) }
        past.notice("clock-step", at: 5010, ["seconds": 5000])
        past.set("g/a", .suspected, at: 5020)
        past.notice("paused", of: "g/b", at: 5020, ["seconds": 30])
        #expect(try past.seconds(of: "g/a", at: 5030) == [20, 10, 0, 0, 5000])
        past.notice("clock-step", at: 30, ["seconds": -5000])
        #expect(try past.seconds(of: "g/a", at: 100) == [10, 70, 0, 0, 20])
        #expect(try past.seconds(of: "g/b", at: 100) == [60, 0, 20, 0, 20])
    }

    @Test func `keeps a forgotten node with its labels, whatever their names are, until it is too old`() throws {
        var past = Past(maxAge: 1000)
        let labels = ["to": "left", "prev": "x", "sequence": "x", "cause": "restored", "from": "left", "rack": "2"]
        past.set("g/a", .trusted, at: 10, labels: labels)
        past.set("g/b", .trusted, at: 10)
        past.set("g/a", .forgotten, at: 30, labels: labels)
        let rack = try NodeSelection(groups: [], nodes: [], labels: ["rack=2"])
        #expect(try past.answer(at: 99) { $0.nodes = rack }.nodes.map(\.seconds.trusted) == [20])
        past.book.trim(at: Past.time(1030))
        #expect(try past.answer(at: 1030).nodes.map(\.node) == ["b"])
    }

    @Test func `gives up the oldest time if names are ever new, and says so`() throws {
        var past = Past(maxChanges: 400)
        past.set("g/steady", .trusted, at: 0)
        for second in 0..<500 {
            past.set("g/n\(second)", .trusted, at: Double(second))
            past.set("g/n\(second)", .forgotten, at: Double(second + 1))
        }
        let answer = try past.answer(at: 500)
        #expect((10...60).contains(answer.count) && answer.knownSince > Past.time(400))
        #expect(answer.nodes.contains { $0.node == "steady" })
    }

    @Test func `lists the worst nodes and groups, and sums up all`() throws {
        var past = Past()
        for number in 0..<250 { past.set("g\(number)/a", .suspected, at: Double(number)) }
        let answer = try past.answer(at: 250) { ($0.limit, $0.buckets) = (2, 3) }
        #expect(answer.count == 250 && answer.total.outages == 250 && answer.nodes.map(\.group) == ["g0", "g1"])
        #expect(answer.groups.map(\.group) == (0..<100).map { "g\($0)" }.sorted())
        #expect(try WireJSON.decode(AvailabilityAnswer.self, from: WireJSON.encode(answer)) == answer)
    }

    @Test func `takes any range of time that is not empty`() throws {
        var past = Past()
        past.set("g/a", .trusted, at: 0)
        let all = try past.answer(at: 60) {
            ($0.from, $0.to, $0.buckets) = (Timestamp(unixNanoseconds: .min), Timestamp(unixNanoseconds: .max), 200)
        }
        #expect(all.total.seconds.trusted == 60 && all.total.bar?.trusted.count == 200)
        #expect(try past.answer(at: 60) { ($0.from, $0.seconds) = (Past.time(50), 99) }.total.seconds.trusted == 10)
        #expect(try past.answer(at: 60) { $0.to = Past.time(-1) }.count == 0)
        #expect(throws: ControlError.self) { try past.answer(at: 60) { $0.from = Past.time(60) } }
    }

    @Test func `has each ended incident on one page, also if they ended together`() {
        var past = Past()
        for number in 0..<7 {
            var incident = Incident()
            incident.id = "\(number)"
            past.notice("incident-closed", at: Double(number / 4), incident: incident)
        }
        var (pages, cursor): ([String], Int?) = ([], nil)
        repeat {
            let page = past.book.incidents.page(before: cursor, limit: 3)
            pages.append(page.incidents.map(\.id).joined())
            cursor = page.next
        } while cursor != nil && pages.count < 9
        #expect(pages == ["456", "123", "0"])
    }
}

@Suite struct `Availability counts the same nodes as down as incidents do` {
    private var past = Past(levels: ["suspect", "evict"])

    init() { past.set("db/a", .trusted, at: 0) }

    @Test(arguments: [true, false]) mutating func `also after their retention`(returns: Bool) throws {
        past.set("db/a", .suspected, at: 100)
        past.set("db/a", .forgotten, at: 200, cause: "retention")
        if returns { past.set("db/a", .learning, at: 500) } else { past.notice("forgotten", of: "db/a", at: 500) }
        #expect(try past.seconds(of: "db/a", at: 600) == [returns ? 200 : 100, 400, 0, 0, 0])
    }

    @Test(arguments: [true, false]) mutating func `also while they were held`(restarts: Bool) throws {
        past.set("db/b", .trusted, at: 0)
        past.notice("begins", at: 100)
        if restarts { past.notice("restarted", of: "db/a", at: 130, ["held_seconds": 30]) }
        past.notice("released", at: 130)
        if !restarts {
            past.set("db/a", .suspected, at: 130) {
                $0.hold = .init(began: Past.time(100), reason: "all-silent", heldSeconds: 30)
            }
        }
        #expect(try past.seconds(of: "db/a", at: 140) == (restarts ? [110, 30, 0, 0, 0] : [100, 40, 0, 0, 0]))
        #expect(try past.seconds(of: "db/b", at: 140) == [110, 0, 0, 0, 30])
    }

    @Test mutating func `also a failed job at a later level`() throws {
        past.set("jobs/a", .trusted, at: 0) { $0.threshold.origin = "job" }
        past.set("jobs/a", .suspected, at: 100) { $0.threshold.origin = "job" }
        #expect(try past.answer(at: 160) { $0.level = "evict" }.total.seconds.suspected == 60)
    }
}

struct `A node that is down for longer than the history lasts` {
    @Test func `stays in the availability while its incident remembers it`() throws {
        var past = Past(maxAge: 1000)
        past.set("web/a", .trusted, at: 0)
        past.set("web/a", .suspected, at: 100)
        past.set("web/a", .forgotten, at: 200, cause: "retention")
        past.book.trim(at: Past.time(5000))
        let node = identity("web/a")
        past.book.restore([node: DroppedNode(node, labels: [:], since: Past.time(100), pausedUntil: nil)])
        #expect(try past.seconds(of: "web/a", at: 5000) == [0, 1000, 0, 0, 0])
    }
}
