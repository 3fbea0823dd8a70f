import HeartbeatProtocol
import PhiAccrual
import PhiConfiguration
import StateStore
import TestSupport
import Testing

@testable import DetectorService

@Suite struct `Pauses of selections` {
    private func pause(_ id: Int64, _ selection: NodeSelection, until: Instant) throws -> SelectionPause {
        SelectionPause(id: id, try PauseRequest(.all(selection), for: .seconds(1)), of: selection, until: until)
    }

    @Test func `give a node the longest one that selects it, until it ends`() throws {
        let node = try NodeIdentity(group: "db", name: "n1")
        var pauses = SelectionPauses(
            [
                try pause(1, NodeSelection(groups: ["db"]), until: .seconds(10)),
                try pause(2, NodeSelection(groups: [], nodes: [], labels: ["zone=a"]), until: .seconds(20)),
            ], windows: [])
        #expect(pauses.pause(of: node, labels: ["zone": "a"], at: .seconds(1))?.id == 2)
        #expect(pauses.pause(of: node, labels: [:], at: .seconds(1))?.id == 1)
        #expect(pauses.pause(of: node, labels: [:], at: .seconds(10)) == nil)
        #expect(pauses.dequeueChanges() == [.selectionPauseEnd(1)])
    }

    @Test func `are bounded, and at the bound can still be replaced`() throws {
        let all = try (0..<SelectionPauses.maxCount).map {
            try pause(Int64($0), NodeSelection(groups: ["g\($0)"]), until: .seconds(10))
        }
        var pauses = SelectionPauses(all, windows: [])
        #expect(throws: ControlError.self) {
            try pauses.makeRoom(for: NodeSelection(groups: ["new"]), at: .seconds(1))
        }
        #expect(pauses.dequeueChanges().isEmpty)
        try pauses.makeRoom(for: NodeSelection(groups: ["g7"]), at: .seconds(1))
        #expect(pauses.dequeueChanges() == [.selectionPauseEnd(7)])
        pauses.add(all[7], civilOffset: 0)
        try pauses.makeRoom(for: NodeSelection(groups: ["new"]), at: .seconds(10))
    }

    @Test func `begin once for each maintenance window, and do not shorten the pause of an operator`() throws {
        let (selection, node) = (NodeSelection(groups: ["db"]), try NodeIdentity(group: "db", name: "n1"))
        let window = MaintenanceWindow(
            nodes: selection, schedule: try CronSchedule(parsing: "* * * * *"), duration: .seconds(30))
        var pauses = SelectionPauses([try pause(1, selection, until: .seconds(100))], windows: [window, window])
        let offset = Int64.seconds(1_800_000_000)  // a whole minute
        let begun = pauses.beginWindows(at: .seconds(5), civilOffset: offset)
        #expect(begun.map(\.until) == [.seconds(30), .seconds(30)] && Set(begun.map(\.id)).count == 2)
        #expect(pauses.beginWindows(at: .seconds(6), civilOffset: offset).isEmpty)
        for one in begun { pauses.add(one, civilOffset: offset) }
        #expect(pauses.pause(of: node, labels: [:], at: .seconds(7))?.id == 1)
    }
}

@Suite struct `The expected nodes` {
    @Test func `follow the configuration and the shards`() throws {
        let nodes = try ["a", "b", "c"].map { try NodeIdentity(group: "db", name: $0) }
        let shards = nodes.map { NodeKey(of: $0).firstByte }
        try #require(Set(shards).count == 3)
        var expected = ExpectedNodes()
        #expect(expected.update(configured: nodes) == .init(removed: [], added: []))
        #expect(expected.update(shards: [shards[0], shards[2]]) == .init(removed: [], added: [nodes[0], nodes[2]]))
        #expect(expected.update(shards: [shards[1], shards[2]]) == .init(removed: [nodes[0]], added: [nodes[1]]))
        #expect(expected.update(configured: [nodes[1]]) == .init(removed: [nodes[2]], added: []))
    }
}
