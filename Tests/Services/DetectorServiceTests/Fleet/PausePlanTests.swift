import PhiAccrual
import PhiEvents
import PhiRequests
import PhiStateStore
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `A plan of pauses` {
    private var plan = PausePlan([], windows: [], wallOffset: 0)
    private let node: NodeIdentity

    init() throws { node = try NodeIdentity(group: "db", name: "n1") }

    private mutating func pause(_ selection: NodeSelection, until: Instant, at now: Instant = .seconds(1)) throws {
        try plan.add(PauseRequest(.all(selection), for: until - now), until: until, at: now)
    }

    private mutating func adopt(until: Int64) {
        plan.adopt(
            StoredPause(key: NodeKey(of: node), node: node, until: until, reason: ""), labels: [:], at: .seconds(2))
    }

    private var end: Instant? { plan.pause(of: node, labels: [:], at: .seconds(3))?.until }

    @Test mutating func `has a bounded number of selections, which can still be corrected`() throws {
        for number in 0..<PausePlan.maxSelections {
            try pause(NodeSelection(groups: ["g\(number)"]), until: .seconds(10))
        }
        _ = plan.dequeueChanges()
        #expect(throws: ControlError.self) { try pause(NodeSelection(groups: ["db"]), until: .seconds(20)) }
        let changes = plan.dequeueChanges()
        #expect(changes.isEmpty && end == nil)
        try pause(NodeSelection(groups: ["g7"]), until: .seconds(5))
        try pause(NodeSelection(groups: ["db"]), until: .seconds(20), at: .seconds(5))
        #expect(end == .seconds(20))
    }

    @Test mutating func `keeps the pause that an earlier version has stored for a single node`() throws {
        adopt(until: .seconds(100))
        try pause(NodeSelection(groups: ["db"]), until: .seconds(10))
        #expect(end == .seconds(100))
    }

    @Test mutating func `keeps a pause by label for a node that has lost its labels, until that pause is ended`() throws
    {
        let rack = try NodeSelection(groups: [], nodes: [], labels: ["rack=7"])
        try pause(rack, until: .seconds(100))
        adopt(until: .seconds(100))
        #expect(end == .seconds(100))
        try pause(rack, until: .seconds(200))
        #expect(end == .seconds(200))
        _ = plan.resume(rack, at: .seconds(2))
        #expect(end == nil)
    }

    @Test mutating func `leaves nothing in the state store when all pauses are over`() throws {
        adopt(until: .seconds(100))
        try pause(NodeSelection(groups: ["db"]), until: .seconds(10))
        plan.resume(try NodeIdentity(group: "db", name: "n2"), labels: [:], at: .seconds(2))
        var rows: Set<Int64> = []
        for case .selectionPause(let row) in plan.dequeueChanges() { rows.insert(row.id) }
        #expect(rows.count == 3)
        plan.removeEnded(at: .seconds(100))
        for case .selectionPauseEnd(let id) in plan.dequeueChanges() { rows.remove(id) }
        #expect(rows.isEmpty && plan.isEmpty)
    }
}
