import PhiAccrual
import Testing

/// What a bound on a timeout may be.
private let bound =
    "must be a duration above 0, such as 3s, or a multiple of the interval up to 1000000x, such as 5x"

@Suite struct `A policy` {
    @Test(
        arguments: [
            ("phi=8", .phi(8)), ("phi=0.5", .phi(0.5)), ("phi=1e-6", .phi(1e-6)), ("phi=1000000", .phi(1e6)),
            ("price=1000", .price(1000)), ("price=0.25", .price(0.25)),
            ("mistakes=1/10000hb", .mistakes(MistakeBudget(.perHeartbeat(1e-4)))),
            ("mistakes=2/100hb", .mistakes(MistakeBudget(.perHeartbeat(0.02)))),
            ("mistakes=1/30d", .mistakes(MistakeBudget(.every(2_592_000e9)))),
            ("mistakes=4/1h,within=3s", .mistakes(MistakeBudget(.every(900e9)), within: .time(3_000_000_000))),
            ("within=250ms,mistakes=1/1d", nil),
        ] as [(String, Policy?)])
    func `is parsed, and its description parses back to it`(text: String, policy: Policy?) throws {
        #expect((try? Policy(parsing: text)) == policy)
        guard let policy else { return }
        #expect(try Policy(parsing: policy.description) == policy)
    }
    @Test func `is formatted as you would write it`() throws {
        for text in [
            "phi=8", "phi=0.5", "price=1000", "mistakes=1/30d,within=3s", "mistakes=1/10000hb", "mistakes=1/90m",
            "phi=8,within=30x", "price=1000,after=2s,within=never", "mistakes=1/1d,initially=1/1000hb,after=3.2x",
            "mistakes=1/1d,initially=stated", "mistakes=1/1d,initially=1/1h,within=5x",
        ] {
            #expect(try Policy(parsing: text).description == text)
        }
    }
    @Test(arguments: ["mistakes=1/1d, within=90s", " mistakes = 1 / day , within = 1m 30s "])
    func `may have spaces`(text: String) throws {
        #expect(try Policy(parsing: text) == Policy(parsing: "mistakes=1/1d,within=90s"))
    }
    @Test(arguments: ["phi=0", "phi=-1", "phi=nan", "phi=inf", "phi=1000001", "phi=", "phi=8 8", "phi=8x", "phi=8=8"])
    func `with an invalid number is refused`(text: String) {
        let error = #expect(throws: InvalidPolicy.self) { try Policy(parsing: text) }
        #expect(
            error?.description
                == "invalid policy \"\(text)\": phi must be a number from 0.000001 to 1000000; write, for example, 'timeout=5s', 'mistakes=1/30d,within=3s', 'price=1000', or 'threshold=4'"
        )
    }
    @Test(arguments: [
        ("", "'' has no '='"), ("8", "'8' has no '='"), ("φ=8", "unknown policy 'φ'"),
        ("=8", "unknown policy ''"),
        ("price=0", "price must be a number from 0.000001 to 1000000000000"),
        ("phi=1e-320", "phi must be a number from 0.000001 to 1000000"),
        ("phi=8,within=1ns", "within must be at least 1ms, found 1ns"),
        (
            "mistakes=1/1ns",
            "mistakes allows more than one false suspicion per millisecond; a valid rate is for example 1/30d"
        ),
        ("phi=8,phi=9", "'phi' is given twice"),
        ("phi=8,initially=1/10hb", "'initially' cannot be combined with 'phi'"),
        ("timeout=5s,after=2s", "'after' cannot be combined with 'timeout'"),
        (
            "timeout=never",
            "timeout must be a duration above 0, such as 3s, or a multiple of the interval up to 1000000x, such as 5x"
        ),
        ("within=5s", "'within' must follow a price, a budget, or a threshold of phi; a plain timeout is 'timeout='"),
        (
            "mistakes=1",
            "mistakes must be a number of false suspicions per time or per heartbeats, such as 1/30d or 1/10000hb"
        ),
        (
            "mistakes=0/1d",
            "mistakes must be a number of false suspicions per time or per heartbeats, such as 1/30d or 1/10000hb"
        ),
        (
            "mistakes=1/0d",
            "'0d' is neither a duration above 0, such as 30d, nor a number of heartbeats, such as 10000hb"
        ),
        ("mistakes=1/x", "'x' is neither a duration above 0, such as 30d, nor a number of heartbeats, such as 10000hb"),
        (
            "mistakes=3/2hb",
            "mistakes cannot exceed one false suspicion per heartbeat; a valid rate is for example 1/10000hb"
        ),
        ("mistakes=1/1d,within=0s", "within \(bound), or 'never'"),
        ("mistakes=1/1d,within=0x", "within \(bound), or 'never'"),
        ("mistakes=1/1d,within=1e9x", "within \(bound), or 'never'"), ("phi=8,after=never", "after \(bound)"),
        ("mistakes=1/1d,after=5s,within=3s", "after=5s is longer than within=3s"),
        ("price=9,after=5.5x,within=5x", "after=5.5x is longer than within=5x"),
        (
            "mistakes=1/100hb,initially=1/1000hb",
            "initially=1/1000hb allows fewer false suspicions than mistakes=1/100hb"
        ),
        ("mistakes=1/1h,initially=1/1d", "initially=1/1d allows fewer false suspicions than mistakes=1/1h"),
        (
            "mistakes=1/1d,initially=0",
            "initially must be a number of false suspicions per time or per heartbeats, such as 1/30d or 1/10000hb, or 'stated'"
        ),
        ("mistakes=1/1d,phi=8", "'phi' cannot be combined with 'mistakes'"),
    ])
    func `that is invalid is refused with the reason`(text: String, reason: String) {
        let error = #expect(throws: InvalidPolicy.self) { try Policy(parsing: text) }
        #expect(error?.reason == reason)
    }
}

@Suite struct `A policy table` {
    @Test func `has its entries in one order, whatever the order of insertion`() throws {
        let nodes = try [("a", "b"), ("a", "b-c"), ("a-", "a"), ("é", "x"), ("e\u{301}", "x")].map {
            PolicyScope.node(try NodeIdentity(group: $0.0, name: $0.1))
        }
        let groups = ["a", "a-", "b", "e\u{301}", "é"].map(PolicyScope.group)
        let scopes = [.everyone] + groups + nodes
        let places = scopes.flatMap { scope in
            [Origin.Source.file, .tune].flatMap { source in (0..<2).map { ($0, Origin(source, for: scope)) } }
        }
        let levels = [.suspect(), try Level(name: "evict", policy: .phi(9))]
        var random = SplitMix64(seed: 3)
        var orders: Set<[PolicyTable.Entry]> = []
        for _ in 0..<20 {
            var policies = PolicyTable(levels: levels)
            for (level, origin) in places.shuffled(using: &random) { policies.set(.phi(1), level: level, from: origin) }
            orders.insert(policies.entries)
            // Removing some entries leaves the others unchanged.
            let (kept, gone) = (places.filter { $0.0 == 0 }, places.filter { $0.0 == 1 })
            for (level, origin) in gone.shuffled(using: &random) { policies.set(nil, level: level, from: origin) }
            let left = policies.entries.filter { $0.level == 0 }
            #expect(policies.entries == left && left.count == kept.count)
        }
        let entries = try #require(orders.first)
        #expect(orders.count == 1 && entries.count == places.count)
        #expect(entries.prefix(4).map(\.level) == [0, 1, 0, 1])
        #expect(entries.prefix(4).map(\.origin.source) == [.file, .file, .tune, .tune])
        var seen: [PolicyScope] = []
        for entry in entries where !seen.contains(entry.origin.scope) { seen.append(entry.origin.scope) }
        let (composed, decomposed) = (nodes[3], nodes[4])
        #expect(seen == scopes.prefix(9) + [decomposed, composed])
    }
}
