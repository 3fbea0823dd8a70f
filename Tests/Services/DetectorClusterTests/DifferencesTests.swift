import PhiAccrual
import PhiDetectorService
import PhiEvents
import Testing

@testable import PhiDetectorCluster
@testable import WholeServiceTests

@Suite struct `The differences between the detectors of a cluster` {
    private static let names = ["a", "b", "c"]
    private var cluster = SimulatedCluster(Self.names)

    private mutating func list(_ targets: [String: String], at name: String, maxBytes: Int = 10_000) {
        if let write = write(of: targets, by: name, maxBytes: maxBytes) { cluster.etcd.commit(write) }
    }

    private mutating func write(of targets: [String: String], by name: String, maxBytes: Int) -> Transaction? {
        cluster.deliver(to: name)
        return cluster.members[name].flatMap { TargetList(targets).write(for: $0, maxBytes: maxBytes) }
    }

    private mutating func register(_ name: String, release: String, settings: [String: String]) {
        let registration = Registration(isListening: true, settings: settings, release: release)
        let lease = cluster.members[name]?.lease ?? 0
        cluster.etcd.commit(
            Transaction(operations: [.put(cluster.keys.detector(name), json: registration, lease: lease)]))
    }

    private var differences: Differences { Differences(in: cluster.view, from: ["notify": "1"]) }

    init() { for name in Self.names { register(name, release: ProgramVersion.current, settings: ["notify": "1"]) } }

    /// Each detector lacks the target, or probes it in one of two ways.
    @Test(arguments: 0..<27) mutating func `are a problem only for a target that one of them lists`(choice: Int) {
        let ways = [choice % 3, choice / 3 % 3, choice / 9].map { $0 == 0 ? nil : "way \($0)" }
        for (name, way) in zip(Self.names, ways) {
            list(["web/shop": way, "web/blog": "way 1"].compactMapValues(\.self), at: name)
        }
        let listing = zip(Self.names, ways).filter { $0.1 != nil }.map(\.0)
        let problem = "only the detector \(listing.joined()) probes web/shop: give all detectors the same list"
        #expect(differences.problems == (listing.count == 1 ? [problem] : []))
        #expect(differences.warnings.isEmpty == (listing.count == 1 || Set(ways).count == 1))
        #expect(differences.warnings.allSatisfy { $0.contains("web/shop") && !$0.contains("web/blog") })
    }

    @Test mutating func `leave out the list of a detector that is gone`() {
        for name in Self.names { list(name == "c" ? ["web/shop": "way 1"] : [:], at: name) }
        cluster.kill("c")
        #expect(differences.problems == [] && differences.warnings == [])
    }

    @Test mutating func `are a warning if the lists are too large for etcd`() {
        for name in Self.names { list(["web/\(name)": "way 1"], at: name, maxBytes: 10) }
        #expect(differences.problems == [] && differences.warnings.count == 1)
        #expect(write(of: ["web/a": "way 1"], by: "a", maxBytes: 10) == nil)
    }

    @Test mutating func `count in the settings only within one release`() {
        register("b", release: ProgramVersion.current, settings: ["notify": "2"])
        register("c", release: "0.9.0", settings: ["notify": "2"])
        #expect(differences.problems == ["the detector b has other settings than this one: compare notify"])
        #expect(differences.warnings == ["the detector c runs version 0.9.0: finish the upgrade"])
    }
}
