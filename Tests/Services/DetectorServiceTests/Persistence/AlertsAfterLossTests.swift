import Foundation
import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `The record of alerts and the state store` {
    private let folder: Folder
    private let world: VirtualStage
    private let node: VirtualStage.Node

    init() throws {
        let folder = try Folder()
        self.folder = folder
        world = try VirtualStage {
            $0.state = folder.path
            $0.stated.retention = .seconds(60)
        }
        node = try world.start("a")
        try world.run(for: .seconds(20))
    }

    private func saved(_ names: [String]) -> () throws -> Void {
        let files = names.map { "\(folder.path)/\($0)" }.map { ($0, FileManager.default.contents(atPath: $0)) }
        return {
            for (path, contents) in files {
                unlink(path)
                try contents?.write(to: URL(fileURLWithPath: path))
            }
        }
    }

    private func openIncidents() throws -> [Incident] {
        var client = try ControlClient(endpoint: world.stage.control)
        let answer: IncidentsAnswer = try client.request(ControlFrame(.incidents), within: testTimeout)
        return answer.open
    }

    @Test func `keep a node suspected whose suspicion only the alert remembers, until it is heard`() throws {
        var putBack: () throws -> Void = {}
        try world.restart { putBack = saved(["phi.sqlite", "phi.sqlite-events"]) }
        node.isSilent = true
        try world.run(for: .seconds(40))
        let incident = try #require(try openIncidents().first)
        try world.restart {
            try putBack()
            unlink(folder.path + "/complete")
        }
        #expect(try world.stage.node("a").state == "suspected")
        #expect(try openIncidents().map(\.id) == [incident.id])
        node.isSilent = false
        try world.run(for: .seconds(20))
        #expect(try openIncidents().isEmpty)
    }

    @Test func `keep a dropped node forgotten whose incident was not saved again`() throws {
        node.isSilent = true
        try world.run(for: .seconds(120))
        try #require(try world.stage.status.nodes == 0 && openIncidents().count == 1)
        let putBack = saved(["incidents.0", "incidents.1"])
        var client = try ControlClient(endpoint: world.stage.control)
        let _: ForgetAnswer = try client.request(.forget(.node(NodeIdentity(writtenAs: "edge/a"))), within: testTimeout)
        try world.restart(meanwhile: putBack)
        try world.run(for: .seconds(10))
        #expect(try openIncidents().isEmpty)
    }
}
