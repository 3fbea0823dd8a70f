import PhiHeartbeatProtocol
import Testing

@testable import PhiConfiguration

@Suite struct `A key or variable of version 0.1.0` {
    private static let advice = "names of version 0.1.0 still work, but replace "
    private static let values = ["least": "7", "longest": "7s", "calm": "7s", "steady": "7"]

    @Test(arguments: FormerName.all(in: .configuration)) func `means its present key`(name: FormerName) throws {
        let value = try #require(Self.values[name.former])
        func file(_ key: String) -> String { name.parent.map { "\($0): {\(key): \(value)}" } ?? "\(key): \(value)" }
        let (former, present) = (try read(file(name.former)), try read(file(name.present)))
        #expect(former.configuration == present.configuration && former.yaml == present.yaml)
        #expect(former.configuration != (try read(name.parent.map { "\($0): {}" }).configuration))
        #expect(former.warnings == [Self.advice + "\(name.paths.former) with \(name.paths.present) (phi.yaml:1)"])
        #expect(present.warnings == [])
    }

    @Test(arguments: FormerName.all(in: .variable)) func `means its present variable`(name: FormerName) throws {
        let former = try read(environment: [name.former: "7"])
        #expect(former.configuration == (try read(environment: [name.present: "7"]).configuration))
        #expect(former.configuration != (try read().configuration))
        #expect(former.warnings == [Self.advice + "\(name.former) with \(name.present)"])
    }

    @Test func `works in groups and in variables, with one warning that names each once`() throws {
        let file = """
            groups:
              core: {steady: 2}
              edge: {steady: 3, hold: {least: 9}}
            """
        let effective = try read(file, environment: ["PHI_DAMPING": "{calm: 5s}", "PHI_STEADY": "4"])
        let rules = effective.configuration.rules
        #expect(["core", "edge", "other"].map { rules[$0].recovery.minConsecutive } == [2, 3, 4])
        #expect(rules["edge"].hold?.minExcess == 9 && rules["core"].recovery.quietPeriod == 5_000_000_000)
        #expect(
            effective.warnings == [
                Self.advice + "hold.least with hold.min_excess (phi.yaml:3), "
                    + "damping.calm with damping.quiet_period (PHI_DAMPING), "
                    + "steady with trust_again_after (phi.yaml:2), PHI_STEADY with PHI_TRUST_AGAIN_AFTER"
            ])
    }

    @Test func `has the rank of its source`() throws {
        func count(_ file: String, _ variable: String) throws -> Int {
            try read(file, environment: [variable: "5"]).configuration.suspicion.recovery.minConsecutive
        }
        #expect(try count("trust_again_after: 3", "PHI_STEADY") == 5)
        #expect(try count("steady: 3", "PHI_TRUST_AGAIN_AFTER") == 5)
    }

    @Test func `is an error beside its present name`() {
        #expect(
            problems("hold:\n  min_excess: 4\n  least: 4") == [
                #"phi.yaml:3: "least" is the former name of "min_excess", and both are set: remove "least""#
            ])
        #expect(
            problems(environment: ["PHI_STEADY": "3", "PHI_TRUST_AGAIN_AFTER": "4"]) == [
                #"PHI_STEADY: "PHI_STEADY" is the former name of "PHI_TRUST_AGAIN_AFTER", and both are set: remove "PHI_STEADY""#
            ])
    }

    @Test func `sets nothing without a value`() throws {
        let effective = try read("steady:\ntrust_again_after: 3", environment: ["PHI_STEADY": ""])
        #expect(effective.configuration.suspicion.recovery.minConsecutive == 3 && effective.warnings == [])
    }

    @Test(arguments: ["least: 3", "hold: {steady: 3}", "damping: {longest: 1s}", "nodes: {a/b: {steady: 3}}"])
    func `is unknown where its present key is`(file: String) {
        #expect(problems(file).first?.contains("unknown key") == true)
    }

    @Test func `is no change for a reload`() throws {
        let old = try read("steady: 3\nhold: {longest: 9s}").configuration
        let renamed = try read("trust_again_after: 3\nhold: {max_duration: 9s}").configuration
        #expect(renamed.changes(from: old) == Reload(configuration: old))
    }
}
