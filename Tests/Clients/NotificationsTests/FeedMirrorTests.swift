import PhiAccrual
import PhiIncidents
import PhiRequests
import Testing

@testable import PhiNotifications

@Suite struct `A subscriber of a feed` {
    private var mirror = FeedMirror(source: "the detector", level: nil, at: Instant(nanoseconds: 0))
    private var tracker = IncidentTracker(
        IncidentSettings(), at: Instant(nanoseconds: 0), time: Timestamp(unixNanoseconds: 0))
    private var now = Instant(nanoseconds: 0)
    private var time: Timestamp { Timestamp(unixNanoseconds: now.nanoseconds) }

    private mutating func apply(_ inputs: [IncidentTracker.Input]) {
        for input in inputs { tracker.apply(input, at: now) }
    }

    private mutating func connect(_ verdict: Verdict) throws {
        var transition = TransitionMessage(about: try NodeIdentity(group: "db", name: "a"), level: "warn")
        transition.to = verdict
        transition.threshold.seconds = 5
        apply(mirror.receive(.transition(transition)) + mirror.noteLive() + mirror.note(levels: ["warn", "evict"]))
    }

    private mutating func changes(within seconds: Int = 60) -> [String] {
        (0..<seconds).flatMap { _ in
            now = now + .seconds(1)
            apply(mirror.checkSource(at: now))
            return tracker.advance(to: now, time: time).notices.map { "\($0.step) \($0.incident.kind)" }
        }
    }

    @Test mutating func `alerts while its quorum is undecided at any level`() throws {
        try connect(.trusted)
        let node = try NodeIdentity(group: "db", name: "a")
        for (code, expected) in [
            ("undecided", ["opened blind"]), ("undecided", []), ("decided", []), ("decided", ["closed blind"]),
        ] {
            let place = EventPosition(epoch: 1, sequence: 1, previous: 0, at: time)
            apply(mirror.receive(.notice(NoticeMessage(.other(code: code), about: node, at: place))))
            #expect(changes() == expected)
        }
    }

    @Test mutating func `counts the first level of its source, and mends a gap from the state`() throws {
        try connect(.suspected)
        #expect(changes() == ["opened node"])
        mirror.noteGap()
        try connect(.trusted)
        #expect(changes() == ["closed node"])
    }

    @Test(arguments: [true, false]) mutating func `ends the incident of a missing node only if it was forgotten`(
        wasForgotten: Bool
    ) throws {
        try connect(.suspected)
        #expect(changes() == ["opened node"])
        mirror.noteGap()
        let notice = NodeNotice(.forgotten, try NodeIdentity(group: "db", name: "a"))
        let place = EventPosition(epoch: 1, sequence: 9, previous: 0, at: time)
        if wasForgotten { apply(mirror.receive(.notice(NoticeMessage(notice, at: place)))) }
        apply(mirror.noteLive())
        #expect(changes(within: 3600) == (wasForgotten ? ["closed node"] : []))
    }

    @Test(arguments: [true, false]) mutating func `expects a healthy node that its source has lost`(returns: Bool)
        throws
    {
        try connect(.trusted)
        mirror.noteGap()
        apply(mirror.noteLive())
        #expect(changes() == [])
        if returns { try connect(.trusted) }
        #expect(changes() == (returns ? [] : ["opened node"]))
    }

    @Test mutating func `blames no lost node while it cannot hear its source`() throws {
        try connect(.trusted)
        mirror.noteGap()
        apply(mirror.noteLive())
        mirror.note(trouble: "no beacons")
        #expect(changes(within: 3600) == ["opened blind"])
    }

    @Test mutating func `learns of a node that was dropped before its start, and of the node's pause`() throws {
        let end = Timestamp(unixNanoseconds: 100_000_000_000)
        let node = DroppedNode(try NodeIdentity(group: "db", name: "b"), labels: [:], since: time, pausedUntil: end)
        apply(mirror.note(dropped: [node], at: time) + mirror.note(pauses: [:], at: time))
        try connect(.trusted)
        #expect(changes() == ["opened node"] && tracker.open.map(\.isSilenced) == [true])
        #expect(changes() == ["changed node"] && tracker.open.map(\.isSilenced) == [false])
    }

    @Test(arguments: [true, false]) mutating func `prefers the present labels to those in the state`(areEarly: Bool)
        throws
    {
        let labels = [try NodeIdentity(group: "db", name: "a"): ["team": "new"]]
        if areEarly { apply(mirror.note(labels: labels)) }
        try connect(.suspected)
        if !areEarly { apply(mirror.note(labels: labels)) }
        #expect(changes() == ["opened node"] && tracker.open.map(\.labels) == [["team": "new"]])
    }

    @Test mutating func `is blind if its level does not exist`() throws {
        var settings = IncidentSettings()
        settings.level = "page"
        apply(mirror.change(settings))
        try connect(.suspected)
        #expect(changes() == ["opened blind"])
        #expect(mirror.blindness == "the detector has no level page, only warn, evict: set incidents.level")
    }

    @Test mutating func `that restarts without its source is blind, and ends no incident`() throws {
        try connect(.suspected)
        #expect(changes() == ["opened node"])
        tracker = try IncidentTracker(
            IncidentSettings(), restoring: tracker.saved(at: now, time: time), at: now, time: time)
        mirror = FeedMirror(source: "the detector", level: nil, at: now)
        #expect(changes(within: 3600) == ["opened blind"])
        try connect(.trusted)
        #expect(changes().sorted() == ["closed blind", "closed node"])
    }
}
