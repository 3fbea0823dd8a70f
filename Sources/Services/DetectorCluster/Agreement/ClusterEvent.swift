import PhiAccrual
import PhiClient
import PhiEvents

/// An event of a cluster's feed.
package struct ClusterEvent: Sendable {
    package var message: EventMessage
    /// Nil for a hold.
    var opinions: Votes?
    /// Nil until etcd has stored it.
    var revision: Int64?

    /// A sequence is the revision times this, plus the event's place within the revision.
    package static let perRevision: UInt64 = 10_000

    /// The sequence that no event of a revision exceeds.
    package static func lastSequence(of revision: Int64) -> UInt64 {
        UInt64(clamping: revision) * perRevision + perRevision - 1
    }

    /// Whether it belongs to the present state, with which a subscriber begins.
    ///
    /// - Parameter withAmendments: Whether the subscriber wants the notices that amend verdicts, too.
    func isState(withAmendments: Bool) -> Bool {
        guard case .transition(let transition) = message else {
            return withAmendments && (message.amendsVerdicts || message.meaning == .carrierSilent)
        }
        return transition.to != .forgotten
    }

    /// That of the message, with the fields `opinions`, `revision`, and `votes`.
    package var json: [UInt8] {
        var line = message.jsonLine
        if let votes = opinions.flatMap({ try? WireJSON.encode($0) }) {
            line.begin("opinions")
            line.add(encoded: votes)
        }
        line.add("revision", ifPresent: revision)
        line.add("votes", ifPresent: opinions?.agreeing.count)
        return line.end()
    }
    private static let opinionsKey = #","opinions":"#
}

extension ClusterEvent {
    /// Nil for a deletion, and for a value that is no event.
    init?(_ version: KeyVersion) { self.init(version, needsVotes: { _ in true }) }

    /// - Parameter needsVotes: Whether to read the votes on a message. They take longer than the message itself.
    init?(_ version: KeyVersion, needsVotes: (EventMessage) -> Bool) {
        struct Added: Decodable { let opinions: Votes? }
        guard let json = version.value else { return nil }
        // The added fields follow those of the message. A label may have the same key, but no object as its value.
        let marker = Self.opinionsKey + "{"
        let end = json[...].suffix(after: marker).map { $0.startIndex - marker.utf8.count }
        let ownFields = end.map { Array(json[..<$0]) + "}".utf8 } ?? json
        guard let found = try? EventMessage(json: ownFields), found.place.sequence < Self.perRevision else {
            return nil
        }
        self.init(message: found, revision: version.revision)
        if let end, needsVotes(found) {
            opinions = try? WireJSON.decode(Added.self, from: Array("{".utf8) + json[(end + 1)...]).opinions
        }
        message.place.sequence += UInt64(clamping: version.revision) * Self.perRevision
    }
}

extension ClusterKeys {
    /// The events that a detector finds in these keys, in order. It needs no votes.
    func events(in versions: [KeyVersion], epoch: UInt64) -> [ClusterEvent] {
        let folder = feed.start
        return versions.filter { $0.key.hasPrefix(folder) }.flatMap { version in
            ClusterEvent(version, needsVotes: { _ in false }).map { [$0] }
                ?? SharedHistory.events(in: version, of: self)
        }.inOrder(epoch: epoch)
    }
}

extension [ClusterEvent] {
    /// The state that follows from the last events of all keys, which are in order. Living nodes have their present life and labels.
    func presentState(withAmendments: Bool) -> [ClusterEvent] {
        // What the later notices say, for each node that has a later event.
        var later: [NodeIdentity: [PresentLife]] = [:]
        var notices = SupersededNotices()
        var state: [ClusterEvent] = []
        for var event in reversed() {
            guard let node = event.message.node else {
                if event.isState(withAmendments: withAmendments) { state.append(event) }
                continue
            }
            if withAmendments, notices.isSuperseded(event.message, about: node) { continue }
            let isOutdated = event.message.meaning == .relabelled && later[node] != nil
            for life in (later[node] ?? []).reversed() { event.message = life.updating(event.message) }
            if let life = PresentLife(event.message) { later[node, default: []].append(life) }
            if event.message.kind == .transition, later[node] == nil { later[node] = [] }
            if !isOutdated, event.isState(withAmendments: withAmendments) { state.append(event) }
        }
        return state.reversed()
    }
}

/// Finds the notices about a silence, or about its end, that later events have superseded. It gets the events in reverse order.
private struct SupersededNotices {
    /// The nodes that have a later `heard-again` or `silent-again`.
    private var heardSince: Set<NodeIdentity> = []
    /// The nodes that have a later suspicion.
    private var suspectedSince: Set<NodeIdentity> = []

    mutating func isSuperseded(_ event: EventMessage, about node: NodeIdentity) -> Bool {
        if case .transition(let change) = event, change.to == .suspected { suspectedSince.insert(node) }
        switch event.meaning {
        case .heardAgain: return !heardSince.insert(node).inserted || suspectedSince.contains(node)
        case .silentAgain: return !heardSince.insert(node).inserted
        case .connectionClosed, .failureReported: return heardSince.contains(node)
        default: return false
        }
    }
}

/// Writes the events of one transaction, and numbers them within it.
struct EventWriter {
    private var place: EventPosition

    init(epoch: UInt64, at time: Timestamp) { place = EventPosition(epoch: epoch, sequence: 0, previous: 0, at: time) }

    var time: Timestamp { place.at }

    private mutating func nextPlace() -> EventPosition {
        place.sequence += 1
        return place
    }

    /// - Parameter evidence: The last transition of the detector that writes; nil if it does not know the node.
    mutating func transition(
        of node: NodeIdentity, from before: Verdict, to record: NodeRecord, _ motion: ClusterBallot.Motion,
        evidence: TransitionMessage?, labels: [String: String]
    ) -> [UInt8] {
        var message = evidence ?? TransitionMessage(about: node, level: motion.votes.level)
        (message.place, message.from, message.to, message.scope) = (nextPlace(), before, motion.verdict, .cluster)
        (message.incarnation, message.life, message.labels) = (record.incarnation, record.life, labels)
        if motion.verdict == .forgotten { message.cause = motion.causeOfForgetting }
        message.explanation =
            evidence.map { "\(motion.votes.sentence) \($0.explanation)" } ?? "No detector knows the node any more."
        return ClusterEvent(message: .transition(message), opinions: motion.votes).json
    }

    mutating func restart(
        of node: NodeIdentity, from old: UInt32, to record: NodeRecord, as local: LocalNode?, _ votes: Votes
    ) -> [UInt8] {
        let restart = NoticeMeaning.Restart(
            from: old, to: record.incarnation, life: record.life, overdueSeconds: local?.overdueAtRestart)
        var notice = NoticeMessage(.restarted(restart), about: node, at: nextPlace())
        notice.labels = local?.labels ?? [:]
        notice.explanation = "\(node) was started again. \(votes.sentence)"
        return ClusterEvent(message: .notice(notice), opinions: votes).json
    }

    /// - Parameter revision: The last one that the detector knows. It spreads the notices of successive transactions over the keys.
    mutating func put(_ notice: NodeNotice, after revision: Int64, in keys: ClusterKeys) -> Transaction.Operation {
        let place = nextPlace()
        let event = ClusterEvent(message: .notice(NoticeMessage(notice, at: place)))
        return .put(keys.nodeNotice(revision + Int64(place.sequence)), event.json)
    }

    mutating func put(silenceOf carrier: Carrier, in keys: ClusterKeys) -> Transaction.Operation {
        let notice = NoticeMessage(about: carrier, isSilent: true, at: nextPlace())
        return .put(keys.silenceNotice(carrier), ClusterEvent(message: .notice(notice)).json)
    }

    /// - Parameter revision: As for the notice about a node.
    mutating func put(returnOf carrier: Carrier, after revision: Int64, in keys: ClusterKeys) -> Transaction.Operation {
        let notice = NoticeMessage(about: carrier, isSilent: false, at: nextPlace())
        return .put(
            keys.nodeNotice(revision + Int64(notice.place.sequence)), ClusterEvent(message: .notice(notice)).json)
    }

    mutating func hold(_ scope: GroupName, begins: Bool, holding: Int, of detectors: Int) -> [UInt8] {
        let phase: HoldChange.Phase = begins ? .begins : .released
        var notice = NoticeMessage(.hold(phase), about: nil, at: nextPlace())
        notice.kind = .hold
        notice.group = scope.heldGroup
        notice.numbers = ["holding": Double(holding), "detectors": Double(detectors)]
        let subject = notice.group.map { "group \($0)" } ?? "all groups"
        notice.explanation =
            begins
            ? "Many nodes fell silent at once, and \(holding) of \(counted(detectors, "detector")) hold the suspicions in \(subject)."
            : "No detector holds the suspicions in \(subject) any more."
        return ClusterEvent(message: .notice(notice)).json
    }
}
