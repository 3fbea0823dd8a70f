import PhiAccrual
import PhiBinaryCoding

/// What an `IncidentTracker` keeps over a restart, and its bytes. It reads the versions 1 to 6.
///
/// Version 6 only adds the fields from `waiting` on. Without them, it writes version 5, which the older detectors of a cluster can read too.
struct SavedIncidents {
    private static let version: UInt8 = 6
    private static let savedLosses: [Incident.EndReason] = [.merged, .forgotten, .recovered, .left]

    /// A node of an open incident, or one that waits for it.
    struct Node {
        var verdict: NodeVerdict
        var pause: Incident.Pause?
        /// Its series of failures, as `Flapping` counts them.
        var failures = 0
        var longestPhase = Duration.zero
        var onset: Onset?
        var failedRun: FailedRun?
    }
    struct Open {
        var incident: Incident
        /// The version with the most nodes; nil if that is the present one.
        var largest: Incident?
        var nodes: [Node] = []
        /// The series of failures of its subject.
        var failures = 1
        var longestPhase = Duration.zero
        /// As in `Outage`.
        var losses: [Incident.EndReason: Int] = [:]
        var hasLostCause = false
        var isPartial = false
        var onset: Timestamp?
    }

    /// The level whose verdicts counted.
    var level: String?
    var lastEventTime: Timestamp?
    var closed: [Incident] = []
    var open: [Open] = []
    /// The dead nodes that have a successor, as `group/name`.
    var replaced: [String] = []
    /// By group, when a node last came back from a stall.
    var stalls: [String: Timestamp] = [:]
    /// The dead nodes that the detector has dropped before their alert was due, and the awaited stops.
    var waiting: [Node] = []
    var grace: StartGrace?
    var loops = SavedLoops()
    /// The `count` of `ShortRuns`.
    var shortRuns: UInt8 = 0

    var bytes: [UInt8] {
        var writer = BinaryWriter()
        let needsVersion6 = !waiting.isEmpty || grace != nil || !loops.isEmpty || shortRuns > 0
        writer.write(needsVersion6 ? Self.version : 5)
        writer.write(level) { $0.write($1) }
        writer.write(lastEventTime?.unixNanoseconds)
        writer.write(list: closed) { $0.write(incident: $1) }
        writer.write(list: open) { writer, open in
            writer.write(incident: open.incident)
            writer.write(list: open.nodes) { $0.write(node: $1) }
            for reason in Self.savedLosses { writer.write(open.losses[reason] ?? 0) }
            writer.write(open.hasLostCause)
            writer.write(open.failures)
            writer.write(open.longestPhase.nanoseconds)
            writer.write(open.largest) { $0.write(incident: $1) }
            writer.write(open.onset?.unixNanoseconds)
            writer.write(open.isPartial)
        }
        writer.write(list: replaced) { $0.write($1) }
        writer.write(list: stalls.sorted { $0.key < $1.key }) {
            $0.write($1.key)
            $0.write($1.value.unixNanoseconds)
        }
        guard needsVersion6 else { return writer.bytes }
        writer.write(list: waiting) { $0.write(node: $1) }
        writer.write(grace) {
            $0.write($1.began.unixNanoseconds)
            $0.write($1.lastStart.unixNanoseconds)
            $0.write($1.restarts)
        }
        writer.write(loops)
        writer.write(shortRuns)
        return writer.bytes
    }
}

extension SavedIncidents {
    /// - Parameter time: The present, which only version 1 needs.
    init(_ bytes: [UInt8], at time: Timestamp) throws(CorruptData) {
        var reader = BinaryReader(bytes)
        let version = try reader.integer(UInt8.self)
        guard (1...Self.version).contains(version) else {
            throw CorruptData("its version is \(version), and this program reads the versions up to \(Self.version)")
        }
        if try reader.bool() {
            if version == 1 { _ = try reader.integer(UInt64.self) }  // the epoch of the event log
            level = try reader.text()
        }
        if version > 1 { lastEventTime = try reader.optionalTimestamp() }
        for _ in 0..<(try reader.count(ofBytes: 4)) { closed.append(try reader.incident()) }
        for _ in 0..<(try reader.count(ofBytes: 8)) {
            var entry = Open(incident: try reader.incident())
            for _ in 0..<(try reader.count(ofBytes: 8)) {
                entry.nodes.append(version == 1 ? try reader.nodeOfVersion1(at: time) : try reader.node(of: version))
            }
            for reason in version == 1 ? Self.lossesOfVersion1 : Self.savedLosses {
                let count = try reader.tally()
                if count > 0 { entry.losses[reason] = count }
            }
            if version > 1 {
                entry.hasLostCause = try reader.bool()
                entry.failures = try reader.tally()
                entry.longestPhase = try reader.duration()
                if try reader.bool() { entry.largest = try reader.incident() }
            }
            if version > 2 { entry.onset = try reader.optionalTimestamp() }
            if version > 3 { entry.isPartial = try reader.bool() }
            open.append(entry)
        }
        for _ in 0..<(version > 3 ? try reader.count(ofBytes: 4) : 0) { replaced.append(try reader.text()) }
        for _ in 0..<(version > 4 ? try reader.count(ofBytes: 12) : 0) {
            let group = try reader.text()
            stalls[group] = Timestamp(unixNanoseconds: try reader.integer())
        }
        for _ in 0..<(version > 5 ? try reader.count(ofBytes: 8) : 0) { waiting.append(try reader.node(of: version)) }
        if version > 5, let began = try reader.optionalTimestamp() {
            let lastStart = Timestamp(unixNanoseconds: try reader.integer())
            grace = StartGrace(began: began, lastStart: lastStart, restarts: try reader.integer())
        }
        if version > 5 {
            loops = try SavedLoops(from: &reader)
            shortRuns = try reader.integer()
        }
        guard reader.isAtEnd else { throw CorruptData("it has bytes after its end") }
    }
}

extension SavedIncidents.Open {
    init(_ incident: Incident, in book: IncidentBook, _ troubles: NodeTroubles, at moment: Moment) {
        self.init(incident: incident)
        let subject = Subject(of: incident)
        let flapping = book.flapping[subject]
        largest = book.largestVersion(about: subject).flatMap {
            $0.summary == incident.summary && $0.count == incident.count ? nil : $0
        }
        failures = flapping?.failures ?? 1
        longestPhase = flapping?.longestPhase ?? .zero
        let outage = Outage.Cause(subject).flatMap { troubles.outages.table.outages[$0] }
        losses = outage?.losses ?? [:]
        hasLostCause = outage?.hasLostCause ?? false
        onset = outage?.onset
        isPartial = outage?.isPartial ?? false
        let stops = incident.kind == .group ? troubles.fleet.stops.awaited[incident.subject]?.keys.sorted() : nil
        nodes = (outage?.members.sorted() ?? stops ?? troubles.unstable.members(of: subject)).map {
            troubles.saved($0, at: moment)
        }
    }
}

extension IncidentTracker {
    /// The suspicions of the nodes that are down in what `saved` has given, and the level that counted.
    package static func suspicions(savedIn bytes: [UInt8], at time: Timestamp) throws(CorruptData) -> (
        nodes: [NodeVerdict], level: String?
    ) {
        let saved = try SavedIncidents(bytes, at: time)
        let outages = saved.open.filter { $0.incident.kind == .node || $0.incident.kind == .domain }
        return (outages.flatMap { $0.nodes.map(\.verdict) }, saved.level)
    }
}

extension NodeTroubles {
    var savedReplacements: [String] { replacements.replaced.map(\.description).sorted() }

    fileprivate func saved(_ slot: Slot, at moment: Moment) -> SavedIncidents.Node {
        let node = fleet[slot]
        var verdict = NodeVerdict(
            node.identity, node.verdict, since: node.since, cause: node.cause?.rawValue, labels: node.labels)
        verdict.failure = node.failure
        // An awaited stop has its time to return in place of a timeout, and no other node of that cause has a timeout.
        verdict.timeout = node.isStopped ? .zero : .nanoseconds(node.timeout)
        if let deadline = fleet.stops.deadline(of: slot, in: node.identity.group) {
            verdict.timeout = max(.nanoseconds(1), deadline - moment.instant(of: node.since))
        }
        let series = fleet.flapping[slot]
        return SavedIncidents.Node(
            verdict: verdict, pause: pause(of: slot, at: moment), failures: series?.savedFailures ?? 0,
            longestPhase: series?.longestPhase ?? .zero, onset: fleet.onsets[slot], failedRun: fleet.failedRuns[slot])
    }

    /// The dropped nodes that are down, and the awaited stops, as far as none of these incidents has them.
    func waiting(for open: [SavedIncidents.Open], _ moment: Moment) -> [SavedIncidents.Node] {
        guard dropped.count > 0 || !fleet.stops.awaited.isEmpty else { return [] }
        let alerted = Set(open.lazy.filter { $0.incident.kind != .unstable }.flatMap(\.nodes).map(\.verdict.node))
        let down = dropped.keysInOrder.compactMap { fleet.slots[$0] }.filter { fleet[$0].isSuspected }
        // The stops in a group that has a node need no memory: a later stop of that node is awaited in any case.
        let stops = fleet.stops.awaited.values.flatMap(\.keys).filter {
            fleet[$0].cause == .proberStopped || fleet.groups[fleet[$0].identity.group]?.heard == 0
        }
        return (down + stops.sorted()).filter { !alerted.contains(fleet[$0].identity) }.map { saved($0, at: moment) }
    }

    /// - Returns: False if the node is no awaited stop.
    @discardableResult
    mutating func restore(stop node: SavedIncidents.Node, at moment: Moment) -> Bool {
        var stop = node.verdict
        stop.verdict = .left
        guard stop.isStop, stop.timeout > .zero else { return false }
        stop.timeToReturn = exchange(&stop.timeout, with: .zero)
        set(stop, followsFirstLevel: false, at: moment.now)
        if let kept = node.pause { pause(stop.node, kept, at: moment) }
        return true
    }

    mutating func restore(waiting nodes: [SavedIncidents.Node], at moment: Moment) {
        for node in nodes where self[node.verdict.node]?.isDown != true {
            if restore(stop: node, at: moment) { continue }
            setDropped(node.verdict, at: moment.now)
            guard let slot = fleet.slots[node.verdict.node] else { continue }
            fleet.onsets[slot] = node.onset
            fleet.failedRuns[slot] = node.failedRun
            if let kept = node.pause { pause(node.verdict.node, kept, at: moment) }
        }
    }

    mutating func restore(replaced names: [String], at now: Instant) {
        replacements.replaced.formUnion(names.compactMap { try? NodeIdentity(writtenAs: $0) })
        change(settings, at: now)
    }

    /// - Returns: False if it has no valid subject, or one of its nodes is in another outage.
    mutating func restore(outage open: SavedIncidents.Open, savedAt time: Timestamp, at moment: Moment) -> Bool {
        guard let cause = Outage.Cause(Subject(of: open.incident)) else { return false }
        var outage = Outage(cause, since: open.onset ?? open.incident.began, at: moment.now)
        // The carrier counts as silent until the detector says otherwise.
        let carrier = open.hasLostCause ? nil : cause.carrier
        if let carrier { note(carrier, isSilent: true, at: moment.now) }
        let address = SharedAddress(subject: open.incident.subject, ofNodesWith: open.nodes.map(\.verdict.labels))
        for var node in open.nodes {
            node.verdict.address = address
            node.verdict.carrier = carrier?.description
            outage.members.insert(restore(node, isDown: true, at: moment))
        }
        outage.losses = open.losses
        outage.hasLostCause = open.hasLostCause
        outage.isPartial = open.isPartial
        // The nodes that appeared before the save have not replaced these.
        for slot in outage.members.sorted() where fleet.failedRuns[slot] == nil {
            replacements.noteDeath(of: slot, lastHeard: time, appeared: time, in: fleet)
        }
        guard outages.restore(outage, in: fleet) else { return false }
        for slot in outage.members.sorted() { noteOpening(of: slot, at: moment.now) }
        return true
    }
}

extension BinaryWriter {
    fileprivate mutating func write<Element>(list: [Element], _ body: (inout BinaryWriter, Element) -> Void) {
        write(UInt32(clamping: list.count))
        for element in list { body(&self, element) }
    }

    /// The line about machines is left out, because a restart forgets their answers.
    fileprivate mutating func write(incident: Incident) {
        var stored = incident
        stored.host = nil
        write(bytes: (try? WireJSON.encode(stored)) ?? [])
    }

    fileprivate mutating func write(node: SavedIncidents.Node) {
        let verdict = node.verdict
        write(verdict.node.group)
        write(verdict.node.name)
        write(verdict.since.unixNanoseconds)
        write(verdict.cause ?? "")
        write(list: verdict.labels.sorted { $0.key < $1.key }) {
            $0.write($1.key)
            $0.write($1.value)
        }
        write(verdict.failure) { $0.write($1) }
        write(verdict.timeout.nanoseconds)
        write(node.pause) {
            $0.write($1.until.unixNanoseconds)
            $0.write($1.reason)
        }
        write(node.failures)
        write(node.longestPhase.nanoseconds)
        write(node.onset) { $0.write($1) }
        write(node.failedRun) { $0.write($1) }
        write(node.failedRun?.output) { $0.write($1) }
    }
}

extension BinaryReader {
    fileprivate mutating func incident() throws(CorruptData) -> Incident {
        let json = try bytes()
        guard let incident = try? WireJSON.decode(Incident.self, from: json) else {
            throw CorruptData("an incident in it is not valid JSON of this version")
        }
        return incident
    }

    mutating func optionalTimestamp() throws(CorruptData) -> Timestamp? {
        try bool() ? Timestamp(unixNanoseconds: try integer()) : nil
    }

    fileprivate mutating func duration() throws(CorruptData) -> Duration {
        .nanoseconds(try integer(Int64.self, in: 0 ... .max / 4))
    }

    /// The part of a node that all versions have.
    mutating func verdict() throws(CorruptData) -> NodeVerdict {
        let group = try text()
        let name = try text()
        guard let node = try? NodeIdentity(group: group, name: name) else {
            throw CorruptData("a node in it has an invalid name")
        }
        let since = Timestamp(unixNanoseconds: try integer())
        var verdict = NodeVerdict(node, .suspected, since: since, cause: try text())
        for _ in 0..<(try count(ofBytes: 8)) {
            let name = try text()
            verdict.labels[name] = try text()
        }
        return verdict
    }

    fileprivate mutating func node(of version: UInt8) throws(CorruptData) -> SavedIncidents.Node {
        var node = SavedIncidents.Node(verdict: try verdict())
        if try bool() { node.verdict.failure = try text() }
        node.verdict.timeout = try duration()
        if let end = try optionalTimestamp() { node.pause = Incident.Pause(until: end, reason: try text()) }
        node.failures = try tally()
        node.longestPhase = try duration()
        guard version > 2 else { return node }
        if try bool() { node.onset = try Onset(from: &self) }
        if try bool() { node.failedRun = try FailedRun(from: &self) }
        if version > 3, try bool() {
            let output = try text()
            node.failedRun?.output = output
        }
        return node
    }
}
