import Foundation
import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiRequests
import PhiTestSupport
import Testing

@Suite struct `A service in virtual time` {
    @Test func `publishes that a node joins, falls silent, and comes back`() throws {
        let world = try VirtualStage { configuration in
            configuration.model = DetectorSpec(NormalModel.Parameters())
            configuration.policies = PolicyTable(levels: [.suspect(.phi(8))])
        }
        let node = try world.start("edge-1")
        try world.run(for: .seconds(10))
        #expect(try world.newEvents().transitions.map(\.to) == [.learning, .trusted])

        node.isSilent = true
        let timeout = try world.stage.timeLeft(of: "edge-1").usual
        try world.run(for: .seconds(timeout - 0.001))
        #expect(try world.newEvents().transitions.isEmpty)
        try world.run(for: .milliseconds(3))
        let suspicion = try #require(try world.newEvents().transitions.first)
        #expect(suspicion.to == .suspected && suspicion.level == "suspect" && suspicion.threshold.policy == "phi=8")
        #expect((suspicion.phi ?? 0) > 7.99)

        node.restart()
        try world.run(for: .seconds(1))
        let recovery = try #require(try world.newEvents().transitions.first)
        #expect(recovery.to == .trusted && recovery.incarnation == suspicion.incarnation + 1)
        #expect(recovery.place.previous == suspicion.place.sequence)
        try world.leave(node)
        #expect(try world.newEvents().transitions.map(\.to) == [.left])
    }

    @Test(.slow) func `forgets a node after a long silence, and announces it again when it comes back`() throws {
        let world = try VirtualStage { $0.stated.retention = .seconds(60) }
        for _ in 0..<2 {
            try world.start("edge-1").isSilent = true
            try world.run(for: .seconds(300))
            let transitions = try world.newEvents().transitions(of: "edge-1")
            #expect(transitions.first?.from == .new && transitions.last?.to == .forgotten)
        }
    }

    @Test func `suspects nodes that died while it was down, and keeps what it learned of the others`() throws {
        let folder = try Folder()
        let world = try VirtualStage { $0.state = "\(folder.path)/state" }
        try world.start("living")
        let dead = try world.start("dead")
        try world.run(for: .seconds(25))
        _ = try world.newEvents()
        try world.restart { dead.isSilent = true }

        let known = try world.stage.node("living")
        #expect(known.samples >= 20 && known.levels["suspect"]?.state == "trusted")
        // Nodes get five seconds to connect again.
        let (usual, left) = try world.stage.timeLeft(of: "dead")
        #expect(abs(left - (5 + usual)) < 0.001)
        try world.run(for: .seconds(left + 0.002))
        let events = try world.newEvents()
        let suspicion = try #require(events.transitions(of: "dead").first)
        #expect(suspicion.from == .trusted && suspicion.to == .suspected)
        #expect(suspicion.silenceSeconds > 5 + usual - 1e-6)
        #expect(events.transitions(of: "living").isEmpty)
    }

    @Test func `starts a new log if the old one may lack events, and still knows the nodes`() throws {
        let folder = try Folder()
        let world = try VirtualStage { configuration in
            configuration.state = "\(folder.path)/state"
            configuration.stated.joinWithin = .seconds(5)
        }
        try world.start("living")
        let dead = try world.start("dead")
        try world.run(for: .seconds(25))
        let epoch = try world.stage.status.epoch
        dead.isSilent = true
        try world.restart { try FileManager.default.removeItem(atPath: "\(folder.path)/state/complete") }

        #expect(try world.stage.status.epoch > epoch)
        #expect(try world.stage.node("living").samples >= 20)
        try world.run(for: .seconds(1))
        let anew = try #require(try world.newEvents().transitions(of: "living").first)
        #expect(anew.from == .new && anew.to != .suspected && anew.place.epoch > epoch)

        try world.restart()
        try world.run(for: .seconds(15))
        let suspicion = try #require(try world.newEvents().transitions(of: "dead").first)
        #expect(suspicion.from == .trusted && suspicion.to == .suspected)
    }

    @Test func `ends a pause on time after a restart, and does not publish its start again`() throws {
        let folder = try Folder()
        let world = try VirtualStage { $0.state = "\(folder.path)/state" }
        try world.start("edge-1")
        try world.run(for: .seconds(5))
        _ = try world.newEvents()
        var client = try ControlClient(endpoint: world.stage.control)
        let pause = try PauseRequest(NodeIdentity(group: "edge", name: "edge-1"), for: .seconds(20), reason: "disk")
        let _: PauseAnswer = try client.request(.pause(pause), within: testTimeout)
        #expect(try world.newEvents().notices.map(\.code) == ["paused"])

        try world.restart()
        try world.run(for: .milliseconds(18_990))
        #expect(try world.newEvents().notices.isEmpty)
        try world.run(for: .milliseconds(20))
        #expect(try world.newEvents().notices.map(\.code) == ["resumed"])
        try world.restart()
        #expect(try world.stage.node("edge-1").pause == nil)
    }
}
