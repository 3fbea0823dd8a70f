import PhiConfiguration
import Testing

@Suite struct `YAML as people type it` {
    private func warnings(_ text: String) throws(InvalidConfiguration) -> [String] {
        try ConfigurationSources(file: ("phi.yaml", Array("state: s\n\(text)".utf8))).read { _ in nil }.warnings
    }

    @Test(arguments: [
        ("nodes:\n  a/b:\n    schedule: */5 * * * *", "in quotes"), ("nodes: {a/b: {cron: @daily}}", "in quotes"),
        ("nodes: {a/b: {cron: 0,30 * * * *}}", "in quotes"), ("notify: {slack: ${URL}}", "file:PATH"),
        ("notify:\n  slack: ${URL}", "file:PATH"),
        ("nodes: {a/b: {tz: UTC, timezone: UTC}}", "both are set"),
    ])
    func `is refused with advice`(text: String, advice: String) throws {
        let error = try #require(throws: InvalidConfiguration.self) { try warnings(text) }
        #expect("\(error)".contains(advice))
    }

    @Test(arguments: ["!secret T0P", "${T0P}", "$T0P"]) func `gets a warning about a secret that is not looked up`(
        value: String
    ) throws {
        let found = try warnings("notify:\n  pagerduty: \(value)")
        #expect(found.count == 1 && found.joined().contains("file:PATH") && !found.joined().contains("T0P"))
    }

    @Test(arguments: [
        "notify: {exec: 'echo ${HOME}'}", "nodes: {a/b: {cron: '@daily', tz: !!str UTC}}",
        "maintenance: [{group: a, schedule: '@daily', tz: UTC, for: 1h}]",
    ])
    func `gets no warning if it means what it says`(text: String) throws { #expect(try warnings(text) == []) }
}
