import PhiAccrual
import PhiEvents
import Testing

/// `tools/soak cold-start` does the same with real proxies and processes.
@Suite struct `A closed connection` {
    private let world: VirtualStage
    private let nodes: [VirtualStage.Node]

    /// A detector takes no closed connection for evidence in its first five seconds.
    init() throws {
        world = try VirtualStage()
        nodes = try (1...12).map { [world] in try world.start("node-\($0)") }
        try world.run(for: .milliseconds(6500))
    }

    @Test func `reveals a killed node after two intervals`() throws {
        nodes[0].isSilent = true
        try world.disconnect(nodes[0])
        try world.run(for: .milliseconds(1400))
        #expect(try world.newEvents().suspicions.isEmpty)
        try world.run(for: .milliseconds(700))
        let suspicion = try #require(try world.newEvents().suspicions.first)
        #expect(suspicion.node == "node-1" && suspicion.cause == "connection-closed")
    }

    @Test func `is no reason to suspect a node that connects again`() throws {
        try world.disconnect(nodes[0])
        try world.run(for: .seconds(10))
        #expect(try world.newEvents().suspicions.isEmpty)
    }

    @Test func `is no evidence if a proxy closes several at once`() throws {
        try world.disconnect(nodes[0])
        try world.run(for: .milliseconds(1200))
        let behindProxy = nodes[1...5]
        for node in behindProxy {
            node.isSilent = true
            try world.disconnect(node)
        }
        // Their next heartbeats come after the grace time, and before their timeouts.
        try world.run(for: .seconds(2))
        for node in behindProxy { node.isSilent = false }
        try world.run(for: .seconds(10))
        #expect(try world.newEvents().suspicions.isEmpty)
    }

    @Test(arguments: [false, true])
    func `is no reason to suspect a job that connects for each heartbeat`(restarts: Bool) throws {
        let job = try world.start("job")
        for _ in 0..<10 {
            try world.disconnect(job)
            if restarts { job.restart() }
            try world.run(for: .seconds(1))
        }
        let events = try world.newEvents()
        #expect(events.transitions(of: "job").last?.to == .trusted)
        #expect(events.suspicions.isEmpty)
    }
}
