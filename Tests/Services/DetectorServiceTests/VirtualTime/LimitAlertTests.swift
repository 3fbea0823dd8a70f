import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `A service that refuses a node` {
    private func open(in world: VirtualStage) throws -> [Incident] {
        var client = try ControlClient(endpoint: world.stage.control)
        let answer: IncidentsAnswer = try client.request(ControlFrame(.incidents), within: testTimeout)
        return answer.open
    }

    @Test(.slow) func `alerts until the node has taken the place of a dead one, whose alert stays`() throws {
        let world = try VirtualStage { $0.limits.nodes = 2 }
        let nodes = try ["a", "b"].map(world.start)
        try world.run(for: .seconds(20))
        try world.start("new")
        try world.run(for: .seconds(15))
        #expect(try open(in: world).map(\.subject) == ["limit/nodes"])
        #expect(try open(in: world).first?.summary.contains("edge/new") == true)
        nodes[0].isSilent = true
        try world.run(for: .seconds(70))
        #expect(try open(in: world).map(\.subject) == ["edge/a"])
        #expect(try world.newEvents().transitions(of: "new").last?.to == .trusted)
    }

    @Test(.slow) func `alerts for a node that tried once, also after a restart, until there is room`() throws {
        let folder = try Folder()
        let world = try VirtualStage {
            $0.limits.nodes = 1
            $0.state = "\(folder.path)/state"
        }
        let known = try world.start("a")
        try world.run(for: .seconds(20))
        try world.start("once").isSilent = true
        try world.run(for: .seconds(80))
        let ids = try open(in: world).map(\.id)
        try world.restart()
        try world.run(for: .seconds(80))
        #expect(try ids.count == 1 && open(in: world).map(\.id) == ids)
        try world.leave(known)
        try world.run(for: .seconds(70))
        #expect(try open(in: world).isEmpty)
    }

    @Test(.slow, arguments: [(10, false), (60, true)])
    func `because of their rate alerts only if that lasts`(count: Int, alerts: Bool) throws {
        let world = try VirtualStage {
            $0.limits.newNodes?.rate = 1
            $0.limits.newNodes?.burst = 1
        }
        for number in 0..<count { try world.start("n\(number)") }
        try world.run(for: .seconds(40))
        #expect(try open(in: world).map(\.subject) == (alerts ? ["limit/new_nodes"] : []))
        try world.run(for: .seconds(alerts ? 30 : 0))
        #expect(try open(in: world).isEmpty)
    }
}
