import Foundation
import PhiAccrual
import PhiArrivalFiles
import PhiArrivalReport
import PhiBinaryCoding
import PhiEvaluation
import PhiEvents
import PhiRecordings
import PhiRequests
import PhiTestSupport
import PhiTuning
import Testing

@testable import PhiDetectorService

/// Two minutes of a fleet with timeouts of 3 s and 20 s: three short freezes, and five outages.
@Suite struct `The figures of a troubled fleet` {
    /// Seconds without heartbeats, by node. The node `fast` sends ten times a second, and all others once.
    private static let silences: [String: [Range<Int64>]] = [
        "fast": [], "steady": [], "twice": [30..<36, 70..<76], "once": [40..<45], "frozen": [30..<70],
        "restarted": [50..<58], "dead": [80..<999], "paused-late": [30..<40], "paused-before": [28..<40],
        "paused-throughout": [30..<50],
    ]
    private static let pauses: [String: Range<Int64>] = [
        "paused-late": 35..<60, "paused-before": 25..<32, "paused-throughout": 25..<60,
    ]
    private static let expected = SuspicionCounts(mistakes: 3, outages: 5)
    private static let spec = DetectorSpec.adaptive(.init())

    private let policies: PolicyTable
    private let first: Detector
    private var inputs: [DetectorInput] = []
    private let start = Instant(nanoseconds: 0)
    private let end = Instant(nanoseconds: .seconds(120))

    init() throws {
        let levels = try [("suspect", 3), ("evict", 20)].map { try Level(name: $0, policy: Self.timeout($1)) }
        policies = PolicyTable(levels: levels)
        first = Detector(.init(levels: levels, model: .adaptive()))
        let nodes = try Self.silences.keys.sorted().map { try NodeIdentity(group: "lab", name: $0) }
        inputs = nodes.map { [start] in .announcement($0, NodeKey(of: $0), at: start) }
        for tenth in 0..<1200 as Range<Int64> {
            let (now, second) = (Instant(nanoseconds: tenth * 100_000_000), tenth / 10)
            var batch: [Heartbeat] = []
            inputs.append(.advance(to: now))
            for node in nodes where tenth % 10 == 0 || node.name == "fast" {
                let (key, tenths) = (NodeKey(of: node), node.name == "fast" ? 1 : 10 as Int64)
                if let pause = Self.pauses[node.name], pause.lowerBound == second {
                    inputs.append(.pause(key, until: start + .seconds(pause.upperBound), reason: "", at: now))
                }
                guard Self.silences[node.name]?.contains(where: { $0.contains(second) }) == false else { continue }
                batch.append(
                    Heartbeat(
                        key: key, incarnation: node.name == "restarted" && second > 50 ? 2 : 1,
                        sequence: UInt32(tenth / tenths), announcedInterval: tenths * 100_000_000))
            }
            inputs.append(.heartbeats(batch, at: now))
        }
    }

    private static func timeout(_ seconds: Int) throws -> Policy {
        try Policy(parsing: "mistakes=1/1d,after=\(seconds)s,within=\(seconds)s")
    }
    private func records(_ inputs: some Sequence<DetectorInput>) -> RecordBuffer {
        inputs.reduce(into: RecordBuffer()) { $0.append($1) }
    }
    private func whatIf(_ policy: Policy, level: Int = 0) throws -> WhatIfAnswer {
        var recent = RecentInputs(from: first, at: start)
        for input in inputs { recent.append(input) }
        let question = WhatIf(
            model: first.model, recent: recent, request: WhatIfRequest(policy: policy), level: level,
            policies: policies, nodes: [],
            now: end)
        return try question.replay().answer(
            after: FleetPast(SuspicionLog(), from: 0, to: 0, causesAlerts: false), AlertRule(.init()))
    }
    /// The second file begins while four nodes are suspected.
    private func record(in folder: String) throws {
        var (detector, events) = (first, [Event]())
        func beginning(at now: Instant) -> SegmentStart {
            var state = BinaryWriter()
            detector.write(to: &state)
            let header = RecordingHeader(
                createdAt: now.nanoseconds, start: now, wallOffset: 0, program: "test", detector: Self.spec.description)
            return SegmentStart(header, checkpoint: state.bytes)
        }
        let border = start + .milliseconds(35_500)
        let early = inputs.prefix { $0.instant ?? start < border }
        var writer = try RecordingWriter(folder: folder, limits: .init(), beginning(at: start))
        try writer.write(records(early))
        for input in early { detector.apply(input, into: &events) }
        try writer.begin(beginning(at: border))
        try writer.write(records(inputs.dropFirst(early.count)))
    }
    private func counts(_ report: QualityReport) -> SuspicionCounts {
        SuspicionCounts(mistakes: report.mistakes, closingMistakes: report.closingMistakes, outages: report.outages)
    }

    @Test func `are the same in metrics, page, what-if, replays, and report`() throws {
        var (detector, events, counter) = (first, [Event](), FeedCounter(levels: 2, at: start))
        for input in inputs { detector.apply(input, into: &events) }
        for event in events { counter.count(event) }
        counter.note(pending: 0, verdicts: [:], at: end)
        #expect(counter.statistics.levels.map(\.suspicions) == [Self.expected, .init(outages: 2)])

        var overview = OverviewAnswer(at: Timestamp(unixNanoseconds: 0))
        (overview.states, overview.mistakes) = (["trusted": 9], counter.recentMistakes)
        overview.summarize()
        #expect(overview.summary.hasSuffix("; 5 outages and 3 false suspicions in 2 min"))

        let answer = try whatIf(try Self.timeout(3))
        #expect(answer.before.mistakes == 3 && answer.before.outages == 5 && answer.after == answer.before)

        let folder = temporaryPath()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try record(in: folder)
        for policy in [nil, try Self.timeout(3)] {
            var question = ReplayQuestion(edit: policy.map { .whole($0) })
            question.waits.stated[.everyone] = .seconds(10)
            var replay = RecordingReplay(of: Self.spec.description, model: .adaptive(), question: question)
            var digest = ReplayDigest()
            try replay.run(RecordingReader([folder])) { damage in
                Issue.record("\(damage)")
            } onStep: { step in
                if let gap = step.gap { digest.add(gap, of: step.node) }
            }
            let report = replay.report()
            #expect(counts(report) == Self.expected && report.mistakeDuration == 11.0 / 3)
            let html = ReplayPage(facts: [], report, digest).html
            #expect(
                replay.findings?.costs == PolicyCosts(suspicions: 8, alerts: 2) && answer.effect?.after.suspicions == 8)
            let listed = html.split(separator: "<summary>False suspicions").last ?? ""
            let ofNodes = html.matches(of: /<\/th><td>(\d+)<\/td><td>/)
            #expect(ofNodes.compactMap { Int($0.1) }.reduce(0, +) == 3)
            #expect(listed.ranges(of: "<th scope=\"row\">lab/").count == 3)
        }

        var arrivals = TraceReplay(levels: policies.levels, model: .adaptive())
        try arrivals.run(try ArrivalFile(folder).open()) { _ in }
        #expect(counts(arrivals.report()) == Self.expected)
    }

    @Test func `are marked alike in the charts of the nodes`() {
        var (detector, events, followed) = (first, [Event](), FollowedNodes())
        var keys: [NodeKey] = []
        for input in inputs {
            if case .announcement(_, let key, _) = input {
                keys.append(key)
                followed.follow(key, until: end)
            }
            if case .heartbeats(let batch, let now) = input {
                followed.pass(batch.span, to: &detector, at: now, into: &events)
            } else {
                detector.apply(input, into: &events)
            }
        }
        // The restarted node and the dead one have no gap to mark.
        let endings = keys.flatMap { followed[$0] ?? [] }.compactMap(\.ending)
        #expect(endings.count { $0 == .mistake } == 3 && endings.count { $0 == .outage } == 3)
    }

    @Test func `name the nodes with the most mistakes`() throws {
        let answer = try whatIf(try Self.timeout(10))
        #expect(
            answer.before.mostMistakes == [.init(node: "lab/twice", mistakes: 2), .init(node: "lab/once", mistakes: 1)])
        #expect(answer.after.mostMistakes == [])
        #expect(answer.sentences[3].contains(": 3 false suspicions and 5 outages in "))
        #expect(answer.sentences[5] == "Most false suspicions under the current policy: lab/twice (2), lab/once (1).")
    }

    @Test func `judge a new policy of the last level by the present one`() throws {
        let answer = try whatIf(try Self.timeout(4), level: 1)
        #expect(answer.before.mistakes == 0 && answer.before.outages == 2)
        #expect(answer.after.mistakes == 3 && answer.after.outages == 5)
    }

    /// The fast node has more than half of all heartbeats, and its crash is found after 2.9 to 3 s.
    @Test func `give the detection time of the median node`() throws {
        let median = try #require(whatIf(try Self.timeout(3)).before.medianDetectionSeconds)
        #expect((2.5..<2.6).contains(median))
    }
}
