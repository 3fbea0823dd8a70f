import Testing

@testable import PhiConfiguration

@Suite struct `Settings of incidents` {
    private static let file = """
        levels: {soon: phi=4, sure: phi=12}
        incidents: {after: 0s, level: sure, domains: [zone, app.kubernetes.io/name]}
        groups:
          api: {min_trusted: 2}
          lab: {min_trusted: 0}
        """

    @Test func `are read, and printed as a file that has the same effect`() throws {
        let effective = try read(Self.file)
        let settings = effective.configuration.incidents
        #expect(settings.after == .zero && settings.level == "sure" && settings.minTrusted == ["api": 2, "lab": 0])
        #expect(settings.domains == ["zone", "app.kubernetes.io/name"])
        #expect(effective.yaml.contains("    min_trusted: 2  # phi.yaml:4"))
        #expect(try read(effective.yaml.joined(separator: "\n")).configuration.incidents == settings)
    }

    @Test func `can have no label as a domain, or all`() throws {
        #expect(try read("incidents: {domains: []}").configuration.incidents.domains == [])
        let all = try read("incidents: {domains: zone}", environment: ["PHI_INCIDENTS": "{domains: auto}"])
        #expect(all.configuration.incidents.domains == nil)
    }

    @Test(arguments: [
        ("incidents:\n  level: evct", #"phi.yaml:2: unknown level "evct": did you mean "evict"?"#),
        (
            "incidents: {after: 1000d}",
            #"phi.yaml:1: incidents.after must be a duration from 0s to 30d, or auto, found "1000d""#
        ),
        (
            "incidents:\n  domains:\n    - rack=2",
            #"phi.yaml:3: "rack=2" is not the name of a label: write, for example, [zone, rack]"#
        ),
        (
            "groups:\n  api: {min_trusted: 50%}",
            #"phi.yaml:2: groups.api.min_trusted must be a whole number from 0 to 2147483647, found "50%""#
        ),
    ])
    func `are refused with their line`(file: String, problem: String) { #expect(problems(file) == [problem]) }

    @Test func `are applied by a reload, except for a level that does not run`() throws {
        let reload = try read(Self.file).configuration.changes(from: read().configuration)
        let settings = reload.configuration.incidents
        #expect(settings.level == nil && settings.after == .zero && settings.minTrusted == ["api": 2, "lab": 0])
        #expect(reload.refused.contains { $0.hasPrefix("incidents.level is sure") })
    }

    @Test(arguments: ["shard: 1/2"])
    func `count no group in a detector that watches a share of it`(share: String) throws {
        let effective = try read("\(share)\ngroups: {api: {min_trusted: 2}}")
        #expect(effective.configuration.incidentsOfDetector.minTrusted.isEmpty)
        #expect(effective.warnings.contains { $0.hasPrefix("min_trusted has no effect") })
    }
}
