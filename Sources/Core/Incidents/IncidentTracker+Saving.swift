import BinaryCoding
import PhiAccrual

extension IncidentTracker {
    private static let version: UInt8 = 1

    /// The open incidents with their nodes, and the recently closed ones. A snapshot supplies the rest after a restart.
    package var saved: [UInt8] {
        var writer = BinaryWriter()
        writer.write(Self.version)
        writer.write(source) {
            $0.write($1.epoch)
            $0.write($1.level)
        }
        writer.write(list: book.closed) { $0.write(incident: $1) }
        writer.write(list: book.tickets.compactMap { ticket in book[ticket].map { (ticket, $0) } }) { writer, entry in
            writer.write(incident: entry.1)
            writer.write(list: savedNodes(of: entry.0)) { $0.write($1) }
            for reason in Outage.lossesOfDeadNodes { writer.write(outages.outages[entry.0]?.losses[reason] ?? 0) }
        }
        return writer.bytes
    }

    /// Continues the incidents of an earlier run, with their ids and beginnings. Apply a snapshot next.
    package init(_ settings: IncidentSettings, firstLevel: String, restoring bytes: [UInt8], at now: Instant)
        throws(CorruptData)
    {
        self.init(settings, firstLevel: firstLevel)
        self.now = now
        var reader = BinaryReader(bytes)
        let version = try reader.integer(UInt8.self)
        guard version == Self.version else {
            throw CorruptData("its version is \(version), and this program reads version \(Self.version)")
        }
        if try reader.bool() { source = (try reader.integer(), try reader.text()) }
        for _ in 0..<(try reader.count(ofBytes: 4)) { book.restore(closed: try reader.incident()) }
        for _ in 0..<(try reader.count(ofBytes: 8)) {
            let incident = try reader.incident()
            var nodes: [SavedNode] = []
            for _ in 0..<(try reader.count(ofBytes: 8)) { nodes.append(try reader.state()) }
            var losses: [Incident.EndReason: Int] = [:]
            for reason in Outage.lossesOfDeadNodes { losses[reason] = try reader.tally() }
            guard restore(incident, nodes, losses: losses.filter { $0.value > 0 }, at: now) else {
                throw CorruptData("two incidents in it have the same subject or node, or one has no valid subject")
            }
        }
        guard reader.isAtEnd else { throw CorruptData("it has bytes after its end") }
    }

    private func savedNodes(of ticket: IncidentBook.Ticket) -> [SavedNode] {
        let down = outages.outages[ticket]?.members.sorted()
        return (down ?? unstable.members(of: ticket).compactMap { fleet.slots[$0] }).map { slot in
            let node = fleet[slot]
            let history = down == nil ? unstable.histories[node.identity] : nil
            return SavedNode(
                verdict: NodeVerdict(
                    node.identity, down == nil ? .learning : .suspected, since: node.since, cause: node.cause?.rawValue,
                    labels: history?.labels ?? node.labels),
                pause: pauses[node.identity].map { $0 - now }, wait: vanished[node.identity].map { $0 - now },
                history: history)
        }
    }

    private mutating func restore(
        _ incident: Incident, _ nodes: [SavedNode], losses: [Incident.EndReason: Int], at now: Instant
    ) -> Bool {
        let ticket = book.newTicket()
        book.restore(incident, as: ticket)
        let isOutage = incident.kind == .node || incident.kind == .domain
        guard nodes.allSatisfy({ isOutage ? $0.history == nil : incident.kind == .unstable && $0.history != nil })
        else {
            return false
        }
        let slots = nodes.map { node in
            let identity = node.verdict.node
            defer { setPause(of: identity, until: node.pause.map { now + $0 }) }
            vanished[identity] = node.wait.map { now + $0 }
            // An unstable node may be down as well.
            if !isOutage, let slot = fleet.slots[identity] { return slot }
            return fleet.set(node.verdict, isPaused: false, under: settings, at: now)
        }
        switch incident.kind {
        case .node:
            return incident.identity.map { outages.restore(.node($0), slots, losses: losses, as: ticket, at: now) }
                ?? false
        case .domain:
            return outages.restore(
                .domain(fleet.domains.retain(Domains.Key(of: incident))), slots, losses: losses, as: ticket, at: now)
        case .group: return shortages.restore(incident.subject, as: ticket)
        case .unstable:
            let members = nodes.compactMap { node in node.history.map { (node.verdict.node, $0) } }
            return unstable.restore(incident, members, as: ticket, at: now)
        case .blind: return blindSpots.restore(incident, as: ticket, at: now)
        }
    }
}

/// A node of an open incident.
private struct SavedNode {
    var verdict: NodeVerdict
    /// The time that is left of its pause.
    var pause: Duration?
    /// The time that is left of the wait for a verdict, if the detector has none.
    var wait: Duration?
    /// Of an unstable node. Without it, the node is down.
    var history: UnstableNodes.History?
}

extension SavedNode: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(verdict.node.group)
        writer.write(verdict.node.name)
        writer.write(verdict.since.unixNanoseconds)
        writer.write(verdict.cause ?? "")
        writer.write(list: verdict.labels.sorted { $0.key < $1.key }) {
            $0.write($1.key)
            $0.write($1.value)
        }
        writer.write(pause?.nanoseconds)
        writer.write(wait?.nanoseconds)
        writer.write(history) { writer, history in
            for series in [history.restarts, history.flaps] {
                writer.write(series.count)
                writer.write(series.span.nanoseconds)
            }
        }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        let (group, name) = (try reader.text(), try reader.text())
        guard let node = try? NodeIdentity(group: group, name: name) else {
            throw CorruptData("a node in it has an invalid name")
        }
        let since = Timestamp(unixNanoseconds: try reader.integer())
        verdict = NodeVerdict(node, .suspected, since: since, cause: try reader.text())
        for _ in 0..<(try reader.count(ofBytes: 8)) {
            let name = try reader.text()
            verdict.labels[name] = try reader.text()
        }
        if try reader.bool() { pause = .nanoseconds(try reader.integer(Int64.self)) }
        if try reader.bool() { wait = .nanoseconds(try reader.integer(Int64.self)) }
        guard try reader.bool() else { return }
        var history = UnstableNodes.History()
        history.restarts = try reader.series()
        history.flaps = try reader.series()
        history.labels = verdict.labels
        self.history = history
        verdict.verdict = .learning
    }
}

extension BinaryWriter {
    fileprivate mutating func write<Element>(list: [Element], _ body: (inout BinaryWriter, Element) -> Void) {
        write(UInt32(clamping: list.count))
        for element in list { body(&self, element) }
    }

    fileprivate mutating func write(incident: Incident) { write(bytes: (try? WireJSON.encode(incident)) ?? []) }
}

extension BinaryReader {
    fileprivate mutating func incident() throws(CorruptData) -> Incident {
        let json = try bytes()
        guard let incident = try? WireJSON.decode(Incident.self, from: json) else {
            throw CorruptData("an incident in it is not valid JSON of this version")
        }
        return incident
    }

    fileprivate mutating func series() throws(CorruptData) -> UnstableNodes.Series {
        UnstableNodes.Series(count: try tally(), span: .nanoseconds(try integer(Int64.self, in: 0 ... .max)))
    }
}
