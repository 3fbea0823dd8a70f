import HeartbeatPublisher
import PhiAccrual
import PhiClient
import PhiClientLifecycle
import PhiEvents
import PhiRequests
import PhiRoles
import PhiTestSupport
import Testing

@testable import PhiDetectorService
@testable import WholeServiceTests

@Suite(.timeLimit(.minutes(5))) struct `A Swift client of two detectors` {
    @Test func `keeps its members, its events, and its requests when the first one stops`() async throws {
        let first = try Stage()
        let second = try Stage()
        defer { second.service.stop() }
        let node = try HeartbeatPublisher(
            group: "edge", node: "n", to: [first.heartbeats, second.heartbeats], every: .seconds(1))
        #expect(await node.waitUntilKnown(within: testTimeout))
        let view = PhiMembers(at: [first.control, second.control], group: "edge")
        var changes = view.makeAsyncIterator()
        while view.present.isEmpty || view.stale != nil { _ = try #require(try await changes.next()) }
        let member = try #require(view.present.first)
        #expect(member.incarnation == node.incarnation)
        let other = try VantagePoint(events: second.service.endpoints.events[0], control: second.control)
        var events = PhiEvents(from: first.service.endpoints.events[0], control: first.control).failingOver(to: [other])
            .makeAsyncIterator()
        _ = try await events.next()

        first.service.stop()
        let client = try DetectorClient(anyOf: [first.control, second.control])
        let status: StatusAnswer = try await client.request(.status, within: testTimeout)
        #expect(try status.epoch == second.status.epoch)
        while let event = try await events.next() {
            if case .transition(let change) = event, change.place.epoch == status.epoch { break }
        }
        await node.leave()
        var last: MemberChange?
        while !view.present.isEmpty { last = try #require(try await changes.next()) as MemberChange }
        #expect(last == .lost(member, .left))
    }

    @Test func `works on without any of them`() async throws {
        let node = try HeartbeatPublisher(
            group: "edge", node: "n", to: [Endpoint("ipc://\(temporaryPath())")], every: .seconds(1))
        #expect(await !node.waitUntilKnown(within: .milliseconds(100)))
    }
}

@Suite struct `The request for members` {
    @Test func `is refused for nodes that the key may not see, and for an unknown level`() throws {
        var rights = Rights()
        rights.topics = ["e1/suspect/web/"]
        func refusal(level: String, group: String?) -> ControlError.Code? {
            var requests = MemberRequests(levels: ["suspect", "evict"])
            do {
                try requests.add(
                    MembersQuery(level: level, group: group), rights: rights, sink: ReplySink { _ in },
                    log: EventLog(epoch: 1, capacity: 1))
                return nil
            } catch { return error.code }
        }
        #expect(refusal(level: "suspect", group: nil) == nil)
        #expect(refusal(level: "suspect", group: "db") == .forbidden)
        #expect(refusal(level: "evict", group: "web") == .forbidden)
        #expect(refusal(level: "-", group: nil) == .unknownLevel)
    }

    @Test func `claims no more time of listening than has passed`() throws {
        let start = Instant.seconds(1000)
        let service = try SimulatedService(keepingEvents: 10, at: start)
        for second in 0...2 {
            service.run(until: start + .seconds(second))
            let inbox = service.ask(.members(MembersQuery()))
            service.turn()
            #expect(try inbox.page()?.header.listeningSeconds == Double(second))
        }
    }
}

@Suite(.timeLimit(.minutes(5))) struct `A Swift dispatcher` {
    @Test func `gets the new labels of a worker long before its next heartbeat`() async throws {
        let stage = try Stage()
        defer { stage.service.stop() }
        let node = try HeartbeatPublisher(
            group: "edge", node: "n", to: [stage.heartbeats], every: .seconds(3600), labels: ["state": "ready"])
        let (changes, sink) = AsyncStream<MemberChange>.makeStream()
        let handler = EventHandler(PhiMembers(at: [stage.control])) { sink.yield($0) }
        let task = Task { try await handler.run() }
        defer { task.cancel() }
        let member = try Member(group: "edge", node: "n", incarnation: node.incarnation)
        #expect(await changes.contains(.joined(member)))
        for labels in [["state": "draining"], [:], ["state": "ready"]] {
            try node.setLabels(labels)
            for await case .updated(let updated) in changes {
                #expect(updated == member && updated.labels == labels)
                break
            }
        }
        #expect(throws: LabelsTooLong.self) { try node.setLabels(["state": String(repeating: "x", count: 2000)]) }
        #expect(node.labels == ["state": "ready"])
    }

    @Test func `has a stale view while the detector starts, and after its loop`() async throws {
        let stage = try Stage()
        defer { stage.service.stop() }
        let view = PhiMembers(at: [stage.control])
        for try await change in view where change == .live {
            #expect(view.stale == nil)
            break
        }
        #expect(try stage.status.uptimeSeconds > 4)
        #expect(view.stale != nil)
    }

    @Test func `is told that no detector hears its node`() async throws {
        let endpoint = Endpoint("ipc://\(temporaryPath())")
        let (messages, sink) = AsyncStream<HeartbeatPublisher.LogMessage>.makeStream()
        let node = try HeartbeatPublisher(group: "edge", node: "n", to: [endpoint], every: .seconds(3600))
        node.log { sink.yield($0) }
        #expect(await messages.contains { $0.isWarning && $0.text.contains(endpoint.address) })
        let stage = try Stage { $0.heartbeats = [endpoint] }
        defer { stage.service.stop() }
        #expect(await messages.contains { !$0.isWarning })
        node.stop()
    }
}
