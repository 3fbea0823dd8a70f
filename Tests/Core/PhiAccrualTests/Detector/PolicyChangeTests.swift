import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `A policy change` {
    private func apply(
        _ watch: inout Watch, at now: Int64, _ change: (inout PolicyTable) throws -> Void
    ) rethrows -> [Emitted] {
        var (policies, events) = (watch.detector.policies, [Event]())
        try change(&policies)
        watch.detector.apply(policies, at: Instant(nanoseconds: now), into: &events)
        return events.emitted
    }

    @Test func `moves the deadline of a silent node at once`() throws {
        var watch = Watch.trusting("a", levels: [.suspect(.phi(3))])
        let (now, before) = (watch.lastArrival + .milliseconds(10), try #require(watch.deadline("a")))
        #expect(apply(&watch, at: now) { $0.set(.phi(9), level: 0, from: Origin(.tune)) }.isEmpty)
        let after = try #require(watch.deadline("a"))
        let fresh = Watch.trusting("a", levels: [.suspect(.phi(9))])
        #expect(after > before && after == fresh.deadline("a"))
        #expect(watch.advance(to: after - 1).isEmpty)
        #expect(watch.advance(to: after) == [.change("a", .trusted, .suspected, at: after)])
        // After the override is removed, the first policy applies.
        _ = apply(&watch, at: after) { $0.set(nil, level: 0, from: Origin(.tune)) }
        #expect(watch.detector.policies.effectivePolicy(nil, level: 0).policy == .phi(3))
    }
    @Test func `suspects a node at once if its silence is now too long, and ends no suspicion`() throws {
        var watch = Watch.trusting("a", levels: [.suspect(.phi(9))])
        let strict = Watch.trusting("a", levels: [.suspect(.phi(1))])
        let now = try #require(strict.deadline("a")) + .milliseconds(1)
        #expect(apply(&watch, at: now) { $0.set(.phi(1), level: 0, from: Origin(.tune)) }.isEmpty)
        #expect(watch.advance(to: now) == [.change("a", .trusted, .suspected, at: now)])
        #expect(apply(&watch, at: now + 1) { $0.set(.phi(9), level: 0, from: Origin(.tune)) }.isEmpty)
        #expect(watch.advance(to: .hours(1)).isEmpty && watch.verdict("a") == .suspected)
    }
    @Test func `that is gradual reaches some nodes with each step, and gives the same deadlines`() throws {
        var watch = Watch(levels: [.suspect(.phi(3))])
        let names = (0..<200).map { "node-\($0)" }
        for sequence in 0..<4 as Range<UInt32> {
            for name in names { watch.receive(name, sequence, announcing: .seconds(1), at: .seconds(Int64(sequence))) }
        }
        let now = Instant(nanoseconds: .seconds(3))
        func tune(_ watch: inout Watch, _ phi: Double, isGradual: Bool) {
            var (policies, events) = (watch.detector.policies, [Event]())
            policies.set(.phi(phi), level: 0, from: Origin(.tune))
            watch.detector.apply(policies, isGradual: isGradual, at: now, into: &events)
        }
        var whole = watch
        tune(&whole, 9, isGradual: false)
        func changed() -> [Bool] { names.map { watch.deadline($0) == whole.deadline($0) } }
        tune(&watch, 9, isGradual: true)
        #expect(changed() == names.indices.map { $0 < 64 } && watch.detector.isChangingPolicies)
        // The others keep their deadlines until then.
        let before = try #require(watch.deadline("node-199"))
        watch.advance(to: now.nanoseconds)
        #expect(changed() == names.indices.map { $0 < 128 } && watch.deadline("node-199") == before)
        // Another change goes on from there, so that the last nodes have their turn however often policies change.
        tune(&whole, 7, isGradual: false)
        tune(&watch, 7, isGradual: true)
        #expect(changed() == names.indices.map { (128..<192).contains($0) })
        for _ in 0..<3 {
            #expect(watch.detector.isChangingPolicies)
            watch.advance(to: now.nanoseconds)
        }
        #expect(changed().allSatisfy(\.self) && !watch.detector.isChangingPolicies)
    }
    @Test func `reaches the nodes before its beginning although new ones appear meanwhile`() {
        var progress = PolicyChangeProgress()
        progress.begin(slots: 100)
        while progress.isUnfinished { _ = progress.advance(slots: 100) }
        progress.begin(slots: 500)
        var (slots, reached) = (500, Set<Int>())
        while progress.isUnfinished {
            reached.formUnion(progress.advance(slots: slots))
            slots = min(560, slots + 20)
        }
        #expect(reached.isSuperset(of: 0..<500))
    }
    @Test func `does not keep the policies of before`() {
        var watch = Watch.trusting("a")
        for number in 1...100 {
            _ = apply(&watch, at: 0) { $0.set(.phi(Double(number)), level: 0, from: Origin(.tune)) }
        }
        #expect(watch.detector.nodes.settings.plans.effectivePolicies.count <= 2)
    }
    @Test func `for a group or a node affects no other node`() throws {
        var watch = Watch(levels: [.suspect(.phi(3))])
        watch.trust("a", group: "left")
        watch.trust("b", group: "left")
        watch.trust("c", group: "right")
        let usual = watch.deadline("c")
        _ = try apply(&watch, at: watch.lastArrival) {
            $0.set(.phi(6), level: 0, from: Origin(.file, for: .group("left")))
            $0.set(.phi(9), level: 0, from: Origin(.tune, for: .node(try NodeIdentity(group: "left", name: "b"))))
        }
        let (a, b) = (try #require(watch.deadline("a")), try #require(watch.deadline("b")))
        #expect(watch.deadline("c") == usual && a > (usual ?? 0) && b > a)
        watch.advance(to: .hours(1))
        let origins = watch.events.map {
            if case .transition(let change) = $0 { "\(change.effectivePolicy.origin)" } else { "" }
        }
        #expect(origins == ["default", "file, group left", "tune, node left/b"])
        // A node that joins later has the policy of its group.
        watch.trust("d", from: .hours(2), group: "left")
        #expect(
            watch.status("d", at: .hours(2))?.levels[0].timeout == a - watch.lastArrival
                + (watch.lastArrival - .milliseconds(9900)))
    }
    @Test func `keeps the extension for the detector's pause`() throws {
        var watch = Watch.trusting("a", levels: [.suspect(.phi(3))])
        let (start, end) = (watch.lastArrival + .milliseconds(1), watch.lastArrival + .seconds(30))
        watch.detector.ignoreSilence(from: Instant(nanoseconds: start), to: Instant(nanoseconds: end))
        _ = apply(&watch, at: end) { $0.set(.phi(9), level: 0, from: Origin(.tune)) }
        let fresh = try #require(Watch.trusting("a", levels: [.suspect(.phi(9))]).deadline("a"))
        #expect(watch.deadline("a") == fresh + end - start)
    }
    @Test func `of a budget starts from what was learned`() throws {
        func detector(_ policy: Policy) throws -> Detector {
            var (detector, events) = (
                Detector(.init(levels: [.suspect(policy)], model: .adaptive())), [Event]()
            )
            detector.announce(
                try NodeIdentity(group: "g", name: "a"), key: .named("a"), at: Instant(nanoseconds: 0), into: &events)
            for number in 0..<1000 as Range<Int64> {
                let jitter = number % 7 * .milliseconds(3)
                let heartbeat = Heartbeat(key: .named("a"), sequence: UInt32(number), announcedInterval: .seconds(1))
                detector.receive(heartbeat, at: Instant(nanoseconds: .seconds(number) + jitter), into: &events)
            }
            return detector
        }
        func budget(_ share: Double) -> Policy { .mistakes(MistakeBudget(.perHeartbeat(share))) }
        var tuned = try detector(budget(1e-2))
        let before = try #require(tuned.deadline(of: .named("a")))
        var (policies, events) = (tuned.policies, [Event]())
        policies.set(budget(1e-6), level: 0, from: Origin(.tune))
        tuned.apply(policies, at: Instant(nanoseconds: .seconds(999) + .milliseconds(100)), into: &events)
        let after = try #require(tuned.deadline(of: .named("a")))
        let fresh = try #require(detector(budget(1e-6)).deadline(of: .named("a")))
        #expect(after - before > .milliseconds(100))
        // Both choose from the same timeout candidates, one at its first price and one at a price steered for a while.
        let ratio = Double((after - fresh).nanoseconds) / Double((fresh - before).nanoseconds)
        #expect(abs(ratio) < 0.3, "\(ratio)")
    }
}
