import PhiAccrual
import PhiProbes
import Testing

/// Each row says what a target answers, one letter a probe, and what the rule tells a detector: `♥` a heartbeat, `♡` a provisional
/// one, `✝` a failure, `†` one for a detector that has not heard the target.
struct `The rule of probes` {
    private func target(failures: Int = 3, successes: Int = 1, isReadiness: Bool = false, startup: Int? = nil) throws
        -> ProbeTarget
    {
        var probe = Probe(.exec(["true"]))
        (probe.failureThreshold, probe.successThreshold) = (failures, successes)
        var target = ProbeTarget(identity: try NodeIdentity(group: "g", name: "n"), host: "h", probe: probe)
        target.isReadiness = isReadiness
        if let startup {
            var probe = Probe(.exec(["start"]))
            probe.failureThreshold = startup
            target.startup = probe
        }
        return target
    }

    private static let signs: [(report: ProbeRule.Report, sign: String)] = [
        (.heartbeat, "♥"), (.provisionalHeartbeat, "♡"), (.failure, "✝"), (.failureIfUnheard, "†"),
    ]

    /// - Parameter results: One a second: `s` a success, `f` no answer, `e` an error, `?` the prober could not ask.
    private func reports(_ target: ProbeTarget, _ mode: ProbeRule.Mode, _ results: String) -> String {
        var rule = ProbeRule(target, mode: mode)
        let outcomes: [Character: ProbeOutcome] = ["s": .success(), "f": .unanswered("no"), "e": .failure("no")]
        return results.enumerated().map { second, result in
            let outcome = outcomes[result] ?? .unknown("")
            let atSlot = rule.reachedSlot(age: .seconds(second))
            rule.began()
            rule.count(outcome, age: .seconds(second))
            let reports = [atSlot, rule.report(outcome)]
            let signs = Self.signs.filter { reports.contains($0.report) }.map(\.sign)
            return signs.isEmpty ? "·" : signs.joined()
        }.joined()
    }

    @Test(arguments: [
        ("sssfsffssfffffsfs", "♥♥♥·♥··♥♥··†††♥·♥"),
        ("seeseeeesfefs", "♥♥♥♥♥♥✝✝♥·♥†♥"),
        // Only the detector knows whether it suspected the target before the prober started.
        ("eees", "♡♡✝♥"),
        // A target that never answered is reported, since a detector knows nothing of it.
        ("fffffs", "··✝✝✝♥"),
    ])
    func `judges errors itself, and leaves silence to the detector`(results: String, expected: String) throws {
        #expect(reports(try target(), .adaptive, results) == expected)
    }

    @Test(arguments: [
        ("ssffsfffffss", "♥♥♥♥♥♥♥♥✝✝✝♥♥"),
        // It does not vouch for a target that never answered, nor for long for one that it cannot ask.
        ("fffs", "··✝♥"), ("???s", "··✝♥"), ("s????fs", "♥♥♥♥♥·♥"),
    ])
    func `follows kubelet if it is fixed`(results: String, expected: String) throws {
        #expect(reports(try target(), .fixed, results) == expected)
    }

    @Test func `lets one timeout change nothing, and no error end a longer silence`() throws {
        let target = try target(failures: 10)
        #expect(reports(target, .adaptive, "sefeefees") == "♥♥·♥♥·♥♥♥")
        #expect(reports(target, .adaptive, "sfffees") == "♥···♡♡♥")
    }

    @Test func `trusts a failed target only after successThreshold successes`() throws {
        let target = try target(failures: 2, successes: 3, isReadiness: true)
        #expect(reports(target, .adaptive, "ssssfsffssfsss") == "♡♡♥♥·♥·†··†··♥")
        #expect(reports(target, .fixed, "ssssfsffsss") == "♡♡♥♥♥♥♥♥✝··♥")
        #expect(reports(target, .adaptive, "sfsfsf") == "♡·♡✝·✝", "it is never ready")
    }

    @Test func `waits for the startup probe, whose success ends no suspicion`() throws {
        let target = try target(failures: 2, startup: 4)
        #expect(reports(target, .adaptive, "fffsff") == "···♡·✝")
        #expect(reports(target, .adaptive, "fffffss") == "···✝✝♡♥")
        #expect(reports(target, .fixed, "fffssffs") == "···♡♥♥♥✝♥")
        var rule = ProbeRule(target, mode: .adaptive)
        #expect(rule.present.check == .exec(["start"]))
        rule.count(.success(), age: .zero)
        #expect(rule.present.check == .exec(["true"]))
    }

    @Test func `counts only successes during the initial delay`() throws {
        var target = try target(failures: 2)
        target.probe.initialDelay = .seconds(5)
        #expect(reports(target, .adaptive, "fffffff") == "······✝")
        #expect(reports(target, .adaptive, "fsfffff") == "·♥♥♥♥·†")
        target.isReadiness = true
        #expect(reports(target, .fixed, "fsfff") == "·♥♥♥✝✝")
    }

    @Test func `does not count a failure between the slots`() throws {
        var rule = ProbeRule(try target(failures: 1), mode: .fixed)
        rule.count(.failure("no"), age: .zero, isExtra: true)
        #expect(rule.report(.failure("no")) != .failure)
        rule.count(.failure("no"), age: .zero)
        #expect(rule.report(.failure("no")) == .failure)
    }
}
