import PhiAccrual
import PhiTuning

/// Follows the suspicions of the first level, to know which nodes are only silent, and which groups come back from stalls.
///
/// Only the first level has the cause of a suspicion, so this type follows it whichever level `incidents.level` names. It measures
/// with the times in the events, so that all observers of a cluster learn the same.
struct Silences: Sendable {
    var stalls = GroupStalls()
    private var suspicions: [NodeIdentity: PastSuspicion] = [:]

    // MARK: Questions

    /// How long a suspicion must last that began after this silence.
    func wait(for node: NodeIdentity, after silence: Duration, under waits: AlertWaits, at time: Timestamp) -> AlertWait
    {
        var grounds = suspicions[node]?.grounds ?? .conclusive
        grounds.silence = silence.nanoseconds
        return waits.wait(for: node, grounds, sinceStall: stalls.timeSinceStall(in: node.group, at: time))
    }

    /// Zero unless the node is suspected.
    func silence(of node: NodeIdentity, at time: Timestamp) -> Duration {
        .nanoseconds(suspicions[node]?.silence(at: time.unixNanoseconds) ?? 0)
    }

    /// Whether this change shows a suspected node in a new life.
    func isRestart(_ change: SuspicionChange, of node: NodeIdentity, at time: Timestamp) -> Bool {
        var suspicion = suspicions[node]
        suspicion?.apply(change, at: time.unixNanoseconds)
        return suspicion?.isRestart == true
    }

    // MARK: What can happen

    /// - Returns: Whether the change has altered the grounds of a suspicion that lasts.
    @discardableResult
    mutating func apply(_ change: SuspicionChange, to node: NodeIdentity, at time: Timestamp) -> Bool {
        guard var suspicion = suspicions[node] else {
            suspicions[node] = PastSuspicion(change, at: time.unixNanoseconds)
            return false
        }
        let formerGrounds = suspicion.grounds
        suspicion.apply(change, at: time.unixNanoseconds)
        suspicions[node] = suspicion.isOver ? nil : suspicion
        if suspicion.lengthensWaits { stalls.note(stallIn: node.group, at: time) }
        return !suspicion.isOver && suspicion.grounds != formerGrounds
    }

    mutating func noteRestart(of node: NodeIdentity) { suspicions[node]?.noteRestart() }

    mutating func noteKnownCause(of node: NodeIdentity) { suspicions[node]?.noteKnownCause() }

    /// Takes the suspicions of a snapshot. One that is known already keeps what has happened since its beginning.
    mutating func replaceSuspicions(by present: [NodeIdentity: PastSuspicion]) {
        let former = exchange(&suspicions, with: present)
        for (node, known) in former where present[node]?.start == known.start { suspicions[node] = known }
    }
}
