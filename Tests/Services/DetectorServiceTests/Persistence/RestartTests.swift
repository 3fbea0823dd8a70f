import Foundation
import HeartbeatPublisher
import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiStateStore
import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiDetectorService

@Suite struct `A service with a state store` {
    /// A folder for successive runs of one service, on the same endpoints.
    private struct Site {
        let folder: Folder
        init() throws { folder = try Folder() }

        func start(_ change: (inout ServiceConfiguration) -> Void = { _ in }) throws -> Stage {
            try Stage { configuration in
                configuration.heartbeats = ["ipc://\(folder.path)/h"]
                configuration.events = ["ipc://\(folder.path)/e"]
                configuration.control = ["ipc://\(folder.path)/c"]
                configuration.state = "\(folder.path)/state"
                change(&configuration)
            }
        }
    }

    @Test func `continues its log for connected and for new subscribers`() throws {
        let site = try Site()
        let first = try site.start()
        let node = try first.publisher("edge-1")
        var audience = try first.audience()
        #expect(try audience.next(of: "edge-1").to == .learning)
        let before = try audience.next(of: "edge-1")
        #expect(before.to == .trusted)
        first.service.stop()

        let second = try site.start()
        var late = try second.audience(from: .snapshot)
        #expect(try late.next(of: "edge-1") == before)
        var historian = try second.audience(from: .beginning)
        #expect(try historian.next(of: "edge-1").to == .learning)
        #expect(try historian.next(of: "edge-1") == before)
        // The service would miss the goodbye before the node has reconnected.
        try second.waitForHeartbeats(1)
        node.leave()
        let after = try audience.next(of: "edge-1")
        #expect(after.to == .left && after.from == .trusted && after.place.epoch == before.place.epoch)
        // The detector stopped, and started.
        #expect(try second.countEvents(after: before.place.sequence, through: after.place.sequence) == 3)
        #expect(after.place.previous == before.place.sequence)
        #expect(try late.next(of: "edge-1") == after)
        second.service.stop()
    }

    @Test func `expects the nodes of its shard, and forgets the others`() throws {
        let names = (1...20).map { "node-\($0)" }
        let shards = try ["1/2", "2/2"].map { try Shard(parsing: $0) }
        let nodes = try names.map { try NodeIdentity(group: "edge", name: $0) }
        let site = try Site()
        for shard in shards + [shards[0]] {
            let stage = try site.start { ($0.shard, $0.expected) = (shard, nodes) }
            let ours = nodes.filter { shard.contains(NodeKey(of: $0)) }
            #expect(ours.count > 3)
            #expect(try stage.status.nodes == ours.count)
            stage.service.stop()
        }
    }

    @Test func `keeps policies as long as they apply`() throws {
        let site = try Site()
        let first = try site.start()
        let node = try first.publisher("edge-1")
        var audience = try first.audience()
        try audience.waitForTrust(in: ["edge-1"])
        var client = try ControlClient(endpoint: first.control)
        let request = TuneRequest(level: "suspect", policy: .phi(9), scope: .group("edge"))
        let _: TuneAnswer = try client.request(.tune(request), within: testTimeout)
        #expect(try audience.nextNotice().kind == .tune)
        first.service.stop()
        node.stop()

        let second = try site.start()
        // An old client may send its request on the connection that libzmq is still closing.
        client = try ControlClient(endpoint: second.control)
        let policies: PoliciesAnswer = try client.request(.policies(of: nil), within: testTimeout)
        #expect(policies.overrides.map(\.policy) == ["phi=9"])
        #expect(policies.overrides.map(\.origin) == ["tune, group edge"])
        second.service.stop()

        let otherLevel = try Level(name: "alarm", policy: .phi(8))
        let third = try site.start { $0.policies = PolicyTable(levels: [otherLevel]) }
        client = try ControlClient(endpoint: third.control)
        let none: PoliciesAnswer = try client.request(.policies(of: nil), within: testTimeout)
        #expect(none.overrides.isEmpty)
        third.service.stop()
        let fourth = try site.start()
        client = try ControlClient(endpoint: fourth.control)
        let gone: PoliciesAnswer = try client.request(.policies(of: nil), within: testTimeout)
        #expect(gone.overrides.isEmpty)
        fourth.service.stop()
    }

    @Test func `keeps the planned absence of a group, also for nodes that appear later, until it is resumed`() throws {
        let site = try Site()
        let first = try site.start()
        let node = try first.publisher("edge-1")
        var audience = try first.audience()
        try audience.waitForTrust(in: ["edge-1"])
        let edge = NodeTarget.all(NodeSelection(groups: ["edge"]))
        var client = try ControlClient(endpoint: first.control)
        let paused: SelectionAnswer = try client.request(
            .pause(PauseRequest(edge, for: .seconds(3600), reason: "new racks")), within: testTimeout)
        #expect(paused.nodes == 1 && paused.until != nil)
        first.service.stop()

        let second = try site.start()
        let late = try second.publisher("edge-2")
        try audience.waitForTrust(in: ["edge-2"])
        #expect(try ["edge-1", "edge-2"].map { try second.node($0).pause?.reason } == ["new racks", "new racks"])
        client = try ControlClient(endpoint: second.control)
        let resumed: SelectionAnswer = try client.request(.resume(edge), within: testTimeout)
        #expect(resumed.nodes == 2)
        let new = try second.publisher("edge-3")
        try audience.waitForTrust(in: ["edge-3"])
        #expect(try ["edge-1", "edge-2", "edge-3"].allSatisfy { try second.node($0).pause == nil })
        second.service.stop()

        let third = try site.start()
        let newest = try third.publisher("edge-4")
        try audience.waitForTrust(in: ["edge-4"])
        #expect(try third.node("edge-4").pause == nil)
        let pattern = NodeTarget.all(NodeSelection(patterns: [try NodePattern("edge-*")]))
        for publisher in [node, late, new, newest] { publisher.stop() }
        // A heartbeat that is still on its way would bring its node back, but it does not reach the next run.
        third.service.stop()

        let fourth = try site.start()
        client = try ControlClient(endpoint: fourth.control)
        let forgotten: SelectionAnswer = try client.request(.forget(pattern), within: testTimeout)
        #expect(forgotten.nodes == 4)
        let error = #expect(throws: ControlError.self) {
            let _: SelectionAnswer = try client.request(.forget(pattern), within: testTimeout)
        }
        #expect(error?.code == .noMatch)
        fourth.service.stop()
    }

    @Test func `that starts in a maintenance window is in it`() throws {
        let site = try Site()
        let everyMinute = MaintenanceWindow(
            nodes: NodeSelection(groups: ["edge"]), schedule: try CronSchedule(parsing: "* * * * *"),
            duration: .seconds(3600))
        let first = try site.start { $0.maintenance = [everyMinute] }
        let node = try first.publisher("edge-1")
        var audience = try first.audience()
        try audience.waitForTrust(in: ["edge-1"])
        #expect(try repeatedly { try first.node("edge-1").pause?.reason == "maintenance window" })
        node.stop()
        first.service.stop()
    }

    @Test func `keeps a paused node that has moved to another shard`() throws {
        let site = try Site()
        let first = try site.start()
        let node = try first.publisher("edge-1")
        var audience = try first.audience()
        try audience.waitForTrust(in: ["edge-1"])
        let identity = try NodeIdentity(group: "edge", name: "edge-1")
        var client = try ControlClient(endpoint: first.control)
        let _: PauseAnswer = try client.request(
            .pause(PauseRequest(identity, for: .seconds(3600), reason: "disk")), within: testTimeout)
        first.service.stop()
        node.stop()

        let other = try #require(
            ["1/2", "2/2"].map { try Shard(parsing: $0) }.first { !$0.contains(NodeKey(of: identity)) })
        let second = try site.start { $0.shard = other }
        client = try ControlClient(endpoint: second.control)
        let explained: ExplainAnswer = try client.request(.explain(identity), within: testTimeout)
        #expect(explained.pause?.reason == "disk")
        second.service.stop()
    }

    @Test func `publishes every known node for a new level, once`() throws {
        let site = try Site()
        let first = try site.start()
        let (living, gone) = (try first.publisher("living"), try first.publisher("gone"))
        var audience = try first.audience()
        try audience.waitForTrust(in: ["living", "gone"])
        gone.leave()
        while try audience.next(of: "gone").to != .left {}
        first.service.stop()

        let levels = [Level.suspect(.phi(8)), try Level(name: "evict", policy: .phi(12))]
        func restart() throws -> Stage { try site.start { $0.policies = PolicyTable(levels: levels) } }
        let second = try restart()
        var late = try second.audience(from: .snapshot)
        let published = [try audience.nextTransition(), try audience.nextTransition()]
        #expect(published.allSatisfy { $0.level == "evict" && $0.from == .new })
        #expect(
            Dictionary(uniqueKeysWithValues: published.map { ($0.node, $0.to) }) == ["living": .trusted, "gone": .left])
        #expect(
            published.first?.explanation
                == "State restored after the detector's restart; the node's first event at this level.")
        #expect(try (0..<4).map { _ in try late.nextTransition() }.suffix(2) == published[...])
        let last = try second.status.sequence
        second.service.stop()

        let third = try restart()
        try third.waitForHeartbeats(2)
        #expect(try third.countEvents(after: last, through: third.status.sequence) == 2)  // it stopped, and started
        living.stop()
        third.service.stop()
    }

    @Test func `ends a hold that the earlier run left open`() throws {
        let site = try Site()
        try {
            let (store, found) = try StateStore.open(in: "\(site.folder.path)/state", at: 7)
            var log = EventLog(found, levels: [], capacity: 10)
            func hold(_ turn: HoldChange.Phase, of group: String?) throws {
                let start = Instant(nanoseconds: 0)
                let change = HoldChange(
                    phase: turn, group: group, at: start, began: start, silentSince: start, overdue: 9, heard: 0,
                    nodes: 9)
                let message = EventMessage(.hold(change), levels: []) { topic, _ in
                    log.nextPlace(on: topic, at: Timestamp(unixNanoseconds: WallClock.now))
                }
                let event = StoredEvent(message)
                try store.append([log.append(event, of: message)], with: [])
            }
            for group in ["over", "open", nil] { try hold(.begins, of: group) }
            try hold(.released, of: "over")
            try hold(.expired, of: nil)
        }()
        for _ in 0..<2 {  // the second run must not end it again
            let stage = try site.start()
            var audience = try stage.audience()
            let published = try (0..<6).map { _ in try audience.nextNotice() }
            #expect(published.map(\.kind).allSatisfy { $0 == .hold })
            #expect(
                published.last?.code == "released" && published.last?.group == "open"
                    && published.last?.place.sequence == 6)
            stage.service.stop()
        }
    }

    @Test func `does not restore forgotten nodes`() throws {
        let site = try Site()
        let first = try site.start()
        let node = try first.publisher("edge-1")
        var audience = try first.audience()
        try audience.waitForTrust(in: ["edge-1"])
        // No heartbeat follows a goodbye, so none can bring the node back.
        node.leave()
        while try audience.next(of: "edge-1").to != .left {}
        var client = try ControlClient(endpoint: first.control)
        let identity = try NodeIdentity(group: "edge", name: "edge-1")
        let _: ForgetAnswer = try client.request(.forget(.node(identity)), within: testTimeout)
        while try audience.next(of: "edge-1").to != .forgotten {}
        first.service.stop()
        let second = try site.start()
        #expect(try second.status.nodes == 0)
        second.service.stop()
        // A new log does not restore them either.
        try FileManager.default.removeItem(atPath: "\(site.folder.path)/state/complete")
        let third = try site.start()
        #expect(try third.status.nodes == 0)
        third.service.stop()
    }

    @Test func `reports its state store`() throws {
        let site = try Site()
        let stage = try site.start()
        let status = try stage.status
        let folder = "\(site.folder.path)/state"
        #expect(status.stateStore == StatusAnswer.StateStoreStatus(folder: folder, events: status.sequence, lost: nil))
        #expect(try stage.countEvents(after: 0, through: status.sequence) == 1)
        stage.service.stop()
        let withoutStore = try Stage()
        #expect(try withoutStore.status.stateStore == nil)
        withoutStore.service.stop()
    }

    @Test func `refuses a folder that another service uses`() throws {
        let site = try Site()
        let first = try site.start()
        #expect(throws: StoreError.inUse(folder: "\(site.folder.path)/state", process: getpid())) {
            try Stage { $0.state = "\(site.folder.path)/state" }
        }
        first.service.stop()
    }
}
