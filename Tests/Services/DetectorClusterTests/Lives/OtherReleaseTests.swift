import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorCluster
@testable import WholeServiceTests

/// The versions in the registrations of the releases from 0.2.0 to 0.8.0.
private let olderVersions: [Int?] = [nil, 1, 2, 3, 4]

@Suite struct `A detector beside one of another release` {
    private var life = ClusterLife(replicas: 3, minLease: .seconds(1))

    private mutating func register(_ name: String, version: Int?, release: String? = nil, for seconds: Int = 3600) {
        let registration = Registration(version: version, release: release)
        _ = life.server.grant(999, for: .seconds(seconds))
        life.server.data.leases.insert(999)
        life.server.data.commit(
            Transaction(operations: [.put(EtcdServer.keys.detector(name), json: registration, lease: 999)]))
    }

    @Test(arguments: olderVersions) mutating func `refuses to join if that is older than 0.9.0`(version: Int?) throws {
        register("old", version: version)
        try life.start("a")
        try life.addNode(to: "g", knowing: ["a"])
        life.pass(seconds: 20)
        let refusal = try #require(life.detectors["a"]?.refusal)
        #expect(refusal.contains("the detector old is older than version 0.9.0: upgrade the whole cluster to 0.9.0"))
        #expect(Array(life.view.detectors.keys) == ["old"] && life.view.members.isEmpty && life.view.nodes.isEmpty)
    }

    @Test(arguments: olderVersions, ["old", "a"])
    mutating func `joins once the lease of a killed one has ended`(version: Int?, name: String) throws {
        register(name, version: version, for: 5)
        try life.start("a")
        life.pass(seconds: 20)
        #expect(life.broken == [] && life.detectors["a"]?.takesPart == true)
    }

    @Test(arguments: olderVersions) mutating func `stays, and reports one that joins later`(version: Int?) throws {
        try life.start("a")
        life.pass(seconds: 10)
        register("old", version: version)
        life.pass(seconds: 60)
        let status = try #require(life.detectors["a"]?.cluster?.part.status)
        #expect(life.broken == [] && status.scope == .cluster)
        #expect(status.differences == ["the detector old is older than version 0.9.0: stop it, and upgrade it"])
    }

    @Test mutating func `joins one of 0.9.0, and registers as that expects`() throws {
        register("other", version: 5, release: "0.9.0")
        try life.start("a")
        life.pass(seconds: 20)
        let status = try #require(life.detectors["a"]?.cluster?.part.status)
        #expect(life.broken == [] && status.scope == .cluster && status.differences == [])
        #expect(status.warning == "the detector other runs version 0.9.0: finish the upgrade")
        let own = try #require(life.view.detectors["a"]?.value)
        #expect(own.version == 5 && own.release == ProgramVersion.current)
    }
}
