import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiStateStore
import PhiTestSupport
import Testing

@testable import PhiDetectorService

private let now = Instant.seconds(1)

private func makeFleet() -> WatchedFleet {
    WatchedFleet(
        Watch().detector, labels: NodeLabels(), pauses: PausePlan([], windows: [], wallOffset: 0), wallOffset: 0,
        at: now)
}

extension BulkChange {
    /// A change of the group `db`; nil resumes it.
    fileprivate init(pausingFor seconds: Int?) throws {
        let selection = NodeSelection(groups: ["db"])
        let pause = try seconds.map {
            Action.pause(try PauseRequest(.all(selection), for: .seconds($0)), until: now + .seconds($0))
        }
        self.init(action: pause ?? .resume, selection: selection, sink: ReplySink { _ in })
    }
}

extension WatchedFleet {
    @discardableResult
    fileprivate mutating func join(_ name: String, group: String = "db", zone: String = "a") throws -> NodeIdentity {
        let announcement = try NodeAnnouncement(
            identity: NodeIdentity(group: group, name: name), labels: ["zone": zone])
        _ = announce(announcement, at: now)
        apply(.heartbeats([Heartbeat(key: announcement.key, sequence: 0, announcedInterval: .seconds(1))], at: now))
        return announcement.identity
    }

    /// Pauses the group as an operator does. Returns whether that was accepted.
    fileprivate mutating func pauseGroup(for seconds: Int) throws -> Bool {
        var change = try BulkChange(pausingFor: seconds)
        while try change.proceed(in: &self, at: now) {}
        return (try? change.answer(in: self)) != nil
    }

    fileprivate func pausedUntil(_ node: NodeIdentity) -> Instant? {
        detector.status(of: NodeKey(of: node), at: now)?.pause?.until
    }
}

@Suite struct `The labels of a forgotten node` {
    @Test(arguments: [true, false])
    func `are in its last events, and do not replace those of its return`(isPublishedBefore: Bool) throws {
        var fleet = makeFleet()
        let node = try fleet.join("n1")
        _ = fleet.dequeueEvents(at: now)
        fleet.apply(.forgetting(NodeKey(of: node), at: now))
        if isPublishedBefore {
            let (last, left) = (fleet.dequeueEvents(at: now), fleet.labels[node])
            #expect(last?.labels[node] == ["zone": "a"] && left.isEmpty)
        }
        try fleet.join("n1", zone: "b")
        let (first, kept) = (fleet.dequeueEvents(at: now), fleet.labels[node])
        #expect(first?.labels[node] == ["zone": "b"] && kept == ["zone": "b"])
    }
}

@Suite struct `A second pause of a selection` {
    @Test func `leaves the first one in force if it is refused`() throws {
        var fleet = makeFleet()
        let first = try fleet.join("n1")
        let isAccepted = try fleet.pauseGroup(for: 3600)
        _ = fleet.pauses.dequeueChanges()
        fleet.apply(.forgetting(NodeKey(of: first), at: now))
        let (isAcceptedAgain, changes) = (try fleet.pauseGroup(for: 60), fleet.pauses.dequeueChanges())
        #expect(isAccepted && !isAcceptedAgain && changes.isEmpty)
        let next = try fleet.join("n2")
        let until = fleet.pausedUntil(next)
        #expect(until == now + .seconds(3600))
    }

    @Test func `replaces the first one, also by a shorter time`() throws {
        var fleet = makeFleet()
        let first = try fleet.join("n1")
        _ = try fleet.pauseGroup(for: 3600)
        _ = fleet.pauses.dequeueChanges()
        _ = try fleet.pauseGroup(for: 60)
        let (next, changes) = (try fleet.join("n2"), fleet.pauses.dequeueChanges())
        let ends = [fleet.pausedUntil(first), fleet.pausedUntil(next)]
        #expect(ends == [now + .seconds(60), now + .seconds(60)])
        #expect(changes.count == 2 && changes.first == .selectionPauseEnd(now.nanoseconds))
    }

    @Test(arguments: [60, nil], ["db", "other"])
    func `reaches a node that gets a slot which the change has passed`(seconds: Int?, firstGroup: String) throws {
        var fleet = makeFleet()
        let first = try fleet.join("first")
        for number in 0..<1200 { try fleet.join("n\(number)", group: number < 600 ? firstGroup : "db") }
        _ = try fleet.pauseGroup(for: 3600)
        fleet.apply(.forgetting(NodeKey(of: first), at: now))
        var change = try BulkChange(pausingFor: seconds)
        let hasMore = try change.proceed(in: &fleet, at: now)
        let late = try fleet.join("late")
        while try change.proceed(in: &fleet, at: now) {}
        let until = fleet.pausedUntil(late)
        #expect(hasMore && until == seconds.map { now + .seconds($0) })
    }
}
