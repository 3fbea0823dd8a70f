import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiAccrual

/// JSON keys are an interface: changing them changes behaviour.
@Suite struct `An answer` {
    @Test func `says the budget of a new node in words`() {
        let budget = ProvisionalBudget(mistakesPerHeartbeat: 0.001, heartbeats: 1480)
        #expect(
            Policy.price(15000).schedule(of: budget)
                == "For now, Phi accepts one false suspicion in 1000 heartbeats; price=15000 takes over after about 1500 heartbeats."
        )
    }

    private func expect<Answer: Codable & Equatable>(_ answer: Answer, is text: String) throws {
        #expect(String(decoding: try WireJSON.encode(answer), as: UTF8.self) == text)
        #expect(try WireJSON.decode(Answer.self, from: text.utf8) == answer)
    }

    @Test func `to explain has this JSON`() throws {
        let json = #"""
            {"at":"2026-01-02T03:04:05.000000006Z","by":null,"code":"restarted","epoch":7,"explanation":"Why.","group":"lab",\#
            "key":null,"kind":"notice","labels":{},"limit":null,"node":"a","numbers":{},"prev":0,"scope":null,"sequence":18}
            """#
        let answer = ExplainAnswer(
            node: node(), levels: [LevelPolicyStatus(name: "suspect", policy: "phi=8", origin: "default")],
            verdicts: [try WireJSON.decode(EventMessage.self, from: json.utf8)], disconnectedSeconds: 2,
            pause: .init(secondsLeft: 60, reason: "kernel"), heldSeconds: 3)
        try expect(
            answer,
            is: #"""
                {"disconnected_seconds":2,"held_seconds":3,"levels":[{"name":"suspect","origin":"default","policy":"phi=8"}],\#
                "node":{"discarded":3,"expected_seconds":1,"group":"lab","incarnation":5,"key":"000000000000000a",\#
                "labels":{},"late":false,"levels":{},"life":1,"lost":1,"missing":2,"node":"a","phi":0.25,"restarts":0,"samples":4,\#
                "sequence":7,"silence_seconds":1.5,"state":"trusted"},\#
                "pause":{"reason":"kernel","seconds_left":60},"verdicts":[\#(json)]}
                """#)
    }
    @Test func `to tune without a level has this JSON`() throws {
        let allowed = TimeoutRange(nodes: 3, minSeconds: 1, medianSeconds: 2, maxSeconds: 4)
        try expect(
            PoliciesAnswer(
                levels: [LevelPolicyStatus(name: "suspect", policy: "phi=8", origin: "option", allows: allowed)],
                overrides: [
                    .init(level: "suspect", policy: .phi(10), origin: Origin(.tune, for: .group("lab"))),
                    .init(level: "suspect", policy: .phi(12), origin: Origin(.file, for: .node(lab))),
                    .init(level: "suspect", policy: .phi(14), origin: Origin(.tune), allows: allowed),
                ]),
            is: #"""
                {"levels":[{"allows":{"max_seconds":4,"median_seconds":2,"min_seconds":1,"nodes":3},\#
                "name":"suspect","origin":"option","policy":"phi=8"}],"overrides":[\#
                {"group":"lab","level":"suspect","origin":"tune, group lab","policy":"phi=10","source":"tune"},\#
                {"level":"suspect","node":"lab/a","origin":"file, node lab/a","policy":"phi=12","source":"file"},\#
                {"allows":{"max_seconds":4,"median_seconds":2,"min_seconds":1,"nodes":3},\#
                "level":"suspect","origin":"tune","policy":"phi=14","source":"tune"}]}
                """#)
        try expect(
            PoliciesAnswer(
                levels: [
                    LevelPolicyStatus(
                        name: "suspect", policy: "phi=8", origin: "default", state: "trusted", thresholdSeconds: 2.5,
                        secondsLeft: 1.5)
                ], overrides: [], node: lab),
            is: #"""
                {"levels":[{"name":"suspect","origin":"default","policy":"phi=8","seconds_left":1.5,\#
                "state":"trusted","threshold_seconds":2.5}],"node":"lab/a","overrides":[]}
                """#)
    }
    @Test func `to tune with a level has this JSON`() throws {
        var policies = PolicyTable(levels: [.suspect(.phi(8))])
        policies.set(.phi(10), level: 0, from: Origin(.tune, for: .group("lab")))
        try expect(
            TuneAnswer(
                level: "suspect", effectivePolicy: policies.effectivePolicy(lab, level: 0),
                timeouts: summary(of: [NodeTimeout(timeout: .seconds(4)), NodeTimeout(timeout: .seconds(2))])),
            is: #"""
                {"allows":{"at_maximum":0,"max_seconds":4,"median_seconds":4,"min_seconds":2,"nodes":2},"level":"suspect",\#
                "origin":"tune, group lab","policy":"phi=10"}
                """#)
    }
    @Test func `to what-if has this JSON`() throws {
        try expect(
            whatIf,
            is: #"""
                {"after":{"heartbeats":1000,"mistakes":0,"policy":"phi=10"},\#
                "before":{"heartbeats":1000,"mean_detection_seconds":1.25,"median_detection_seconds":1,"mistakes":2,\#
                "p90_detection_seconds":2,"p99_detection_seconds":3,\#
                "policy":"phi=8"},"level":"suspect","nodes":5,"seconds":600}
                """#)
    }
    @Test func `to what-if counts mistakes after closed connections apart`() throws {
        var answer = whatIf
        #expect(answer.sentences.count == 3)
        answer.closingMistakes = 2
        #expect(String(decoding: try WireJSON.encode(answer), as: UTF8.self).contains(#""closing_mistakes":2"#))
        #expect(
            answer.sentences.last
                == "Not counted: 2 false suspicions after closed connections, which either policy has.")
    }
    @Test func `to pause, resume, forget, and record has this JSON`() throws {
        let until = Timestamp(unixNanoseconds: 1_700_000_000_000_000_000)
        try expect(
            PauseAnswer(node: "lab/a", until: until),
            is: #"{"node":"lab/a","until":"2023-11-14T22:13:20.000000000Z"}"#)
        try expect(ResumeAnswer(node: "lab/a", wasPaused: true), is: #"{"node":"lab/a","was_paused":true}"#)
        try expect(ForgetAnswer(node: "lab/a"), is: #"{"node":"lab/a"}"#)
        try expect(RecordAnswer(folder: "/f", file: nil), is: #"{"folder":"/f"}"#)
        try expect(RecordAnswer(folder: "/f", file: "1.phi"), is: #"{"file":"1.phi","folder":"/f"}"#)
    }

    // MARK: Sentences for people

    @Test func `to explain describes the current state of each level`() {
        let levels = [
            LevelPolicyStatus(
                name: "suspect", policy: "mistakes=1/1d", origin: "default", state: "suspected",
                since: Timestamp(unixNanoseconds: .milliseconds(1500)), thresholdSeconds: 2),
            LevelPolicyStatus(
                name: "evict", policy: "phi=12", origin: "tune, group lab", state: "trusted", thresholdSeconds: 10,
                secondsLeft: 7.5),
        ]
        var suspected = node()
        suspected.state = "suspected"
        #expect(
            ExplainAnswer(
                node: suspected, levels: levels, verdicts: [], at: Timestamp(unixNanoseconds: .seconds(2))
            ).sentences == [
                "lab/a is suspected (timeout exceeded, 2 heartbeats missing). It was last heard 1.5 s ago; a heartbeat is expected every 1 s.",
                "Missing since then: 2 heartbeats. Lost since the node started: 1 heartbeat.",
                "φ is 0.25, estimated from 4 gaps between heartbeats.",
                "At level suspect, the node has been suspected for 500 ms. Policy mistakes=1/1d (default) gives a timeout of 2 s.",
                "At level evict, the node is trusted. Policy phi=12 (tune, group lab) gives a timeout of 10 s, "
                    + "which expires in 7.5 s unless a heartbeat arrives.",
            ])
    }
    @Test(arguments: [
        (TimeoutBasis.rule, "threshold=4", "φ reaches the threshold of 4"),
        (.minimum, "threshold=4", "minimum timeout decides that, and not"),
        (.maximum, "threshold=4", "maximum timeout decides"),
        (.maximum, "threshold=4,after=15s", "minimum timeout decides"),
        (.rule, "timeout=15s", "a fixed timeout"),
    ])
    func `to explain says what decides the timeout`(basis: TimeoutBasis, policy: String, words: String) throws {
        var level = LevelPolicyStatus(
            name: "suspect", policy: policy, origin: "tune", state: "trusted", thresholdSeconds: 15)
        level.effectivePhi = 4
        level.decidedBy =
            LevelPolicyStatus.Decider(basis, under: try Policy(parsing: policy), timeout: 15, interval: 1).rawValue
        #expect(ExplainAnswer(node: node(), levels: [level], verdicts: []).sentences[1].contains(words))
    }
    @Test func `to explain calls no stall covered that is longer than the timeout`() {
        let lesson = Lesson.coveredStalls(length: .seconds(16), count: 5, timeLeft: .seconds(60))
        #expect(!lesson.explanation(atTimeout: .seconds(15)).contains("covers"))
        #expect(lesson.explanation(atTimeout: .seconds(20)).contains("covers"))
    }
    @Test func `to explain gives the reasons that delay a verdict`() {
        let answer = ExplainAnswer(
            node: node(),
            levels: [
                LevelPolicyStatus(
                    name: "suspect", policy: "phi=8", origin: "default", state: "paused", thresholdSeconds: 2)
            ], verdicts: [], disconnectedSeconds: 3, pause: .init(secondsLeft: 5400, reason: "kernel"), heldSeconds: 4)
        #expect(
            answer.sentences.dropFirst(3) == [
                "At level suspect, the node is paused. Policy phi=8 (default) gives a timeout of 2 s.",
                "The node's connection closed 3 s ago.", "Paused for another 90 min; reason: kernel.",
                "Suspicions of this node have been held back for 4 s: many nodes fell silent at once.",
            ])
    }
    @Test func `to explain gives restarts and discarded heartbeats`() {
        var restarted = node()
        restarted.restarts = 3
        let discarded = TransitionMessage.Discarded(DiscardedHeartbeats(count: 1, outcome: .duplicate))
        #expect(
            ExplainAnswer(node: restarted, levels: [], verdicts: [], discarded: discarded).sentences.dropFirst(3) == [
                "Discarded since its last accepted heartbeat: 1 heartbeat, with a sequence number that was received before.",
                "Restarts since the node was first heard: 3.",
            ])
    }
    @Test func `to nodes is written as a general encoder would`() throws {
        var full = node()
        (full.since, full.cause, full.silenceIsMinimum, full.lost) = (Timestamp(unixNanoseconds: 7), "timeout", true, 3)
        full.labels = ["zone": "b/\"ü\"", "a": "\n"]
        full.levels["evict"] = .init(state: "trusted", secondsLeft: 1e-7, thresholdSeconds: nil)
        full.pause = .init(secondsLeft: 3600, reason: "new\tdisk")
        var bare = node()
        (bare.group, bare.node, bare.phi, bare.sequence, bare.levels) = (nil, nil, nil, nil, [:])
        for answer in [
            NodesAnswer(nodes: [full, bare], cursor: 250), NodesAnswer(nodes: [bare], cursor: nil),
            NodesAnswer(nodes: [], cursor: nil),
        ] {
            #expect(
                String(decoding: answer.json, as: UTF8.self)
                    == String(decoding: try WireJSON.encode(answer), as: UTF8.self))
        }
    }
    @Test func `to explain omits unknown values`() {
        var unheard = node()
        (unheard.silenceSeconds, unheard.group, unheard.node) = (nil, nil, nil)
        unheard.state = "new"
        let level = LevelPolicyStatus(name: "suspect", policy: "phi=8", origin: "default", state: "new")
        #expect(
            ExplainAnswer(node: unheard, levels: [level], verdicts: []).sentences == [
                "The node with key 000000000000000a, whose name is not known yet, is new (expected, and not heard yet). No heartbeat was received yet.",
                "At level suspect, the node is new. Policy phi=8 (default) has no timeout for the node yet.",
            ])
        var young = node()
        (young.phi, young.expectedSeconds, young.samples, young.missing, young.lost) = (nil, nil, 1, 0, nil)
        #expect(
            ExplainAnswer(node: young, levels: [], verdicts: []).sentences == [
                "lab/a is trusted (no timeout yet: its interval is unknown). It was last heard 1.5 s ago.",
                "Timeouts are estimated from 1 gap between heartbeats.",
            ])
    }
    @Test(
        arguments: [
            ([], "no node has this policy yet"), ([.seconds(2)], "2 s (1 node)"),
            ([.seconds(2), .seconds(2)], "2 s (2 nodes)"),
            ([.seconds(4), .seconds(1), .seconds(2)], "1 s to 4 s, median 2 s (3 nodes)"),
        ] as [([Int64], String)])
    func `to tune describes the timeouts that it allows`(thresholds: [Int64], text: String) {
        #expect(summary(of: thresholds.map { NodeTimeout(timeout: $0) }).range.description == text)
    }
    @Test func `to tune names the effective policy, and unknown timeouts`() {
        let unknown = [NodeTimeout(timeout: nil), NodeTimeout(timeout: nil)]
        #expect(summary(of: unknown).range.description == "not known yet (2 nodes)")
        let effectivePolicy = PolicyTable(levels: [.suspect(.phi(8))]).effectivePolicy(lab, level: 0)
        #expect(
            TuneAnswer(level: "suspect", effectivePolicy: effectivePolicy, timeouts: summary(of: unknown)).sentence
                == "At level suspect, the policy is now phi=8, but no timeout is known yet.")
    }
    @Test func `to tune warns of a maximum below two intervals`() throws {
        func warning(_ policy: String, interval: Int64?) throws -> String? {
            let effectivePolicy = PolicyTable.EffectivePolicy(
                policy: try Policy(parsing: policy), origin: Origin(.tune))
            return TuneAnswer(
                level: "suspect", effectivePolicy: effectivePolicy,
                timeouts: summary(of: [NodeTimeout(timeout: nil, interval: interval)])
            ).warning
        }
        for policy in ["mistakes=1/1d,within=1.9x", "phi=8,within=1999ms"] {
            #expect(try #require(try warning(policy, interval: .seconds(1))).contains("is shorter than two intervals"))
        }
        #expect(try warning("phi=8,within=1s", interval: nil) == nil)
        for policy in ["phi=8", "phi=8,within=2x", "phi=8,within=2s", "phi=8,within=never"] {
            #expect(try warning(policy, interval: .seconds(1)) == nil)
        }
    }
    @Test func `to tune warns of policies that hardly do anything`() {
        func warning(_ timeouts: [NodeTimeout], source: Origin.Source = .tune) -> String? {
            let policy = PolicyTable.EffectivePolicy(policy: .phi(8), origin: Origin(source))
            return TuneAnswer(level: "evict", effectivePolicy: policy, timeouts: summary(of: timeouts)).warning
        }
        let usual = NodeTimeout(timeout: .seconds(4), interval: .seconds(1))
        let longest = NodeTimeout(timeout: .seconds(101), interval: .seconds(1))
        let capped = NodeTimeout(timeout: .seconds(30), interval: .seconds(1), basis: .maximum)
        let ordered = NodeTimeout(timeout: .seconds(4), interval: .seconds(1), isThatOfLevelBefore: true)
        #expect(warning([usual]) == nil && warning([usual, capped]) == nil && warning([usual, ordered]) == nil)
        #expect(warning([usual, longest])?.contains("up to 101 intervals") == true)
        #expect(warning([capped, capped])?.contains("the longest timeout that the policy allows") == true)
        let settling = TuneAnswer(
            level: "evict", effectivePolicy: .init(policy: .phi(8), origin: Origin(.tune)),
            timeouts: summary(of: [capped]),
            afterDay: summary(of: [usual]).range)
        #expect(settling.warning == nil)
        #expect(settling.sentence.hasSuffix("It will settle at about 4 s within a day."))
        #expect(warning([ordered])?.contains("the level before it") == true)
        #expect(warning([longest, capped], source: .standard) == nil)
        #expect(warning([NodeTimeout(timeout: .seconds(3), interval: .milliseconds(20))]) == nil)
    }
    @Test func `to what-if says when there is too little to decide`() {
        var answer = whatIf
        answer.before.heartbeats = 499
        #expect(answer.sentences.last?.hasPrefix("Too few to decide") == true)
    }
    @Test func `to what-if compares both policies`() {
        #expect(
            whatIf.sentences == [
                "A replay of the last 10 min at level suspect, for the 5 nodes that would change:",
                "current policy  phi=8: 2 false suspicions in 1000 heartbeats",
                "proposed policy phi=10: 0 false suspicions in 1000 heartbeats",
            ])
    }

    private let lab: NodeIdentity
    init() throws { lab = try NodeIdentity(group: "lab", name: "a") }

    private func node() -> NodesAnswer.Node {
        NodesAnswer.Node(
            group: "lab", node: "a", key: "000000000000000a", state: "trusted", late: false, incarnation: 5, life: 1,
            restarts: 0, sequence: 7, phi: 0.25,
            silenceSeconds: 1.5, expectedSeconds: 1, missing: 2, lost: 1, discarded: 3, samples: 4, labels: [:],
            levels: [:])
    }
    private let whatIf = WhatIfAnswer(
        level: "suspect",
        before: .init(
            policy: "phi=8", mistakes: 2, heartbeats: 1000, meanDetectionSeconds: 1.25, medianDetectionSeconds: 1,
            p90DetectionSeconds: 2, p99DetectionSeconds: 3),
        after: .init(
            policy: "phi=10", mistakes: 0, heartbeats: 1000, meanDetectionSeconds: nil, medianDetectionSeconds: nil,
            p90DetectionSeconds: nil, p99DetectionSeconds: nil),
        seconds: 600, nodes: 5)
}

private func summary(of timeouts: [NodeTimeout]) -> TimeoutSummary {
    timeouts.reduce(into: TimeoutSummary()) { $0.add($1) }
}
