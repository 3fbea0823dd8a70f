import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiRecordings
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `A service whose group has had a stall` {
    private final class Settings { var configuration = ServiceConfiguration() }

    private let folder: Folder
    private let settings = Settings()
    private let world: VirtualStage
    private let nodes: [VirtualStage.Node]

    init() throws {
        let folder = try Folder()
        self.folder = folder
        let world = try VirtualStage { [settings] in
            $0.state = "\(folder.path)/state"
            $0.record = RecordingBounds(folder: "\(folder.path)/recording")
            settings.configuration = $0
        }
        self.world = world
        nodes = try ["a", "b", "c"].map(world.start)
        try world.run(for: .seconds(20))
        try #require(try outlook(of: "b")?.reason == "default")
        try stall(nodes[0], for: 16)
    }

    private func stall(_ node: VirtualStage.Node, for seconds: Int) throws {
        node.isSilent = true
        try world.run(for: .seconds(seconds))
        node.isSilent = false
        try world.run(for: .seconds(3))
    }

    private func ask<Answer: Codable & Sendable>(_ request: ControlRequest) throws -> Answer {
        var client = try ControlClient(endpoint: world.stage.control)
        return try client.request(ControlFrame(request), within: testTimeout)
    }

    private func outlook(of name: String) throws -> AlertOutlook? {
        try (ask(.detector(.explain(NodeIdentity(group: "edge", name: name)))) as ExplainAnswer).alert
    }

    private var summaries: [String] { get throws { try (ask(.incidents) as IncidentsAnswer).open.map(\.summary) } }

    private func alertsOfWhatIf() throws -> Int? {
        let request = WhatIfRequest(edit: try PolicyEdit(parsing: "within=2s"))
        return try (ask(.detector(.whatIf(request))) as WhatIfAnswer).effect?.before.alerts
    }

    @Test(.slow) func `waits a minute after its restart too, and says so`() throws {
        try world.restart()
        try world.run(for: .seconds(10))
        #expect(try outlook(of: "b")?.explanation.contains("came back from a stall") == true)
        nodes[1].isSilent = true
        try world.run(for: .seconds(40))
        let left = try #require(try outlook(of: "b")?.secondsLeft)
        #expect((19...20.1).contains(left))
        try world.run(for: .seconds(left - 0.5))
        #expect(try summaries.isEmpty)
        try world.run(for: .seconds(1))
        #expect(try summaries == ["edge/b is down: its heartbeats stopped"] && outlook(of: "b") == nil)
    }

    @Test func `alerts when the connection of a frozen node closes`() throws {
        nodes[1].isSilent = true
        try world.run(for: .seconds(20))
        try world.disconnect(nodes[1])
        try world.run(for: .seconds(1))
        #expect(try summaries.isEmpty && outlook(of: "b")?.secondsLeft ?? .infinity < 2)
        try world.run(for: .seconds(2))
        #expect(try summaries == ["edge/b is down: its connection closed"])
    }

    @Test func `remembers over a restart that the connection of a frozen node closed`() throws {
        nodes[1].isSilent = true
        try world.run(for: .seconds(5))
        try world.disconnect(nodes[1])
        try world.run(for: .seconds(1))
        try world.restart()
        try world.run(for: .seconds(20))
        #expect(try summaries == ["edge/b is down: its connection closed"])
    }

    @Test func `counts alerts in forecasts and replays with the wait that applies`() throws {
        try stall(nodes[1], for: 30)
        #expect(try alertsOfWhatIf() == 1)
        let old = settings.configuration
        settings.configuration.incidents.waits.stated[.group("edge")] = .seconds(5)
        world.stage.service.reload(settings.configuration.changes(from: old))
        try world.run(for: .seconds(2))
        #expect(try alertsOfWhatIf() == 2 && outlook(of: "b")?.reason == "stated")
        world.stage.service.stop()
        let header = try RecordingReader.lastHeader(of: ["\(folder.path)/recording"])
        #expect(header.statedWaits == [.group("edge"): .seconds(5)])
    }
}
