/// One cause that needs a person: a node that is down, a rack, a group with too few nodes.
///
/// Its JSON keys are an interface. Its size is bounded, however many nodes it has.
public struct Incident: Hashable, Sendable {
    package static let maxNamedNodes = 100
    package static let maxRuns = 20

    package enum Kind: String, Hashable, Sendable, CaseIterable {
        /// A node stays suspected. Nodes that name it as their `parent` belong to it.
        case node
        /// Several nodes with a label value, of a group, or of the whole fleet are down together.
        case domain
        /// A group has fewer trusted nodes than its `min_trusted`.
        case group
        /// Nodes restart or flap again and again.
        case unstable
        /// The observer cannot judge.
        case blind
    }

    /// Why an incident ended. Only `recovered` says that the trouble is over.
    package enum EndReason: String, Hashable, Sendable, CaseIterable {
        case recovered
        /// Its nodes said goodbye.
        case left
        /// Its nodes are no longer watched.
        case forgotten
        /// Its nodes are still down, and belong to other incidents.
        case merged
        /// The setting that it rested on was changed.
        case reconfigured
    }

    /// The pause that silences an incident.
    package struct Pause: Hashable, Sendable {
        package var until = Timestamp(unixNanoseconds: 0)
        /// Why it was set, and by whom, as the operator's command has put it. It may be empty.
        package var reason = ""

        package init() {}
        package init(until: Timestamp, reason: String) {
            self.until = until
            self.reason = reason
        }
    }

    /// The kind and 16 hexadecimal digits, such as `node-5f0c9a7be3d1a246`. It depends on no label.
    public package(set) var id = ""
    /// What happens, in one sentence without a full stop; at the end, how it ended.
    public package(set) var summary = ""
    /// When the trouble began, which is before the incident opened.
    public package(set) var began = Timestamp(unixNanoseconds: 0)
    /// Nil while it is open.
    public package(set) var ended: Timestamp?
    /// Number of its nodes. At the end, the most that it had at once.
    public package(set) var count = 0
    /// The first 100 of them, as `group/name`.
    public package(set) var nodes: [String] = []
    /// Whether a pause covers it, so that nobody needs to act.
    public package(set) var isSilenced = false

    package var kind = Kind.node
    /// Counts its published versions, from 1.
    package var revision = 1
    package var endReason: EndReason?
    /// At the end, the summary of the version that had the most nodes. Nil while it is open, and if version 0.3 ended it.
    package var cause: String?
    /// While it is silenced, the pause that ends first.
    package var pause: Pause?
    /// What it is about, for its whole life: `db/db-1`, `rack=2`, a group, `all`, or a cause of blindness.
    package var subject = ""
    /// The group that it is about; nil if it may have nodes of several. Fixed for its life.
    package var group: String?
    /// The name of the node that it is about, within that group. Fixed for its life.
    package var node: String?
    /// For each of its jobs, one line that says what went wrong, the newest first. A job that the summary describes has none.
    package var runs: [String] = []
    /// Those in its summary, its cause, and its runs.
    package var times = NamedTimes()
    /// What its failed jobs have printed, each after a line with the name of the job. Equal texts appear once.
    package var outputs: [String] = []
    /// One sentence that says whether the machines of its nodes still answer; nil if that is not known.
    package var host: String?
    /// Who was told. Only the open incidents in a detector's answers have it, and only if the detector has receivers.
    package var receipts: Receipts?
    /// With `receipts`, up to 100 nodes that no receiver selects, if it selects others.
    package var unselected: [String] = []
    /// The labels that all its nodes have.
    package var labels: [String: String] = [:]
    /// The groups of all nodes that it ever had. Empty if there are none, or too many to list.
    package var groups: [String] = []
    /// By name, the label values of all nodes that it ever had. An empty list stands for too many values, and the name `*` for too
    /// many names.
    package var labelValues: [String: [String]] = [:]

    package init() {}

    /// Whether the two differ in more than `host`. That line goes along with other news, and is never the reason for a message.
    package func differs(from other: Incident) -> Bool {
        var other = other
        other.host = host
        return self != other
    }

    package mutating func advanceRevision() { revision = min(revision, .max - 1) + 1 }

    /// The end of this version. It keeps the nodes, and its present summary becomes the cause.
    package func ended(_ reason: EndReason, summary: String, at time: Timestamp) -> Incident {
        var end = self
        end.advanceRevision()
        end.ended = max(time, began)
        end.endReason = reason
        end.cause = self.summary
        end.summary = summary
        end.pause = nil
        end.outputs = []
        end.host = nil
        return end
    }
}

/// A published version of an incident.
package struct IncidentChange: Hashable, Sendable {
    package enum Step: String, Hashable, Sendable, CaseIterable {
        case opened, changed, closed

        /// The code of its notice.
        package var code: String { "incident-\(rawValue)" }
    }
    package var step: Step
    package var incident: Incident

    package init(_ step: Step, _ incident: Incident) { (self.step, self.incident) = (step, incident) }
}

extension EventMessage {
    /// The notice names no node, so that it never outlasts a forgotten one in the event log.
    ///
    /// - Parameter place: Returns the position of an event with this topic.
    package init(_ change: IncidentChange, at place: (FeedTopic) -> EventPosition) {
        var notice = NoticeMessage()
        notice.meaning = .incident(change.step)
        notice.group = change.incident.group
        notice.incident = change.incident
        notice.numbers = ["count": Double(change.incident.count)]
        notice.explanation = "Incident \(change.step.rawValue): \(change.incident.summary)."
        notice.place = place(notice.topic)
        self = .notice(notice)
    }
}

extension Incident: JSONObject, Codable {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("began", &began)
        try fields.field("cause", &cause)
        try fields.field("count", &count)
        try fields.field("end_reason", &endReason)
        try fields.field("ended", &ended)
        try fields.field("group", &group)
        try fields.field("groups", &groups)
        if host != nil || Fields.isReading { try fields.field("host", &host) }
        try fields.field("id", &id)
        try fields.field("kind", &kind)
        try fields.field("label_values", &labelValues)
        try fields.field("labels", &labels)
        try fields.field("node", &node)
        try fields.field("nodes", &nodes)
        var listedOutputs = outputs.isEmpty ? nil : outputs
        if listedOutputs != nil || Fields.isReading { try fields.field("outputs", &listedOutputs) }
        outputs = listedOutputs ?? []
        try fields.field("pause", &pause)
        if receipts != nil || Fields.isReading { try fields.field("receivers", &receipts) }
        try fields.field("revision", &revision)
        var listedRuns = runs.isEmpty ? nil : runs
        if listedRuns != nil || Fields.isReading { try fields.field("runs", &listedRuns) }
        runs = listedRuns ?? []
        try fields.field("silenced", &isSilenced)
        try fields.field("subject", &subject)
        try fields.field("summary", &summary)
        var listedNodes = unselected.isEmpty ? nil : unselected
        if listedNodes != nil || Fields.isReading { try fields.field("unselected", &listedNodes) }
        unselected = listedNodes ?? []
    }

    public func encode(to encoder: any Encoder) throws { try JSONFieldEncoder.encode(self, to: encoder) }
    public init(from decoder: any Decoder) throws {
        self = try JSONFieldReader.read(from: decoder.container(keyedBy: JSONFieldKey.self))
    }
}

extension Incident.Pause: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("reason", &reason)
        try fields.field("until", &until)
    }
}

extension Incident.Kind: JSONScalar {}
extension Incident.EndReason: JSONScalar {}
extension [String]: JSONWritable, JSONScalar { package func write(to line: inout JSONLine) { line.add(self) } }

extension EventMessage {
    /// Nil unless it is the notice that an incident has ended.
    package var closedIncident: Incident? {
        guard case .notice(let notice) = self, notice.incident?.ended != nil else { return nil }
        return notice.incident
    }
}
