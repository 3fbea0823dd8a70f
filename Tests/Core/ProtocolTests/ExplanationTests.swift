import PhiTestSupport
import Testing

@testable import PhiAccrual
@testable import PhiEvents

@Suite struct `An explanation` {
    private func explanation(
        _ from: Verdict, _ to: Verdict, silence: Int64 = .seconds(12), expected: Int64? = .seconds(1),
        timeout: Int64? = .seconds(2),
        missing: Int64 = 0, samples: Int = 50, policy: Policy = .phi(8)
    ) throws -> String {
        let transition = Transition(
            node: try NodeIdentity(group: "lab", name: "a"), incarnation: 1, life: 2, level: 0,
            effectivePolicy: .init(policy: policy),
            from: from, to: to,
            at: Instant(nanoseconds: 0),
            evidence: Evidence(
                phi: 9, silence: silence, expected: expected, timeout: timeout, missing: missing, senderLate: nil,
                ownLate: 0,
                samples: samples))
        return Explanation.of(transition)
    }

    static let transitions: [(Verdict, Verdict, String)] = [
        (.new, .learning, "First heartbeat received."),
        (.new, .trusted, "Heartbeats arrive in order."),
        (
            .new, .suspected,
            "No heartbeat for 12 s; it usually sends one every second. Its timeout is 2 s."
        ),
        (.new, .left, "The node said goodbye."),
        (.learning, .trusted, "Heartbeats arrive in order."),
        (
            .learning, .suspected,
            "No heartbeat for 12 s; it usually sends one every second. Its timeout is 2 s."
        ),
        (
            .trusted, .suspected,
            "No heartbeat for 12 s; it usually sends one every second. Its timeout is 2 s."
        ),
        (.suspected, .learning, "Heartbeat received after 12 s of silence; too few heartbeats so far for a verdict."),
        (.suspected, .trusted, "Heartbeat received after 12 s of silence."),
        (.learning, .left, "The node said goodbye."),
        (.trusted, .left, "The node said goodbye."),
        (.suspected, .left, "The node said goodbye."),
        (.left, .learning, "The node sends heartbeats again after its goodbye."),
        (.left, .trusted, "The node sends heartbeats again after its goodbye."),
        (.learning, .forgotten, "Node removed. No heartbeat arrived in the last 12 s."),
        (.trusted, .forgotten, "Node removed. No heartbeat arrived in the last 12 s."),
        (.suspected, .forgotten, "Node removed. No heartbeat arrived in the last 12 s."),
        (.left, .forgotten, "Node removed. No heartbeat arrived in the last 12 s."),
    ]
    @Test(arguments: transitions) func `gives the reason`(from: Verdict, to: Verdict, sentence: String) throws {
        #expect(try explanation(from, to) == sentence)
    }
    @Test func `reports missing heartbeats`() throws {
        #expect(
            try explanation(.trusted, .suspected, missing: 1, samples: 1)
                == "No heartbeat for 12 s; it usually sends one every second. Its timeout is 2 s. Lost since the node started: 1 heartbeat."
        )
        #expect(
            try explanation(.learning, .suspected, missing: 2, samples: 0)
                == "No heartbeat for 12 s; it usually sends one every second. Its timeout is 2 s. Lost since the node started: 2 heartbeats."
        )
        #expect(
            try explanation(.suspected, .trusted, missing: 250)
                == "Heartbeat received after 12 s of silence. Lost since the node started: 250 heartbeats.")
    }
    @Test(arguments: [(999, "second"), (1004, "second"), (497, "500 ms"), (1250, "1.25 s"), (15_020, "15 s")])
    func `names the interval as people do`(milliseconds: Int64, text: String) throws {
        let sentence = try explanation(.trusted, .suspected, expected: milliseconds * 1_000_000, timeout: .seconds(12))
        #expect(sentence == "No heartbeat for 12 s; it usually sends one every \(text).")
    }
    @Test func `omits unknown values`() throws {
        #expect(
            try explanation(.learning, .suspected, expected: nil, timeout: nil)
                == "No heartbeat for 12 s. That is as long as Phi waits for a node whose timeout it has not learned yet."
        )
    }
    @Test func `of a suspicion after a closed connection names the closing, and not the timeout`() throws {
        var transition = Transition(
            node: try NodeIdentity(group: "lab", name: "a"), incarnation: 1, life: 2, level: 0,
            effectivePolicy: .init(policy: .phi(8)), from: .trusted, to: .suspected, at: Instant(nanoseconds: 0),
            evidence: Evidence(
                phi: 1, silence: .milliseconds(2700), expected: .seconds(1), timeout: .seconds(9), missing: 0,
                senderLate: nil, ownLate: 0, samples: 50, disconnected: .seconds(2), cause: .connectionClosed))
        let sentence = "The node's connection closed without a goodbye, and no heartbeat arrived within 2 s."
        #expect(Explanation.of(transition) == sentence)
        transition.evidence.missing = 2
        #expect(Explanation.of(transition) == "\(sentence) Lost since the node started: 2 heartbeats.")
        transition.evidence.cause = .timeout
        #expect(Explanation.of(transition).hasSuffix("The node's connection closed 2 s earlier."))
    }
    @Test func `of a budget gives its timeout`() throws {
        #expect(
            try explanation(.trusted, .suspected, policy: .mistakes(MistakeBudget(.every(86_400e9))))
                == "No heartbeat for 12 s; it usually sends one every second. Its timeout is 2 s."
        )
    }
    @Test func `of a notice states the fact and the consequence`() throws {
        let node = try NodeIdentity(group: "lab", name: "a")
        func sentence(_ code: Notice.Code, shortfall: BudgetShortfall? = nil) -> String {
            let budget = Policy.mistakes(MistakeBudget(.perHeartbeat(1e-4)), within: .time(.seconds(3)))
            return Explanation.of(
                Notice(
                    code: code, key: NodeKey(rawValue: 0xff), node: code == .unnamed ? nil : node, incarnation: 1,
                    at: Instant(nanoseconds: 0), effectivePolicy: .init(policy: budget), shortfall: shortfall,
                    restart: .init(oldIncarnation: 1, silence: .seconds(3), life: 2, count: 1),
                    sharedName: SharedName(senders: 3, discardedShare: 0.667)
                ),
                level: "suspect")
        }
        #expect(
            sentence(
                .budgetInfeasible,
                shortfall: BudgetShortfall(mistakesPerHeartbeat: 0.004, possibleWithin: .milliseconds(7400))
            )
                == "The budget mistakes=1/10000hb,within=3s of level suspect cannot be met for group lab. One false suspicion in 250 heartbeats is likely. The budget can be met with within=7400ms."
        )
        #expect(
            sentence(.budgetInfeasible, shortfall: BudgetShortfall(mistakesPerHeartbeat: 0.004, possibleWithin: nil))
                == "The budget mistakes=1/10000hb,within=3s of level suspect cannot be met for group lab. One false suspicion in 250 heartbeats is likely. Silences of more than 129 intervals are too frequent: allow more false suspicions."
        )
        #expect(
            sentence(.budgetFeasible)
                == "The budget mistakes=1/10000hb,within=3s of level suspect can be met again for group lab.")
        #expect(
            sentence(.unnamed)
                == "Heartbeats with key 00000000000000ff arrive, but the node has not announced its name yet. The node is watched; its events are published once its name is known."
        )
        #expect(
            sentence(.restarted)
                == "lab/a was started again after 3 s of silence.")
        #expect(
            sentence(.duplicateNode)
                == "About 3 senders send heartbeats as lab/a, and 67 % of the heartbeats are discarded. Give each sender its own name."
        )
        #expect(
            sentence(.nameCollision)
                == "Another node's name has the same key as lab/a. Its heartbeats count as those of lab/a: rename the other node."
        )
    }
    @Test(
        arguments: [
            (0, "0 µs"), (.milliseconds(250), "250 ms"), (1_560_000, "1.56 ms"), (123_456, "123 µs"),
            (.seconds(1), "1 s"),
            (1_561_000_000, "1.56 s"), (.seconds(12) + .milliseconds(340), "12.3 s"), (.seconds(599), "599 s"),
            (.seconds(600), "10 min"), (.seconds(5400), "90 min"), (.hours(10), "10 h"), (.hours(36), "36 h"),
            (.days(10), "10 days"), (.days(400), "400 days"), (9_996_000_000, "10 s"), (.max, "106752 days"),
            (.min, "-106752 days"),
        ] as [(Int64, String)])
    func `formats durations with about three digits`(nanoseconds: Int64, text: String) {
        #expect(Explanation.formatted(nanoseconds) == text)
    }
}
