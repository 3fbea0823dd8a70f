import PhiAccrual
import PhiBinaryCoding
import PhiEvents

/// What the detector has shown of a node. With what it has learned of the node, that is enough to restore the node without any event.
///
/// A change of the facts has the same type, and contains only what is new.
package struct NodeFacts: Hashable, Sendable {
    /// The present verdict at one level. Times are Unix nanoseconds.
    package struct LevelVerdict: Hashable, Sendable {
        package var level: String
        package var verdict: Verdict
        /// The event log that has published the verdict last.
        package var epoch: UInt64
        package var since: Int64
        /// When the level gave its first verdict on the node; nil in a change that is not that first one.
        package var watchedSince: Int64?
        package var incarnation: UInt32
        /// The level's timeout at that time, in nanoseconds; nil if it had none.
        package var timeout: Int64?
        /// Nil while the node is up, because its heartbeats then go on without an event.
        package var lastHeard: Int64?
        /// What the node or its prober has reported as the reason for a suspicion.
        package var failure: String?
    }

    /// Levels that were renamed leave their verdicts behind. A detector has at most half as many at one time.
    private static let maxLevels = 16

    package let key: NodeKey
    package let node: NodeIdentity
    /// Nil in a change that leaves the labels as they are.
    package var labels: [String: String]?
    /// The newest verdict is the last one.
    package private(set) var verdicts: [LevelVerdict] = []
    package private(set) var isJob = false
    /// Whether the node was ever restarted or relabelled without a transition. Its last transitions may then be out of date.
    private(set) var isAmended = false

    package init(of node: NodeIdentity, labels: [String: String]?) {
        key = NodeKey(of: node)
        self.node = node
        self.labels = labels
    }

    /// The change that an event makes. Nil if the event changes no facts, or forgets its node.
    package init?(shownBy event: EventMessage) {
        guard let node = event.node else { return nil }
        self.init(of: node, labels: event.labels)
        switch event {
        case .transition(let transition):
            guard transition.to != .forgotten else { return nil }
            verdicts = [LevelVerdict(transition)]
            isJob = transition.isJob
        case .notice(let notice):
            guard notice.meaning.isAboutPresentLife else { return nil }
            isAmended = true
        }
    }

    package subscript(level: String) -> LevelVerdict? { verdicts.first { $0.level.utf8.elementsEqual(level.utf8) } }

    /// Applying a series of changes for a second time gives the same facts again.
    package mutating func apply(_ change: NodeFacts) {
        labels = change.labels ?? labels
        isAmended = isAmended || change.isAmended
        if !change.verdicts.isEmpty { isJob = change.isJob }
        for var verdict in change.verdicts {
            if let index = verdicts.firstIndex(where: { $0.level.utf8.elementsEqual(verdict.level.utf8) }) {
                verdict = verdicts.remove(at: index).followed(by: verdict)
            }
            verdicts.append(verdict)
        }
        verdicts.removeFirst(max(0, verdicts.count - Self.maxLevels))
    }

    mutating func suspect(at level: String, since time: Int64) {
        guard !isJob, var suspicion = self[level], suspicion.verdict.isUp, suspicion.since < time else { return }
        suspicion.verdict = .suspected
        suspicion.since = time
        var change = NodeFacts(of: node, labels: nil)
        change.verdicts = [suspicion]
        apply(change)
    }
}

extension NodeFacts.LevelVerdict {
    fileprivate init(_ transition: TransitionMessage) {
        let time = transition.place.at.unixNanoseconds
        level = transition.level
        verdict = transition.to
        epoch = transition.place.epoch
        since = time
        watchedSince = transition.from == .new ? time : nil
        incarnation = transition.incarnation
        timeout = transition.threshold.seconds.map { Int64(saturating: $0 * 1e9) }
        failure = transition.failure
        if verdict == .left { lastHeard = time }
        if verdict == .suspected {
            lastHeard = time.subtractingSaturated(Int64(saturating: transition.silenceSeconds * 1e9))
        }
    }

    /// A new log repeats each verdict. That changes neither its beginning nor its evidence.
    fileprivate func followed(by next: Self) -> Self {
        var result = next.verdict == verdict ? self : next
        result.epoch = next.epoch
        result.watchedSince = watchedSince ?? next.watchedSince
        return result
    }
}

extension NodeFacts {
    /// Finds the facts in the last event of each topic. Up to schema 6, only the events had them. They also replace damaged facts.
    ///
    /// - Parameter followsEarlierLog: Whether the history has events from before the log.
    static func derived(from lastEvents: [PackedEvent], followsEarlierLog: Bool) -> [NodeKey: NodeFacts] {
        var nodes: [NodeKey: NodeFacts] = [:]
        for packed in lastEvents {
            guard let event = try? EventMessage(packed.unpacked), let node = event.node else { continue }
            // Any notice has the labels of its time, but some kinds had none before version 0.6.
            guard
                var change = NodeFacts(shownBy: event)
                    ?? (event.labels.isEmpty ? nil : NodeFacts(of: node, labels: event.labels))
            else { continue }
            if case .transition(let transition) = event {
                change.verdicts[0].watchedSince = estimatedStart(of: transition, followsEarlierLog: followsEarlierLog)
            } else {
                change.isAmended = true
            }
            nodes[change.key, default: change].apply(change)
        }
        return nodes
    }

    /// A node that is first heard in the first minute of a log was probably watched in the log before, since its own start.
    private static func estimatedStart(of transition: TransitionMessage, followsEarlierLog: Bool) -> Int64 {
        let time = transition.place.at.unixNanoseconds
        let isFirstTrust = transition.to.isUp && (transition.from == .new || transition.from == .learning)
        let isEarly = time / 1_000_000 - 60_000 < Int64(clamping: transition.place.epoch)
        guard followsEarlierLog, isFirstTrust, isEarly, transition.incarnation > 0 else { return time }
        return min(time, Int64(transition.incarnation) * 1_000_000_000)
    }
}

extension NodeFacts: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(key)
        writer.write(node)
        writer.write(labels) { writer, labels in
            writer.write(UInt32(labels.count))
            for (name, value) in labels.sorted(by: { $0.key < $1.key }) {
                writer.write(name)
                writer.write(value)
            }
        }
        writer.write(isJob)
        writer.write(isAmended)
        writer.write(UInt8(verdicts.count))
        for verdict in verdicts { writer.write(verdict) }
    }

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        key = try reader.state()
        node = try reader.state()
        if try reader.bool() {
            var labels: [String: String] = [:]
            for _ in 0..<(try reader.count(ofBytes: 8)) {
                let name = try reader.text()
                labels[name] = try reader.text()
            }
            self.labels = labels
        }
        isJob = try reader.bool()
        isAmended = try reader.bool()
        for _ in 0..<(try reader.integer(in: 0...UInt8(Self.maxLevels))) { verdicts.append(try reader.state()) }
    }
}

extension NodeFacts.LevelVerdict: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(level)
        writer.write(EventBlock.code(of: verdict))
        writer.write(epoch)
        writer.write(since)
        writer.write(watchedSince)
        writer.write(incarnation)
        writer.write(timeout)
        writer.write(lastHeard)
        writer.write(failure) { $0.write($1) }
    }

    package init(from reader: inout BinaryReader) throws(CorruptData) {
        level = try reader.text()
        guard let verdict = try EventBlock.verdict(from: &reader) else { throw CorruptData("a level has no verdict") }
        self.verdict = verdict
        epoch = try reader.integer()
        since = try reader.integer()
        watchedSince = try reader.bool() ? reader.integer(Int64.self) : nil
        incarnation = try reader.integer()
        timeout = try reader.bool() ? reader.integer(Int64.self) : nil
        lastHeard = try reader.bool() ? reader.integer(Int64.self) : nil
        failure = try reader.bool() ? reader.text() : nil
    }
}
