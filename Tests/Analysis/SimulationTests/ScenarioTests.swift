import PhiSimulation
import Testing

@Suite struct `A scenario file` {
    private func reason(_ text: String) -> String? {
        do {
            _ = try Scenario(parsing: text, file: "test.txt")
            return nil
        } catch { return "\(error)" }
    }

    @Test func `describes nodes, their network, and faults`() throws {
        let scenario = try Scenario(
            parsing: """
                # A comment.
                nodes 20 group=web every=100ms
                network delay=20ms jitter=5ms loss=1%  # and another one

                learn 30s
                run 60s
                at 10s crash 3 group=web apart=1s
                at 20s pause-detector for=2s
                at 30s nodes 5 group=late every=1s apart=10ms
                """, file: "test.txt")
        #expect(scenario.fleets.map(\.count) == [20, 5] && scenario.fleets.map(\.start) == [nil, 30_000_000_000])
        #expect(scenario.network.delay == 20_000_000 && scenario.network.loss == 0.01)
        #expect(scenario.learning == 30_000_000_000 && scenario.time == 60_000_000_000)
        #expect(scenario.faults.map(\.kind) == [.crash(replay: nil)] && scenario.faults.map(\.share) == [.count(3)])
        #expect(scenario.detectorFaults.map(\.kind) == [.pause])
    }

    @Test(arguments: [
        ("", "test.txt: the scenario has no nodes: add, for example, 'nodes 200 every=1s'"),
        (
            "node 3",
            "test.txt, line 1: unknown statement \"node\": expected 'nodes', 'network', 'learn', 'run', or 'at'"
        ),
        ("nodes 3\n\nnodes x", "test.txt, line 3: the number of nodes must be from 1 to 100000, found \"x\""),
        ("nodes", "test.txt, line 1: the number of nodes is missing"),
        (
            "nodes 3 evry=1s",
            "test.txt, line 1: unknown key \"evry\": expected group, every, announced, probed, relay, expect"
        ),
        (
            "nodes 3 every=1",
            "test.txt, line 1: every: \"1\" is not a duration: write a number with its unit, such as 250ms, 1s, 2m, 24h, or 7d"
        ),
        ("nodes 3 every=1s every=2s", "test.txt, line 1: \"every\" is stated twice"),
        ("nodes 3 every=1s web", "test.txt, line 1: \"web\" must stand before the options, or have the form KEY=VALUE"),
        (
            "nodes 3 four",
            "test.txt, line 1: unexpected \"four\": expected only KEY=VALUE here, with group, every, announced, probed, relay, expect"
        ),
        ("nodes 3 group=a/b", "test.txt, line 1: group \"a/b\": '/' separates group and node"),
        ("network loss=100%", "test.txt, line 1: loss must be a percentage from 0% to 95%, found \"100%\""),
        ("network burst=1s", "test.txt, line 1: 'burst' needs 'loss': add, for example, loss=1%"),
        ("nodes 3\nat 5s cut all for=0s", "test.txt, line 2: for must be above 0, found 0s"),
        ("nodes 3\nat 5s cut all", "test.txt, line 2: 'for' is missing: write, for example, for=10s"),
        (
            "nodes 3\nat 5s crash some",
            "test.txt, line 2: \"some\" must be a number of nodes, a percentage, all, or a name such as web/web-3"
        ),
        (
            "at 5s crash a/a-1\nat 6s crash a/a-1",
            "test.txt, line 2: a/a-1 dies or leaves more than once: a node can do so only once"
        ),
        (
            "at 5s restart 1 clock=slow",
            "test.txt, line 1: clock must be one of newer, equal, older, 1970, 2098, found \"slow\""
        ),
        (
            "nodes 60000\nnodes 60000",
            "test.txt, line 2: the scenario has 120000 nodes, more than the maximum of 100000"
        ),
        (
            "nodes 100000 every=100ms",
            "test.txt: the scenario has about 360000000 heartbeats, more than the maximum of 100000000: use fewer "
                + "nodes, longer intervals, or less time"
        ),
    ]) func `with a mistake is refused with its line and the valid form`(text: String, expected: String) {
        #expect(reason(text) == expected)
    }
}
