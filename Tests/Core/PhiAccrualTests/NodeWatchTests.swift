import PhiAccrual
import Testing

@Suite struct `A node watch` {
    private static func at(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }

    /// A watch that heard two nodes once a second, up to 20 s.
    private func watch(levels: [Level] = [.suspect(.mistakes(MistakeBudget(.perHeartbeat(1e-4))))]) throws -> NodeWatch
    {
        var watch = try NodeWatch(levels: levels, interval: .seconds(1))
        for second in 0...20 {
            for node in ["a", "b"] { _ = try watch.heard(node, at: Self.at(Double(second))) }
        }
        return watch
    }

    @Test func `suspects a silent node at its deadline, and trusts it when it is heard`() throws {
        var watch = try watch()
        #expect(watch.verdict(on: "a") == .trusted && watch.verdict(on: "c") == nil)
        for second in 21...40 { _ = try watch.heard("b", at: Self.at(Double(second))) }
        // Deadlines take effect when the caller says that the time has come.
        #expect(watch.verdict(on: "a") == .trusted)
        let changes = try watch.advance(to: Self.at(40))
        #expect(changes.map(\.node) == ["a"] && changes.map(\.to) == [.suspected])
        let change = try #require(changes.first)
        #expect(change.at < Self.at(31) && change.silence > .seconds(1) && change.level == "suspect")
        let (phiA, phiB) = (watch.phi(of: "a", at: Self.at(40)), watch.phi(of: "b", at: Self.at(40)))
        #expect(try #require(phiA) > #require(phiB))
        #expect(try watch.heard("a", at: Self.at(41)).map(\.to) == [.trusted])
    }

    @Test func `gives nodes the time in which the program was stopped`() throws {
        var watch = try watch()
        watch.ignoreSilence(from: Self.at(20.5), to: Self.at(60))
        #expect(try watch.advance(to: Self.at(60)).isEmpty)
        let next = watch.nextDeadline
        #expect(try #require(next) > Self.at(60))
    }

    @Test func `forgets a node on request, and one that is silent for long`() throws {
        var watch = try watch()
        watch.forget("a")
        #expect(watch.verdict(on: "a") == nil)
        #expect(try watch.heard("a", at: Self.at(21)).map(\.to) == [.learning])
        let changes = try watch.advance(to: Self.at(3 * 86_400))
        #expect(Set(changes.filter { $0.to == .forgotten }.map(\.node)) == ["a", "b"] && watch.verdict(on: "a") == nil)
        #expect(try watch.heard("b", at: Self.at(3 * 86_400)).map(\.to) == [.learning])
    }

    @Test func `refuses what cannot be, and keeps its state`() throws {
        var watch = try watch()
        let error = #expect(throws: TimeWentBack.self) { try watch.heard("a", at: Self.at(15)) }
        #expect(error?.by == .seconds(5))
        #expect(throws: TimeWentBack.self) { try watch.advance(to: Self.at(15)) }
        #expect(throws: InvalidName.self) { try watch.heard("a/b", at: Self.at(21)) }
        #expect(throws: InvalidName.self) { try watch.heard("", at: Self.at(21)) }
        for policy in [Policy.phi(.nan), .phi(-3), .phi(0), .price(.infinity), .mistakes(MistakeBudget(.every(0)))] {
            #expect(throws: InvalidPolicy.self) { try NodeWatch(levels: [.suspect(policy)]) }
        }
        #expect(throws: InvalidWatch.self) { try NodeWatch(levels: []) }
        #expect(throws: InvalidWatch.self) { try NodeWatch(levels: [.suspect(), .suspect()]) }
        #expect(throws: InvalidWatch.self) { try NodeWatch(interval: .zero) }
    }

    @Test func `has a clock that does not go back`() {
        let first = Instant.now
        #expect(Instant.now >= first)
    }

    @Test func `refuses policies, holds, and retentions that cannot be`() throws {
        for phi in [Double.nan, -3, 0, .infinity] { #expect(throws: InvalidPolicy.self) { try Policy(phi: phi) } }
        #expect(throws: InvalidPolicy.self) { try Policy(price: 0) }
        #expect(throws: InvalidPolicy.self) { try Policy(oneMistakePer: .zero) }
        #expect(throws: InvalidPolicy.self) { try Policy(phi: 8, within: .seconds(-1)) }
        #expect(throws: InvalidWatch.self) { try HoldRule(share: .nan, upTo: .seconds(30)) }
        #expect(throws: InvalidWatch.self) { try HoldRule(minExcess: 1, upTo: .seconds(30)) }
        #expect(throws: InvalidWatch.self) { try HoldRule(upTo: .seconds(4000)) }
        #expect(throws: InvalidWatch.self) {
            try NodeWatch(retention: Duration(secondsComponent: 0, attosecondsComponent: 1))
        }
        let week = try Policy(oneMistakePer: .seconds(7 * 86_400), within: .seconds(5))
        #expect(try week == Policy(parsing: "mistakes=1/7d,within=5s"))
    }
}

@Suite struct `The timeout that a watch tells` {
    @Test func `is the silence after which it suspects the node`() throws {
        var watch = try NodeWatch(interval: .seconds(1))
        for name in ["b", "a"] { _ = try watch.heard(name, at: Instant(nanoseconds: 0)) }
        #expect(watch.nodeNames == ["a", "b"])
        #expect(watch.timeout(of: "c") == nil && watch.timeout(of: "a", level: "none") == nil)
        watch.forget("b")
        let timeouts = [watch.timeout(of: "a"), watch.timeout(of: "a", level: "evict")]
        #expect(try watch.advance(to: Instant(nanoseconds: 0) + .seconds(3600)).map(\.silence) == timeouts)
        #expect(watch.nodeNames == ["a"])
    }
}
