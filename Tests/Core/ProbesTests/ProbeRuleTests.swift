import PhiAccrual
import Probes
import Testing

/// Each row says what a target answers, one letter a probe, and what the rule tells a detector: `♥` a heartbeat, `✝` a failure.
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

    private func reports(_ target: ProbeTarget, _ mode: ProbeRule.Mode, _ results: String) -> String {
        var rule = ProbeRule(target, mode: mode)
        func sign(_ report: ProbeRule.Report?) -> String {
            switch report {
            case .heartbeat: "♥"
            case .failure: "✝"
            case nil: ""
            }
        }
        return results.map { result in
            let signs = sign(rule.reachedSlot()) + sign(rule.ended(result == "s"))
            return signs.isEmpty ? "·" : signs
        }.joined()
    }

    @Test(arguments: [
        ("sssfsffssfffffsfs", "♥♥♥·♥··♥♥·····♥·♥"),
        // A target that never answered is reported, since a detector knows nothing of it.
        ("fffffs", "··✝✝✝♥"),
    ])
    func `makes each success a heartbeat`(results: String, expected: String) throws {
        #expect(reports(try target(), .adaptive, results) == expected)
    }

    @Test(arguments: [
        ("ssffsfffffss", "♥♥♥♥♥♥♥♥✝✝✝♥♥"),
        ("fffs", "♥♥♥✝♥"),
    ])
    func `follows kubelet exactly if it is fixed`(results: String, expected: String) throws {
        #expect(reports(try target(), .fixed, results) == expected)
    }

    @Test func `trusts a failed target only after successThreshold successes`() throws {
        let target = try target(failures: 2, successes: 3, isReadiness: true)
        // It begins as failed. One failure alone changes nothing.
        #expect(reports(target, .adaptive, "ssssfsffssfsss") == "··♥♥·♥·······♥")
        #expect(reports(target, .fixed, "ssssfsffsss") == "··♥♥♥♥♥♥✝··♥")
    }

    @Test func `waits for the startup probe, and reports one that never succeeds`() throws {
        let target = try target(failures: 2, startup: 4)
        #expect(reports(target, .adaptive, "fffsff") == "···♥··")
        #expect(reports(target, .adaptive, "fffffs") == "···✝✝♥")
        #expect(reports(target, .fixed, "fffsffs") == "···♥♥♥✝♥")
        let readiness = try self.target(isReadiness: true, startup: 4)
        #expect(reports(readiness, .adaptive, "sfffs") == "···✝♥")
        var rule = ProbeRule(target, mode: .adaptive)
        #expect(rule.present.check == .exec(["start"]))
        _ = rule.ended(true)
        #expect(rule.present.check == .exec(["true"]))
    }
}
