import PhiAccrual
import PhiEvents

@testable import PhiDetectorService
@testable import WholeServiceTests

/// The journal of a detector of a cluster, and the members that it gives to subscribers.
final class ClusterMembers {
    private var journal: ClusterJournal
    private var checkedThrough: UInt64

    init(_ log: EventLog) throws {
        journal = ClusterJournal(log: log, hasStore: false, since: nil)
        checkedThrough = log.lastSequence
    }

    var log: EventLog { journal.log }

    func apply(_ inputs: [JournalInput], at now: Instant) {
        guard !inputs.isEmpty else { return }
        for input in inputs { journal.apply(input, time: Timestamp(virtual: now)) }
        var unneeded = Feed.Effects()
        journal.dequeue(into: &unneeded)
    }

    /// One answer for each level.
    func isMemberAtLevels(_ node: NodeIdentity) -> [Bool] {
        log.levels.enumerated().map { level, name in
            let last = log.lastTransition(on: FeedTopic(level: name, group: node.group, node: node.name))
            return last.flatMap { log.forMembers(state: $0.unpacked, level: level).verdict }?.isUp == true
        }
    }

    /// The notices `away` and `back` since the last call.
    func dequeueAbsences() -> [(node: NodeIdentity, isAway: Bool)] {
        let since = exchange(&checkedThrough, with: log.lastSequence)
        return log.recentEvents(since: since, limit: .max).compactMap { packed in
            guard packed.verdict == nil, let event = try? EventMessage(packed.unpacked), let node = event.node,
                case .absence(let change)? = event.meaning
            else { return nil }
            return (node, change.awayLevels > 0)
        }
    }
}
