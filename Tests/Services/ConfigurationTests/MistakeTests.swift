import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiConfiguration

@Suite struct `A configuration error` {
    struct Mistake: Sendable, CustomTestStringConvertible {
        let file: String
        let sentences: [String]
        var testDescription: String { file.replacing("\n", with: "⏎") }

        init(_ file: String, _ sentences: String...) { (self.file, self.sentences) = (file, sentences) }
    }
    private static let policies =
        "write, for example, 'timeout=5s', 'mistakes=1/30d,within=3s', 'price=1000', or 'threshold=4'"
    private static let names = "use 1 to 64 bytes of UTF-8 without '/' or control characters"
    private static let graces = "a multiple of the interval such as 2x, a duration such as 3s, or off"
    private static let endpoints = "write, for example, tcp://127.0.0.1:7710 or ipc:///run/phi.sock"
    private static let durations = "write a number with its unit, such as 250ms, 1s, 2m, 24h, or 7d"

    @Test(arguments: [
        // Keys.
        Mistake("levles: {}", #"phi.yaml:1: unknown key "levles": did you mean "levels"?"#),
        Mistake("\n\nLEVELS:\n  a: phi=8", #"phi.yaml:3: unknown key "LEVELS": did you mean "levels"?"#),
        Mistake("join-within: 3s", #"phi.yaml:1: unknown key "join-within": did you mean "join_within"?"#),
        Mistake(
            "colour: red",
            #"phi.yaml:1: unknown key "colour": expected one of listen, heartbeats, connect, probe, shard, events, control, detector, profile, "#
                + "levels, retention, join_within, interval, groups, nodes, maintenance, hold, on_close, damping, trust_again_after, incidents, notify, external_url, state, record, limits, http, cluster, security, insecure, log, log_level"
        ),
        Mistake("limits:\n  node: 5", #"phi.yaml:2: unknown key "node": did you mean "nodes"?"#),
        Mistake("hold: {sahre: 1}", #"phi.yaml:1: unknown key "sahre": did you mean "share"?"#),
        Mistake(
            "record:\n  folder: r\n  size: 5MB",
            #"phi.yaml:3: unknown key "size": expected one of folder, file_size, total_size"#),
        Mistake("damping: {flap: 3}", #"phi.yaml:1: unknown key "flap": did you mean "flaps"?"#),
        Mistake("groups:\n  edge:\n    level: {}", #"phi.yaml:3: unknown key "level": did you mean "levels"?"#),
        Mistake(
            "groups: {edge: {state: s}}",
            #"phi.yaml:1: unknown key "state": expected one of levels, expect, min_trusted, members, incidents, retention, join_within, interval, hold, on_close, trust_again_after, schedule, timezone, grace, max_duration"#
        ),
        Mistake(
            "groups:\n  edge-*:\n    retention: 1h",
            #"phi.yaml:3: "edge-*" looks like a pattern, which groups, nodes, and expect do not take: write each name"#),
        Mistake("groups:\n  edge:\n    retention: soon", "phi.yaml:3: \"soon\" is not a duration: \(durations)"),
        Mistake(
            "groups: {edge: {hold: {share: 2}}}",
            "phi.yaml:1: hold.share must be a number above 0 and at most 1, found \"2\""),
        Mistake(
            "nodes: {a/b: {expect: []}}",
            #"phi.yaml:1: unknown key "expect": expected one of levels, incidents, every, schedule, timezone, grace, max_duration"#
        ),
        Mistake(
            "state: a\nlog: json\nlog: logfmt\nstate: b",
            #"phi.yaml:2: keys that occur twice in one mapping: "log", "state""#),
        Mistake("[a, b]: c", "phi.yaml:1: a key must be text, not a list or a mapping"),

        // Types.
        Mistake(
            "- a",
            "phi.yaml:1: the configuration must be a mapping from keys to values, such as 'retention: 24h', found a list"
        ),
        Mistake(
            "prose",
            #"phi.yaml:1: the configuration must be a mapping from keys to values, such as 'retention: 24h', found "prose""#
        ),
        Mistake("retention: [1h]", "phi.yaml:1: retention must be a duration such as 24h, or auto, found a list"),
        Mistake(
            "join_within: {a: b}", "phi.yaml:1: join_within must be a duration such as 24h, or auto, found a mapping"),
        Mistake("detector: [adaptive]", "phi.yaml:1: detector must be a detector such as adaptive, found a list"),
        Mistake(
            "profile: [wifi]",
            "phi.yaml:1: profile must be a profile such as wifi, a file from 'phi fit', or none, found a list"),
        Mistake(
            "heartbeats: {a: b}", "phi.yaml:1: heartbeats must be an endpoint or a list of endpoints, found a mapping"),
        Mistake("events: [[a]]", "phi.yaml:1: each item of events must be text, found a list"),
        Mistake(
            "security: {key: a.key}",
            "phi.yaml:1: a key needs role files, which say who may connect: add --roles or security.roles; 'phi keygen --init DIR' makes both"
        ),
        Mistake(
            "security: {key: a, roles: b, previous_key: c, previous_endpoints: 'ipc://d'}",
            "phi.yaml:1: ipc://d is not an endpoint of this detector: add it to heartbeats, connect, events, or control"
        ),
        Mistake("events:\n  - tcp://localhost:1\n  -", "phi.yaml:3: each item of events must be text, found nothing"),
        Mistake(
            "levels: {a: {policy: phi=8}}",
            "phi.yaml:1: levels.a must be a policy such as mistakes=1/1d, found a mapping"),
        Mistake("levels:\n  a:", "phi.yaml:2: levels.a must be a policy such as mistakes=1/1d, found nothing"),
        Mistake("groups: [edge]", "phi.yaml:1: groups must be a mapping from group names to settings, found a list"),
        Mistake(
            "groups: {edge: [a]}",
            "phi.yaml:1: groups.edge must be a mapping with keys such as levels and expect, found a list"),
        Mistake(
            "groups: {edge: {expect: {a: b}}}",
            "phi.yaml:1: groups.edge.expect must be a list of node names, found a mapping"
        ),
        Mistake(
            "nodes: [a/b]", "phi.yaml:1: nodes must be a mapping from nodes (group/name) to settings, found a list"),
        Mistake(
            "nodes: {a/b: phi=8}",
            #"phi.yaml:1: nodes.a/b must be a mapping with keys such as levels and schedule, found "phi=8""#),
        Mistake(
            "limits: 5",
            #"phi.yaml:1: limits must be a mapping with the keys nodes, events, history, history_size, memory, new_nodes, connections, subscriptions, replies, groups, and node_metrics, found "5""#
        ),
        Mistake(
            "hold: often",
            #"phi.yaml:1: hold must be off, a share such as 0.5, or a mapping with the keys share, min_excess, max_duration, and reconnection_time, found "often""#
        ),
        Mistake(
            "hold: [a]",
            "phi.yaml:1: hold must be off, a share such as 0.5, or a mapping with the keys share, min_excess, max_duration, and reconnection_time, found a list"
        ),
        Mistake(
            "damping: 3",
            #"phi.yaml:1: damping must be off or a mapping with the keys flaps, within, and quiet_period, found "3""#),
        Mistake(
            "record: [a]",
            "phi.yaml:1: record must be off, a directory, or a mapping with the keys folder, file_size, and total_size, found a list"
        ),
        Mistake("state: {a: b}", "phi.yaml:1: state must be a directory or none, found a mapping"),
        Mistake("log: xml", #"phi.yaml:1: log must be logfmt or json, found "xml""#),
        Mistake("http: :8080", #"phi.yaml:1: http must be an address such as 127.0.0.1:7780, or 'off', found ":8080""#),
        Mistake(
            "http: '*:7780'",
            "phi.yaml:1: http 0.0.0.0:7780 lets other machines connect, and nothing authenticates them: "
                + "add --roles with a file of tokens, or --insecure if the network is trusted, or use 127.0.0.1"),

        // Values.
        Mistake("retention: 5", "phi.yaml:1: \"5\" is not a duration: \(durations)"),
        Mistake("retention: 0s", #"phi.yaml:1: the duration "0s" must be above 0, such as 250ms or 1s"#),
        Mistake("hold: {max_duration: soon}", "phi.yaml:1: \"soon\" is not a duration: \(durations)"),
        Mistake("hold: {max_duration: 61m}", #"phi.yaml:1: the duration "61m" is too long: the maximum is 1h"#),
        Mistake("hold: {share: 1.5}", #"phi.yaml:1: hold.share must be a number above 0 and at most 1, found "1.5""#),
        Mistake(
            "hold: {min_excess: 1}", #"phi.yaml:1: hold.min_excess must be a whole number from 2 to 64, found "1""#),
        Mistake("on_close: -1s", #"phi.yaml:1: on_close must be \#(graces), found "-1s""#),
        Mistake("on_close: 0s", #"phi.yaml:1: on_close must be \#(graces), found "0s""#),
        Mistake("on_close: 0x", #"phi.yaml:1: on_close must be \#(graces), found "0x""#),
        Mistake("on_close: 1e9x", #"phi.yaml:1: on_close must be \#(graces), found "1e9x""#),
        Mistake("on_close: 2", #"phi.yaml:1: on_close must be \#(graces), found "2""#),
        Mistake("on_close: {a: b}", "phi.yaml:1: on_close must be \(graces), found a mapping"),
        Mistake("damping: {flaps: 0}", #"phi.yaml:1: damping.flaps must be a whole number from 1 to 64, found "0""#),
        Mistake(
            "trust_again_after: 0", #"phi.yaml:1: trust_again_after must be a whole number from 1 to 1000, found "0""#),
        Mistake(
            "limits: {nodes: 99999999999999999999}",
            #"phi.yaml:1: limits.nodes must be a whole number from 1 to 2147483647, or auto, found "99999999999999999999""#
        ),
        Mistake(
            "record: {folder: r, file_size: 64}",
            #"phi.yaml:1: "64" is not a size: write a number with a unit, such as 500KB, 64MB, or 1GB"#),
        Mistake(
            "record:\n  folder: r\n  file_size: 2GB",
            "phi.yaml:3: record.total_size must be at least record.file_size, but 1GB is less than 2GB"),
        Mistake("record:\n  file_size: 2MB", "phi.yaml:2: record needs a directory: set record.folder"),
        Mistake(
            "detector: casandra",
            #"phi.yaml:1: invalid detector "casandra": unknown detector 'casandra'; expected: "#
                + DetectorSpec.names.joined(separator: ", ")),
        Mistake("profile: wired", #"phi.yaml:1: no profile is called "wired""#),
        Mistake(
            "detector: normal\nprofile: wifi",
            "phi.yaml:2: profile needs the detector 'adaptive', but the detector is 'normal,window=1000,floor=0.1'"),
        Mistake("control: nonsense", "phi.yaml:1: \"nonsense\" is not an endpoint: '://' is missing; \(endpoints)"),
        Mistake(
            "connect:\n  - tcp://localhost:1\n  - dove://x",
            "phi.yaml:3: \"dove://x\" is not an endpoint: 'dove' is not a known transport; \(endpoints)"),
        Mistake("events: ipc://", "phi.yaml:1: \"ipc://\" is not an endpoint: nothing follows '://'; \(endpoints)"),
        Mistake(
            "events: tcp://host",
            "phi.yaml:1: \"tcp://host\" is not an endpoint: host and port are missing; \(endpoints)"),
        Mistake(
            "events: tcp://host:99999",
            "phi.yaml:1: \"tcp://host:99999\" is not an endpoint: '99999' is not a port: use 0 to 65535, or '*' for a free one; "
                + endpoints),
        Mistake(
            "heartbeats: []",
            "phi.yaml:1: heartbeats and connect are both empty: set one of them, or no heartbeat can arrive"
        ),
        Mistake("control: []", "phi.yaml:1: control must name at least one endpoint"),

        // Levels, groups, nodes.
        Mistake("levels: {}", "phi.yaml:1: levels must name at least one level"),
        Mistake(
            "levels: {a: 'phi=1,within=10x', b: 'phi=2,within=5x'}",
            "phi.yaml:1: within=10x of level a is longer than within=5x of level b: the more certain level must not suspect a node earlier"
        ),
        Mistake(
            "levels: {a: certainty=9}",
            "phi.yaml:1: invalid policy \"certainty=9\": unknown policy 'certainty'; \(policies)"),
        Mistake(
            "levels: {a/b: phi=9}",
            "phi.yaml:1: invalid level name \"a/b\": '/' separates group and node; \(names)"),
        Mistake(
            "levels: [suspect]",
            #"phi.yaml:1: level "suspect" has no policy: write, for example, 'suspect=mistakes=1/1d'"#),
        Mistake("levels: a=phi=1 a=phi=2", #"phi.yaml:1: level "a" is defined twice: keep one definition"#),
        Mistake(
            "levels: a=phi=1 b=phi=1 c=phi=1 d=phi=1 e=phi=1 f=phi=1 g=phi=1 h=phi=1 i=phi=1",
            "phi.yaml:1: there are 9 levels, but at most 8 are possible"),
        Mistake(
            "detector: akka\nlevels:\n  suspect: phi=8\n  evict: mistakes=1/1d",
            "phi.yaml:4: invalid policy \"mistakes=1/1d\": only the detector 'adaptive' supports it; "
                + "the others need a φ threshold; write, for example, 'phi=8'"),
        Mistake(
            "groups:\n  edge:\n    levels:\n      suspct: phi=8",
            #"phi.yaml:4: unknown level "suspct": did you mean "suspect"?"#),
        Mistake(
            "nodes:\n  a/b:\n    levels: {page: phi=8}",
            #"phi.yaml:3: unknown level "page": expected one of suspect, evict"#),
        Mistake(
            "detector: normal\ngroups: {edge: {levels: {suspect: price=9}}}",
            "phi.yaml:2: invalid policy \"price=9\": only the detector 'adaptive' supports it; "
                + "the others need a φ threshold; write, for example, 'phi=8'"),
        Mistake(
            "groups: {'-': {}}",
            "phi.yaml:1: invalid group name \"-\": '-' is reserved, because it means 'none' in events; \(names)"),
        Mistake(
            "nodes: {edge: {}}", #"phi.yaml:1: "edge" is not a node: write its group and name, such as edge/edge-1"#),
        Mistake("nodes: {edge/: {}}", "phi.yaml:1: invalid node name \"\": it is empty; \(names)"),
        Mistake(
            "groups:\n  edge:\n    expect: [a, b/c]",
            "phi.yaml:3: invalid node name \"b/c\": '/' separates group and node; \(names)"),
        Mistake(
            "groups:\n  edge:\n    expect:\n      - a\n      - b\n      - a",
            #"phi.yaml:6: node "edge/a" is listed twice in expect, first at phi.yaml:4"#),
        Mistake(
            "groups:\n  'db-*':\n    levels: {suspect: mistakes=1/7d}",
            "phi.yaml:3: \"db-*\" looks like a pattern, which groups, nodes, and expect do not take: write each name"),
        Mistake(
            "groups: {edge: {expect: ['edge-?']}}",
            "phi.yaml:1: \"edge/edge-?\" looks like a pattern, which groups, nodes, and expect do not take: write each name"
        ),
        Mistake(
            "heartbeats: tcp://localhost:7710\nevents: tcp://localhost:7710",
            "phi.yaml:2: tcp://localhost:7710 is in both heartbeats and events: each needs an endpoint of its own"),
        Mistake(
            "heartbeats: tcp://127.0.0.1:7712",
            "phi.yaml:1: tcp://127.0.0.1:7712 is in both heartbeats and control: each needs an endpoint of its own"),
        Mistake(
            "events: [tcp://localhost:1, tcp://localhost:1]",
            "phi.yaml:1: tcp://localhost:1 is twice in events: each needs an endpoint of its own"),
        Mistake(
            "groups: {edge: {expect: [a, b]}}\nlimits: {nodes: 1}",
            "phi.yaml:1: expect lists 2 nodes, but limits.nodes is only 1: raise the limit"),

        // Invalid YAML.
        Mistake(
            "a: [1, 2", "phi.yaml:2: invalid YAML: did not find expected ',' or ']' (while parsing a flow sequence)"),
        Mistake("a: b: c", "phi.yaml:1: invalid YAML: mapping values are not allowed in this context"),
        Mistake(
            "log: json\n\tstate: x",
            "phi.yaml:2: invalid YAML: found a tab character that violates indentation (while scanning a plain scalar)"
        ),
        Mistake(
            "log: json\n---\nlog: json",
            "phi.yaml:3: a second YAML document begins here: remove the '---' above it"),
        Mistake("log: j\nstate: \u{1}", "phi.yaml:2: invalid YAML: control characters are not allowed"),
        Mistake("a: *b", "phi.yaml:1: anchors (&) and aliases (*) are not supported: repeat the value instead"),
        Mistake(
            "log: json\nb: &b c", "phi.yaml:2: anchors (&) and aliases (*) are not supported: repeat the value instead"),
    ]) func `is reported with its line and a valid alternative`(mistake: Mistake) {
        #expect(problems(mistake.file) == mistake.sentences)
    }

    @Test func `does not hide other errors`() {
        let file = """
            retention: soon
            levels: {suspect: phi=-1, evict: phi=12}
            hold: {shar: 1}
            groups:
              edge:
                levels: {evcit: phi=3}
            trust_again_after: x
            limits: {nodes: 5, evnts: 5}
            """
        let lines = problems(
            file, environment: ["PHI_TRUST_AGAIN_AFTER": "0"], options: [.init("--log", "log", text: "prose")])
        #expect(
            lines.map { $0.prefix(while: { $0 != " " }) } == [
                "phi.yaml:1:", "phi.yaml:2:", "phi.yaml:3:", "phi.yaml:7:", "phi.yaml:8:", "PHI_TRUST_AGAIN_AFTER:",
                "--log:",
            ])
        // Names of levels are checked only if the levels themselves are valid.
        #expect(problems("trust_again_after: x\ngroups: {edge: {levels: {evcit: phi=3}}}").count == 2)
    }

    @Test func `in the environment or an option is reported with its name`() {
        #expect(
            problems(environment: ["PHI_HOLD": "{shar: 1}"]) == [
                #"PHI_HOLD: unknown key "shar": did you mean "share"?"#
            ])
        #expect(
            problems(environment: ["PHI_STATE": "[a"]) == [
                "PHI_STATE: invalid YAML: did not find expected ',' or ']' (while parsing a flow sequence)"
            ])
        #expect(
            problems(options: [.init("--max-nodes", "limits", "nodes", text: "0")]) == [
                #"--max-nodes: limits.nodes must be a whole number from 1 to 2147483647, or auto, found "0""#
            ])
        #expect(
            problems(options: ["x", "y", "x"].map { .init("--expect", "groups", "edge", "expect", list: [$0]) }) == [
                #"--expect: node "edge/x" is listed twice in expect, first at --expect"#
            ])
        let level = ["suspect=phi=3", "suspect=phi=4"]
        #expect(
            problems(options: level.map { .init("--group-level", "groups", "edge", "levels", list: [$0]) }) == [
                #"--group-level: level "suspect" has two policies for the same nodes, the first at --group-level"#
            ])
    }

    @Test func `is reported for hostile text too`() {
        let million = 1_000_000
        #expect(
            problems(String(repeating: "#", count: (1 << 20) + 1)) == [
                "phi.yaml:1: the file is larger than the maximum of 1048576 bytes"
            ])
        for nest in ["[", "{a: ", "- ", "? "] {
            let text = String(repeating: nest, count: million / nest.count)
            #expect(problems(text) == ["phi.yaml:1: the YAML has too many levels of nesting"], "\(nest)")
        }
        let bomb = "a: &a [x, x]\n" + (1...40).map { "b\($0): &b\($0) [*a, *a]\n" }.joined()
        #expect(
            problems(bomb) == [
                "phi.yaml:1: anchors (&) and aliases (*) are not supported: repeat the value instead"
            ])
        let long = String(repeating: "x", count: million)
        let said = problems("hold: \(long)")
        #expect(said.count == 1 && said[0].count < 1100)
        #expect(problems("\(long): 1").count == 1)
        let keys = (1...5_000).map { "k\($0): 1\n" }.joined()
        #expect(problems(keys).count == 5_000)
        #expect(
            problems("state: \"\\u001b[31m\"\nlog: \"\\u001b\"") == [
                #"phi.yaml:2: log must be logfmt or json, found "\u{1b}""#
            ])
    }

    @Test(.slow) func `is reported if too many groups and nodes have their own policies`() {
        func nodes(_ range: ClosedRange<Int>) -> String {
            "{\(range.map { "a/\($0): {levels: suspect=phi=8}" }.joined(separator: ", "))}"
        }
        let most = PolicyTable.maxScopes
        #expect(
            problems("nodes: \(nodes(1...20_000))", environment: ["PHI_NODES": nodes(20_001...(most + 1))]) == [
                "PHI_NODES: too many groups and nodes have their own policies: the maximum is 60000"
            ])
    }

    @Test func `is not reported for values at the bounds of a rule`() throws {
        for least in [2, 64] {
            #expect(try read("hold: {min_excess: \(least)}").configuration.suspicion.hold == HoldRule(minExcess: least))
        }
        for flaps in [1, 64] {
            let recovery = try read("damping: {flaps: \(flaps)}\ntrust_again_after: 1000").configuration.suspicion
                .recovery
            #expect(recovery == RecoveryRule(minConsecutive: 1000, flaps: flaps))
        }
    }

    @Test(arguments: 0..<300 as Range<UInt64>) func `never traps the parser`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let pieces = [
            "levels", ": ", "\n", "  ", "- ", "[", "]", "{", "}", ",", "&a", "*a", "?", "\"", "'", "|", ">", "#", "%",
            "!",
            "groups", "edge", "expect", "phi=8", "hold", "\t", "---", "\r\n", "é", "\u{0}", "retention", "1h", "<<",
            "~",
        ]
        let text = (0..<40).map { _ in pieces[Int(random.next() % UInt64(pieces.count))] }.joined()
        _ = problems(text)
        _ = problems(environment: ["PHI_LEVELS": text, "PHI_GROUPS": text, "PHI_HOLD": text])
    }
}
