import Foundation
import PhiAccrual
import PhiBinaryCoding
import PhiEvaluation
import PhiRecordings
import PhiTestSupport
import Testing

@Suite struct `A replay of a recording` {
    /// Random detector inputs of every kind. They are at most 60 ms apart, or at most 20 s with probability 0.01, so
    /// the detector is sometimes late itself.
    private struct Day: Sequence, IteratorProtocol {
        private var random: SplitMix64
        private var now: Int64 = 1_000_000
        private var remaining: Int
        private var sequences: [UInt32]
        private var incarnations: [UInt32]
        private let policies: PolicyTable
        private var waiting: [DetectorInput] = []

        init(seed: UInt64, policies: PolicyTable, steps: Int) {
            (random, remaining, self.policies) = (SplitMix64(seed: seed), steps, policies)
            (sequences, incarnations) = (Array(repeating: 0, count: 8), Array(repeating: 7, count: 8))
        }

        mutating func next() -> DetectorInput? {
            if let input = waiting.popLast() { return input }
            guard remaining > 0 else { return nil }
            remaining -= 1
            now += .random(in: 1...(random.chance(0.01) ? .seconds(20) : .milliseconds(60)), using: &random)
            let at = Instant(nanoseconds: now)
            let node = Int.random(in: 0..<8, using: &random)
            let key = NodeKey(rawValue: UInt64(node))
            let later = at + .seconds(Int64.random(in: 1...30, using: &random))
            guard let identity = try? NodeIdentity(group: node < 4 ? "a" : "b", name: "\(node)") else { return nil }
            waiting = [.advance(to: at)]
            switch Double.random(in: 0..<1, using: &random) {
            case ..<0.03: return .announcement(identity, key, at: at)
            case ..<0.035: return .expectation(identity, key, until: later, at: at)
            case ..<0.037: return .noExpectation(key, at: at)
            case ..<0.04: return .ignoredSilence(from: at, to: later)
            case ..<0.05: return .timestampUncertainty(.random(in: 0...1_000_000, using: &random))
            case ..<0.055:
                var changed = policies
                let policy = Policy.phi(.random(in: 0.5...9, using: &random))
                changed.set(policy, level: 1, from: Origin(.tune, for: .group("a")))
                return .policies(changed, isGradual: random.chance(0.5), at: at)
            case ..<0.057:
                var rules = NodeRules()
                rules.recovery.minConsecutive = .random(in: 1...3, using: &random)
                rules.hold = random.chance(0.5) ? .init() : nil
                rules.onClose = random.chance(0.8) ? .intervals(2) : .never
                return .rules(RuleTable(rules, groups: random.chance(0.5) ? ["a": NodeRules()] : [:]), at: at)
            case ..<0.062: return .pause(key, until: later, reason: "planned", at: at)
            case ..<0.067: return .resumption(key, at: at)
            case ..<0.068: return .forgetting(key, at: at)
            case ..<0.08:
                return .closing(
                    ClosedConnection(
                        nodes: [key], isShared: random.chance(0.1), peer: .random(in: 0...3, using: &random),
                        isReliable: random.chance(0.9)), at: at)
            case ..<0.1: return .backlog(random.chance(0.7))
            case ..<0.2: return .advance(to: at)
            default:
                let times = random.chance(0.2) ? 3 : 1
                let nodes = node..<Int.random(in: node...8, using: &random)
                return .heartbeats(nodes.flatMap { node in (0..<times).map { _ in beat(node) } }, at: at)
            }
        }
        private mutating func beat(_ node: Int) -> Heartbeat {
            sequences[node] &+= random.chance(0.05) ? .random(in: 2...9, using: &random) : 1
            if random.chance(0.01) { (incarnations[node], sequences[node]) = (incarnations[node] + 1, 0) }
            return Heartbeat(
                key: NodeKey(rawValue: UInt64(node)), incarnation: incarnations[node], sequence: sequences[node],
                sent: now - 5, announcedInterval: .milliseconds(300), isLeaving: random.chance(0.002))
        }
    }

    private static func policies() throws -> PolicyTable {
        PolicyTable(levels: [.suspect(.phi(2)), try Level(name: "evict", policy: .phi(5))])
    }
    private static func detector(
        _ model: DetectorSpec, _ policies: PolicyTable
    ) -> Detector {
        var configuration = Detector.Configuration(
            levels: policies.levels, model: model, retention: .seconds(60), seed: 5)
        configuration.policies = policies
        (configuration.rules.all.hold, configuration.rules.all.onClose) = (HoldRule(), .intervals(2))
        return Detector(configuration)
    }

    /// Applies the inputs of `Day` to a detector, and records them in files of about `fileSize` bytes.
    private struct Service {
        let folder: String
        let choice: DetectorSpec
        var fileSize: Int64 = 20_000

        func run() throws -> [Event] {
            let policies = try policies()
            var detector = detector(choice, policies)
            var writer = try RecordingWriter(
                folder: folder, limits: .init(file: fileSize), beginning(detector, at: Instant(nanoseconds: 0)))
            var (events, buffer) = ([Event](), RecordBuffer())
            for (number, input) in Day(seed: 3, policies: policies, steps: 6000).enumerated() {
                buffer.append(input)
                detector.apply(input, into: &events)
                guard number % 50 == 49 else { continue }
                try writer.write(buffer)
                buffer.removeAll()
                if writer.isFull { try writer.begin(beginning(detector, at: Instant(nanoseconds: 0))) }
            }
            try writer.write(buffer)
            return events
        }
        func beginning(_ detector: Detector, at now: Instant) -> SegmentStart {
            var state = BinaryWriter()
            detector.write(to: &state)
            let header = RecordingHeader(
                createdAt: 1_700_000_000_000_000_000, start: now, wallOffset: 0, program: "test",
                detector: choice.description)
            return SegmentStart(header, checkpoint: state.bytes)
        }
    }
    private struct Once {
        let paths: [String]
        let choice: DetectorSpec
        var policy: Policy?
        var damages: [RecordingDamage] = []
        var samples = 0

        mutating func run() throws -> [Event] {
            var replay = RecordingReplay(
                of: choice.description, model: choice, question: ReplayQuestion(edit: policy.map { .whole($0) }))
            var (events, damages) = ([Event](), [RecordingDamage]())
            try replay.run(RecordingReader(paths)) { event, _, _ in
                events.append(event)
            } onDamage: { damage in
                damages.append(damage)
            } onStep: { _ in
                samples += 1
            }
            self.damages = damages
            #expect(replay.report().samples == samples)
            return events
        }
    }

    private let folder = FileManager.default.temporaryDirectory.appendingPathComponent("phirec-\(UUID().uuidString)")
        .path

    @Test(
        .slow,
        arguments: ["normal", "adaptive", "akka,max-sample-size=50", "fixed,timeout=900ms", "empirical,window=30"])
    func `repeats the recorded decisions to the nanosecond`(text: String) throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let choice = try DetectorSpec(parsing: text)
        let service = Service(folder: folder, choice: choice)
        let events = try service.run()
        #expect(events.count > 200)
        let files = try RecordingReader.files([folder])
        #expect(files.count > 5)

        var once = Once(paths: [folder], choice: choice)
        #expect(try once.run() == events)
        #expect(once.damages == [] && once.samples > 1000)
        // Each file starts with a checkpoint, so a replay can start at any file.
        var rest = Once(paths: Array(files.dropFirst(2)), choice: choice)
        let later = try rest.run()
        #expect(later.count > 50 && later.elementsEqual(events.suffix(later.count)))
    }

    @Test(.slow, arguments: [1 << 30, 20_000] as [Int64])
    func `under another policy makes that policy's decisions, for any number of files`(fileSize: Int64) throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let choice = try DetectorSpec(parsing: "normal")
        let service = Service(folder: folder, choice: choice, fileSize: fileSize)
        let decided = try service.run()

        let policy = Policy.phi(1)
        let policies = PolicyTable(
            levels: [Level.suspect(policy).set(by: .option), try Level(name: "evict", policy: .phi(5))])
        var detector = Self.detector(DetectorSpec(NormalModel.Parameters()), policies)
        var expected: [Event] = []
        for input in Day(seed: 3, policies: policies, steps: 6000) {
            if let now = input.instant { detector.advanceIdeally(before: now, into: &expected) }
            detector.apply(input, into: &expected)
        }
        var what = Once(paths: [folder], choice: choice, policy: policy)
        let events = try what.run()
        #expect(events == expected)
        #expect(events != decided)
    }

    @Test func `counts no heartbeats of a backlog as lost`() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let detector = Self.detector(DetectorSpec(NormalModel.Parameters()), try Self.policies())
        let service = Service(folder: folder, choice: DetectorSpec(NormalModel.Parameters()))
        var writer = try RecordingWriter(
            folder: folder, limits: .init(), service.beginning(detector, at: Instant(nanoseconds: 0)))
        var buffer = RecordBuffer()
        var sequence: UInt32 = 0
        for second in 0..<30 as Range<Int64> {
            if second == 20 { buffer.append(.backlog(true)) }
            let burst = (0..<(second < 20 ? 1 : 4)).map { _ in
                sequence += 1
                return Heartbeat(key: NodeKey(rawValue: 1), sequence: sequence)
            }
            buffer.append(.heartbeats(burst, at: Instant(nanoseconds: .seconds(second))))
        }
        try writer.write(buffer)
        var replay = RecordingReplay(of: service.choice.description, model: .normal())
        try replay.run(RecordingReader([folder])) { _, _, _ in
        } onDamage: { _ in
        } onStep: { _ in
        }
        let report = replay.report()
        #expect(report.losses == 0 && report.samples == Int(sequence))
    }

    @Test(arguments: [true, false], [true, false])
    func `keeps a death across a restart of the detector`(keepsState: Bool, returns: Bool) throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let fresh = Self.detector(DetectorSpec(NormalModel.Parameters()), try Self.policies())
        let service = Service(folder: folder, choice: DetectorSpec(NormalModel.Parameters()))
        var detector = fresh
        var writer = try RecordingWriter(
            folder: folder, limits: .init(), service.beginning(fresh, at: Instant(nanoseconds: 0)))
        var events: [Event] = []
        for second in 0..<90 as Range<Int64> {
            let now = Instant(nanoseconds: .seconds(second))
            if second == 40 {
                if !keepsState { detector = fresh }
                try writer.begin(service.beginning(detector, at: now))
            }
            var inputs = [DetectorInput.advance(to: now)]
            for node in 0..<(second < 30 || returns && second >= 60 ? 2 : 1) {
                let key = NodeKey(rawValue: UInt64(node))
                inputs.append(.announcement(try NodeIdentity(group: "db", name: "\(node)"), key, at: now))
                inputs.append(.heartbeats([Heartbeat(key: key, sequence: UInt32(second))], at: now))
            }
            var buffer = RecordBuffer()
            for input in inputs {
                buffer.append(input)
                detector.apply(input, into: &events)
            }
            if !(37..<40).contains(second) { try writer.write(buffer) }
        }
        var replay = RecordingReplay(of: service.choice.description, model: .normal())
        try replay.run(RecordingReader([folder]), onDamage: { _ in }, onStep: { _ in })
        let findings = try #require(replay.findings)
        #expect(findings.deaths.map(\.node) == (returns ? [] : ["db/1"]))
        #expect(findings.costs.alerts == 1)
        #expect(
            findings.outages == [
                ReplayedOutage(node: "db/1", lastHeard: .seconds(29), end: returns ? .seconds(60) : nil)
            ])
    }

    @Test func `continues after a damaged file`() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let choice = try DetectorSpec(parsing: "normal")
        let service = Service(folder: folder, choice: choice)
        let events = try service.run()
        let files = try RecordingReader.files([folder])
        var bytes = try Data(contentsOf: URL(fileURLWithPath: files[1]))
        bytes[bytes.count - 100] ^= 1
        try bytes.write(to: URL(fileURLWithPath: files[1]))
        var once = Once(paths: [folder], choice: choice)
        let emitted = try once.run()
        #expect(once.damages.map(\.path) == [files[1]])
        var rest = Once(paths: Array(files.dropFirst(2)), choice: choice)
        let later = try rest.run()
        #expect(emitted.suffix(later.count) == events.suffix(later.count))
        #expect(emitted.count <= events.count)
    }

    @Test func `refuses a recording of another detector`() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let service = Service(folder: folder, choice: DetectorSpec(NormalModel.Parameters()))
        _ = try service.run()
        var once = Once(paths: [folder], choice: DetectorSpec(NormalModel.Parameters(window: 7)))
        #expect(throws: RecordingError.self) { try once.run() }
    }
}
