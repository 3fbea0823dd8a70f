import PhiAccrual

@testable import PhiSimulation

/// A generated history that a detector has gone through, with a judge for each node.
struct JudgedHistory {
    /// The first breach of each node. What follows from it is not judged.
    private(set) var breaches: [NodeIdentity: SilenceJudge.Breach] = [:]
    /// The sets of kinds that have met in one silence, with the step that ended it.
    private(set) var meetings: Set<Set<Step.Kind>> = []

    init(_ history: HistoryGenerator) throws {
        let levels = Level.standard(for: .adaptive(.init()))
        var detector = Detector(.init(levels: levels, model: .adaptive()))
        var judges = history.senders.map(SilenceJudge.init)
        for step in history.steps {
            var events: [Event] = []
            switch step {
            case .input(let input): detector.apply(input, into: &events)
            case .restart(let stop, let start):
                let expected = zip(history.senders, judges).filter(\.1.isExpected).map(\.0)
                Self.restart(&detector, from: stop, to: start, expecting: expected, into: &events)
            }
            let (kind, nodes) = step.subject
            for (index, sender) in history.senders.enumerated() where nodes.isEmpty || nodes.contains(sender.last.key) {
                if !judges[index].kinds.contains(kind) { meetings.insert(judges[index].kinds.union([kind])) }
                do { try judges[index].judge(step, events) } catch {
                    breaches[sender.identity] = breaches[sender.identity] ?? error
                }
            }
        }
    }

    /// As the service does it, which expects the configured nodes again.
    private static func restart(
        _ detector: inout Detector, from stop: Instant, to start: Instant,
        expecting expected: [HistoryGenerator.Sender], into events: inout [Event]
    ) {
        detector = detector.restarted(after: stop, at: start, expecting: Set(expected.map(\.last.key)), into: &events)
        for sender in expected {
            let until = start + HistoryGenerator.joinWithin
            detector.expect(sender.identity, key: sender.last.key, until: until, at: start, into: &events)
        }
    }
}
