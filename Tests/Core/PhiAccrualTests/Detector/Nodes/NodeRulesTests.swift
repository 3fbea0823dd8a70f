import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `The rules of a group` {
    /// Two nodes that sent a hundred heartbeats, one of them in the group `own`.
    private func watch(_ change: (inout NodeRules) -> Void) -> Watch {
        var watch = Watch(retention: .hours(24))
        var own = watch.detector.configuration.rules.all
        change(&own)
        watch.detector.apply(
            RuleTable(watch.detector.configuration.rules.all, groups: ["own": own]), at: Instant(nanoseconds: 0))
        watch.trust("a", group: "own")
        watch.trust("b", group: "other")
        return watch
    }

    @Test func `say when its nodes are forgotten`() {
        var watch = watch { $0.retention = .hours(1) }
        watch.advance(to: .hours(2))
        #expect(watch.status("a", at: .hours(2)) == nil && watch.status("b", at: .hours(2)) != nil)
        // A shorter retention applies to silent nodes, too.
        watch.detector.apply(
            RuleTable(watch.detector.configuration.rules["own"]), at: Instant(nanoseconds: .hours(2)))
        watch.advance(to: .hours(2))
        #expect(watch.detector.nodeCount == 0)
        let times = watch.events.compactMap {
            if case .transition(let change) = $0 { change.at.nanoseconds } else { nil }
        }
        #expect(!times.isEmpty && times.allSatisfy { $0 == .hours(2) }, "no event lies in the past")
    }

    @Test func `say how many heartbeats its nodes need to be trusted again`() {
        var watch = watch { $0.recovery.minConsecutive = 3 }
        watch.advance(to: .seconds(60))
        func trusted(after count: UInt32) -> [String] {
            for name in ["a", "b"] {
                watch.receive(
                    name, 100 + count, announcing: .milliseconds(100),
                    at: .seconds(60) + Int64(count) * .milliseconds(100))
            }
            return ["a", "b"].filter { watch.status($0, at: .seconds(61))?.levels[0].verdict == .trusted }
        }
        #expect(trusted(after: 1) == ["b"] && trusted(after: 2) == ["b"] && trusted(after: 3) == ["a", "b"])
    }

    @Test func `say what a closed connection means`() throws {
        var watch = watch { $0.onClose = .intervals(2) }
        let now = Instant(nanoseconds: watch.lastArrival)
        for name in ["a", "b"] {
            watch.close(ClosedConnection(nodes: [.named(name)]), at: now)
        }
        #expect((0...1).count { watch.detector.clocks[$0].grace != nil } == 1)
    }

    @Test func `give the interval of nodes that announce none`() {
        var watch = watch { $0.interval = .seconds(10) }
        for (name, group) in [("c", "own"), ("d", "other")] {
            watch.announce(name, group: group, at: 0)
            watch.receive(name, 1, at: 0)
        }
        #expect(watch.status("c", at: 1)?.expected == .seconds(10) && watch.status("d", at: 1)?.expected == nil)
    }

    @Test func `say whether its suspicions are held`() {
        func held(_ hold: HoldRule?) -> Int {
            var watch = Watch(hold: HoldRule())
            var own = NodeRules()
            own.hold = hold
            watch.detector.apply(
                RuleTable(watch.detector.configuration.rules.all, groups: ["own": own]), at: Instant(nanoseconds: 0))
            let names = (0..<10).map { "n\($0)" }
            for name in names { watch.announce(name, group: "own", at: 0) }
            for sequence in 0..<30 as Range<UInt32> {
                for name in names {
                    watch.receive(name, sequence, announcing: .seconds(1), at: .seconds(Int64(sequence)))
                }
            }
            watch.advanceIdeally(before: .seconds(45))
            return names.count { watch.status($0, at: .seconds(45))?.levels[0].verdict == .trusted }
        }
        #expect(held(nil) == 0 && held(HoldRule()) == 10)
    }
}

extension Detector {
    mutating func apply(_ rules: RuleTable, at now: Instant) {
        var events: [Event] = []
        apply(.rules(rules, at: now), into: &events)
    }
}
