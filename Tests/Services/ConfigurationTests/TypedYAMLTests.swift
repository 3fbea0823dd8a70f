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
        ("notify: {slack: 'https://h/x', group: !staging }", "in quotes"), ("retention: !!binary MWQ=", "tags"),
        (
            "probe: [{dns: a, livenessProbe: {grpc: {port: 1}}}, {dns: a, livenessProbe: {tcpSocket: {port: 1}}}]",
            "its own 'group'"
        ),
    ])
    func `is refused with advice`(text: String, advice: String) throws {
        let error = try #require(throws: InvalidConfiguration.self) { try warnings(text) }
        #expect("\(error)".contains(advice))
    }

    @Test(arguments: ["!secret T0P", "'${T0P}'", "$T0P"])
    func `is refused in every source with a secret that is not looked up`(value: String) throws {
        let receiver = "{pagerduty: \(value)}"
        var inOption = ConfigurationSources()
        inOption.notify = [.receiver(receiver)]
        let inFile = ConfigurationSources(file: ("phi.yaml", Array("notify: \(receiver)".utf8)))
        for sources in [inFile, ConfigurationSources(environment: ["PHI_NOTIFY": receiver]), inOption] {
            let error = try #require(throws: InvalidConfiguration.self) { try sources.read { _ in nil } }
            #expect("\(error)".contains("file:PATH") && !"\(error)".contains("T0P"))
        }
    }

    @Test(arguments: [
        "notify: {exec: 'echo ${HOME}'}", "nodes: {a/b: {cron: '@daily', tz: !!str UTC}}",
        "notify: {pagerduty: $ecret, group: '!staging'}",
        "maintenance: [{group: a, schedule: '@daily', tz: UTC, for: 1h}]",
    ])
    func `gets no warning if it means what it says`(text: String) throws { #expect(try warnings(text) == []) }
}
