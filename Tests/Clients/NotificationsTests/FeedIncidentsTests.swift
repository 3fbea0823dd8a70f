import Incidents
import PhiAccrual
import Testing

@testable import Notifications

@Suite struct `A reader of a feed` {
    private var incidents = FeedIncidents(IncidentSettings(), source: "the detector", at: Instant(nanoseconds: 0))
    private var now = Instant(nanoseconds: 0)

    private mutating func connect(levels: [String] = ["warn", "evict"], _ verdict: Verdict) throws {
        var transition = TransitionMessage(about: try NodeIdentity(group: "db", name: "a"), level: "warn")
        transition.to = verdict
        incidents.receive(.transition(transition), at: now)
        incidents.noteLive(epoch: 1, at: now)
        incidents.note(levels: levels, at: now)
    }

    private mutating func changes(within seconds: Int = 60) -> [String] {
        (0..<seconds).flatMap { _ in
            now = now + .seconds(1)
            return incidents.advance(to: now, time: Timestamp(unixNanoseconds: now.nanoseconds))
                .map { "\($0.step) \($0.incident.kind)" }
        }
    }

    @Test mutating func `counts the first level of its source, and mends a gap from the state`() throws {
        try connect(.suspected)
        #expect(changes() == ["opened node"])
        incidents.noteGap()
        try connect(.trusted)
        #expect(changes() == ["closed node"])
    }

    @Test mutating func `is blind if its level does not exist`() throws {
        var settings = IncidentSettings()
        settings.level = "page"
        incidents.change(settings, at: now)
        try connect(.suspected)
        #expect(changes() == ["opened blind"])
        #expect(incidents.blindness == "the detector has no level page, only warn, evict: set incidents.level")
    }

    @Test mutating func `that restarts without its source is blind, and ends no incident`() throws {
        try connect(.suspected)
        #expect(changes() == ["opened node"])
        let saved = incidents.saved(with: [7])
        incidents = FeedIncidents(IncidentSettings(), source: "the detector", at: now)
        #expect(try incidents.restore(saved, at: now) == [7])
        #expect(changes(within: 3600) == ["opened blind"])
        try connect(.trusted)
        #expect(changes().sorted() == ["closed blind", "closed node"])
    }
}
