import PhiAccrual
import Testing

@testable import PhiConfiguration

/// In nanoseconds.
private func seconds(_ count: Int64) -> Int64 { count * 1_000_000_000 }

@Suite struct `Settings of a group` {
    private static let file = """
        retention: 2d
        hold: {min_excess: 4}
        groups:
          edge:
            retention: 1h
            join_within: 5m
            interval: 10s
            hold: {share: 0.25}
            on_close: off
            trust_again_after: 3
          lab:
            hold: off
        """

    @Test func `replace the global ones, and inherit the rest`() throws {
        let configuration = try read(Self.file).configuration
        let rules = configuration.rules
        let edge = rules["edge"]
        #expect(edge.retention == seconds(3600) && edge.interval == seconds(10))
        #expect(edge.hold == HoldRule(share: 0.25, minExcess: 4) && edge.onClose == .never)
        #expect(edge.recovery == RecoveryRule(minConsecutive: 3))
        #expect(rules["lab"].hold == nil && rules["lab"].retention == seconds(2 * 86_400))
        #expect(rules["other"] == rules.all && rules.all.interval == nil)
        #expect(configuration.rules["edge"].joinWithin == 300_000_000_000)
        #expect(configuration.rules["lab"].joinWithin == 60_000_000_000)
    }

    @Test func `are printed with their origins, as a file that has the same effect`() throws {
        let effective = try read(Self.file)
        let lines = effective.yaml
        let start = try #require(lines.firstIndex { $0 == "  edge:" })
        #expect(
            lines[start...].prefix(12).map { $0.split(separator: "#")[0].split(separator: " ").joined(separator: " ") }
                == [
                    "edge:", "retention: 1h", "join_within: 5m", "interval: 10s", "hold:", "share: 0.25",
                    "min_excess: 4",
                    "max_duration: 30s", "reconnection_time: 5s", "on_close: off", "trust_again_after: 3", "lab:",
                ])
        #expect(lines[start + 1].hasSuffix("# phi.yaml:5"))
        #expect(try read(lines.joined(separator: "\n")).configuration.rules == effective.configuration.rules)
    }

    @Test func `apply to a running detector, also where the global value needs a restart`() throws {
        let old = try read("groups: {edge: {hold: off}}").configuration
        let reload = try read("retention: 1h\ngroups: {edge: {retention: 2h}}").configuration.changes(from: old)
        #expect(reload.applied == ["settings of groups changed"] && reload.refused.count == 1)
        let rules = reload.configuration.rules
        #expect(rules.all.retention == seconds(86_400) && rules["edge"].retention == seconds(7200))
        #expect(rules["edge"].hold == HoldRule())
    }
}
