import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@Suite struct `What the detector says about its detection times` {
    private let world: VirtualStage
    private let nodes: [VirtualStage.Node]

    /// A detector takes no closed connection for evidence in its first five seconds.
    init() throws {
        world = try VirtualStage { $0.suspicion.onClose = .time(.milliseconds(300)) }
        nodes = try (0..<6).map { [world] in try world.start("node-\($0)") }
        try world.run(for: .milliseconds(6500))
    }

    private func ask<Answer: Codable & Sendable>(_ request: DetectorRequest) throws -> Answer {
        var client = try ControlClient(endpoint: world.stage.control)
        return try client.request(ControlFrame(.detector(request)), within: testTimeout)
    }

    private func explain(_ name: String) throws -> ExplainAnswer {
        try ask(.explain(NodeIdentity(group: "edge", name: name)))
    }

    @Test func `comes true for a kill`() throws {
        let answer = try explain("node-0")
        #expect(answer.detection?.killSeconds == 0.3)
        #expect(answer.summary.last?.contains("is suspected 300 ms later") == true)
        nodes[0].isSilent = true
        try world.disconnect(nodes[0])
        try world.run(for: .milliseconds(290))
        #expect(try world.newEvents().suspicions.isEmpty)
        try world.run(for: .milliseconds(110))
        #expect(try world.newEvents().suspicions.map(\.cause) == ["connection-closed"])
        #expect(try explain("node-0").detection == nil)
    }

    @Test func `comes true for a hang`() throws {
        let seconds = try #require(try explain("node-0").detection?.hangSeconds)
        nodes[0].isSilent = true
        // Its last heartbeat came half a second ago.
        try world.run(for: .seconds(seconds - 0.51))
        #expect(try world.newEvents().suspicions.isEmpty)
        try world.run(for: .milliseconds(20))
        #expect(try world.newEvents().suspicions.map(\.node) == ["node-0"])
    }

    @Test func `promises no quick suspicion of nodes that share a connection`() throws {
        let connection = try world.connect()
        for name in ["a", "b"] {
            let node = try NodeAnnouncement(identity: NodeIdentity(group: "edge", name: name))
            let heartbeat = Heartbeat(key: node.key, sequence: 0, announcedInterval: 1_000_000_000)
            try world.send(heartbeat, of: node, through: connection)
        }
        let detection = try #require(try explain("a").detection)
        #expect(detection.killSeconds == nil)
        withExtendedLifetime(connection) {}
    }

    @Test(arguments: ["timeout=500ms", "timeout=1s", "phi=8,within=1x", "timeout=1500ms", "timeout=4s"])
    func `is in every answer that a timeout of at most one interval cannot work`(notation: String) throws {
        let policy = try Policy(parsing: notation)
        let isTooShort = notation != "timeout=1500ms" && notation != "timeout=4s"
        let whatIf: WhatIfAnswer = try ask(.whatIf(WhatIfRequest(policy: policy)))
        let tuned: TuneAnswer = try ask(.tune(TuneRequest(level: "suspect", policy: policy, scope: .everyone)))
        let explained = try explain("node-0")
        for text in [whatIf.sentences.joined(), tuned.sentence, explained.sentences.joined()] {
            #expect(text.ranges(of: "must send more often").count == (isTooShort ? 1 : 0), "\(text)")
        }
        #expect(whatIf.summary?.contains("A silent crash is found") == !isTooShort)
        #expect((explained.detection == nil) == isTooShort)
    }
}
