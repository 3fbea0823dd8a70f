import PhiAccrual
import PhiEvents

/// The notices of this detector that the cluster's feed lacks.
///
/// Each detector of a node has the same notices, and the fastest one writes them. Each notice in the feed then stands for one equal
/// notice of this detector, whether that was earlier or is still to come. `HeardAgainNotices` has the notices that replace each other.
struct PendingNotices: Sendable {
    /// Without etcd, further notices are not passed on.
    private static let maxCount = 10_000
    /// A detector that is slower than this writes its notice again.
    private static let memory = Duration.seconds(30)

    private(set) var pending: [NodeNotice] = []
    /// When the feed had the notices that this detector has not had yet.
    private var foreign: [NodeNotice: [Instant]] = [:]

    var heardAgain = HeardAgainNotices()

    /// - Parameter now: Nil if this detector does not watch the node, or if an earlier run published the notice.
    mutating func append(_ notice: NodeNotice, heardAt now: Instant? = nil) {
        switch notice.change {
        case .heardAgain(let seconds):
            guard let now else { return }
            // The evidence is about a silence that has ended.
            pending.removeAll { $0.node == notice.node && $0.confirmsSuspicion }
            heardAgain.noteHeard(notice.node, seconds: seconds, at: now)
        case .silentAgain(let silence):
            if now != nil { heardAgain.noteSilent(notice.node, silenceSeconds: silence) }
        default:
            if foreign[notice.essence]?.popLast() == nil, pending.count < Self.maxCount { pending.append(notice) }
        }
    }

    /// - Parameter now: Nil if the event is a part of the state, and may be old.
    mutating func note(common event: EventMessage, at now: Instant?) {
        guard event.meaning?.isAboutWithheldTrust == false, let essence = NodeNotice(event)?.essence else { return }
        if let index = pending.firstIndex(where: { $0.node == essence.node && $0.essence == essence }) {
            pending.remove(at: index)
        } else if let now, foreign.count < Self.maxCount {
            foreign[essence, default: []].append(now)
        }
    }

    /// A detector that already suspected a job has a notice for the failure that the others report in their suspicion.
    /// If its own suspicion reports that failure too, a notice with the same reason is about a later run, and stays.
    mutating func dropFailure(quotedIn event: EventMessage, own table: FleetTable) {
        guard case .transition(let change) = event, let reason = change.failure, let node = event.node,
            table[own: node]?.transitions[0]?.message?.failure != reason
        else { return }
        guard let index = pending.firstIndex(where: { $0.node == node && $0.change != .relabelled }) else { return }
        if case .runFailed(reason, _) = pending[index].change { pending.remove(at: index) }
    }

    /// A notice that comes late must not undo what has happened since.
    mutating func dropOutdated(in table: FleetTable) {
        pending.removeAll { notice in
            guard let own = table[own: notice.node] else { return false }
            return notice.change == .relabelled && own.labels != notice.labels
                || notice.change == .runSucceeded && own.transitions[0]?.to == .suspected
                || notice.confirmsSuspicion && own.transitions[0]?.to != .suspected
        }
    }

    mutating func advance(to now: Instant) {
        heardAgain.advance(to: now)
        foreign = foreign.mapValues { $0.filter { now - $0 < Self.memory } }.filter { !$0.value.isEmpty }
    }
}

extension NodeNotice {
    /// The part that is the same at all detectors.
    fileprivate var essence: NodeNotice {
        switch change {
        case .relabelled: self
        case .runFailed(let reason, _): NodeNotice(.runFailed(reason: reason), node)
        case .connectionClosed: NodeNotice(.connectionClosed(graceSeconds: 0), node)
        case .probesUnstable: NodeNotice(.probesUnstable(reason: "", seconds: 0), node)
        default: NodeNotice(change, node)
        }
    }

    fileprivate var confirmsSuspicion: Bool {
        switch change {
        case .connectionClosed, .failureReported, .probeFailed: true
        default: false
        }
    }
}
