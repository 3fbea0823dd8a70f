import Foundation
import Logging
import PhiClient
import PhiConfiguration
import PhiRecordings
import PhiRequests
import PhiStateStore
import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiDetectorService

@Suite struct `A service under load` {
    private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }
    private func groups(_ count: Int) -> PolicyTable {
        var policies = PolicyTable(levels: [.suspect(.phi(8))])
        for number in 0..<count {
            policies.set(.phi(7), level: 0, from: Origin(.file, for: .group("g\(number)")))
        }
        return policies
    }

    // MARK: Learned state

    @Test func `drops persisted groups without nodes, and counts those that it cannot read`() throws {
        let folder = try Folder()
        func open() throws -> (store: StateStore, found: StoreContents) {
            try StateStore.open(in: folder.path, keeping: 10, at: 1)
        }
        func persist() throws {
            let store = try open().store
            let (kept, nameless) = (try NodeIdentity(group: "kept", name: "n"), "")
            let node = StoredNode(key: NodeKey(of: kept), identity: kept, model: "another", state: [], lastArrival: 0)
            store.enqueue(.nodes([node]))
            for name in ["kept", "gone", nameless] {
                store.enqueue(.group(StoredGroup(group: name, model: "another", state: [])))
            }
            while store.pendingPages > 0 { try store.storeNextPage() }
            try store.close()
        }
        func restore() throws -> (nodes: Int, unread: Int) {
            let (store, found) = try open()
            var detector = Detector(.init(levels: [.suspect()], model: .normal(), seed: 1))
            let deadlines = NodeRecovery.RejoinDeadlines(now: at(0), soonest: at(1), latest: at(2))
            let result = NodeRecovery(found, levels: detector.levels).restore(
                into: &detector, of: .whole, from: store, deadlines, civilOffset: 0, logger: Logger(label: "test"))
            while store.pendingPages > 0 { try store.storeNextPage() }
            try store.close()
            return (detector.nodeCount, result.unread)
        }
        try persist()
        #expect(try restore() == (nodes: 1, unread: 3))  // the node, its group, and the group without a name
        #expect(try open().found.groups.map(\.group) == ["", "kept"])
    }

    // MARK: Policies

    @Test func `reports the timeouts of all overrides`() throws {
        let stage = try Stage { $0.policies = groups(25) }
        var client = try ControlClient(endpoint: stage.control)
        let answer: PoliciesAnswer = try client.request(.policies(of: nil), within: testTimeout)
        #expect(answer.overrides.count == 25)
        #expect(
            answer.overrides.allSatisfy { $0.allows?.nodes == 0 } && answer.levels.allSatisfy { $0.allows?.nodes == 0 })
        stage.service.stop()
    }

    @Test(.slow) func `keeps its policies if a new configuration has too many`() throws {
        let stage = try Stage()
        var old = ServiceConfiguration()
        (old.model, old.policies) = (DetectorSpec(NormalModel.Parameters()), groups(0))
        var new = old
        new.policies = groups(PolicyTable.maxScopes + 1)
        stage.service.reload(new.changes(from: old))
        var client = try ControlClient(endpoint: stage.control)
        let answer: PoliciesAnswer = try client.request(.policies(of: nil), within: testTimeout)
        #expect(answer.overrides.isEmpty && answer.levels.map(\.policy) == ["phi=8"])
        stage.service.stop()
    }

    @Test func `compares a proposal with the current policies, not with those of the past`() throws {
        var configuration = Detector.Configuration(levels: [.suspect(.phi(1))], model: .normal(), seed: 1)
        configuration.policies = PolicyTable(levels: [.suspect(.phi(1))])
        var recent = RecentInputs(from: Detector(configuration), at: at(0))
        let identity = try NodeIdentity(group: "g", name: "n")
        var now = Int64(0)
        recent.append(.announcement(identity, NodeKey(of: identity), at: at(1)))
        for sequence in 1...400 as ClosedRange<UInt32> {
            now += sequence % 10 == 0 ? 200 : 100 + Int64(sequence % 3)
            recent.append(
                .heartbeats([Heartbeat(key: NodeKey(of: identity), sequence: sequence)], at: at(now)))
        }
        var policies = configuration.policies
        policies.set(.phi(30), level: 0, from: Origin(.tune, for: .everyone))
        recent.append(.policies(policies, at: at(now)))

        func mistakes(under policy: Policy) throws -> (before: Int, after: Int) {
            let request = WhatIfRequest(policy: policy)
            let answer = try WhatIf(
                model: .normal(), recent: recent, request: request, level: 0, policies: policies, nodes: [],
                now: at(now)
            ).replay().replayed
            return (answer.before.mistakes, answer.after.mistakes)
        }
        let same = try mistakes(under: .phi(30))
        #expect(same.before == same.after)
        let strict = try mistakes(under: .phi(1))
        #expect(strict.before == same.before && strict.after > strict.before + 20)
    }

    // MARK: Recordings

    @Test(.timeLimit(.minutes(1))) func `ends a recording without waiting, and waits for all at shutdown`() throws {
        let folder = try Folder()
        let beginning = SegmentStart(
            RecordingHeader(
                createdAt: 0, start: at(0), wallOffset: 0, program: "test", detector: "normal"))
        let recorder = try Recorder(RecordingBounds(folder: folder.path), beginning)
        let disk = DispatchSemaphore(value: 0)
        recorder.begin {
            disk.wait()
            return beginning
        }
        var records = RecordBuffer()
        records.append(.timestampUncertainty(7))
        recorder.write(records)
        recorder.end()
        disk.signal()
        recorder.join()
        var reader = try RecordingReader([folder.path])
        var parts: [RecordingItem] = []
        while let part = try reader.next() { parts.append(part) }
        #expect(parts.last == .input(.timestampUncertainty(7)) && parts.count == 3)
    }
}
