import HeartbeatProtocol

/// A message for people, without markup.
struct Text: Hashable, Sendable {
    /// In ASCII, and without anything that a node has chosen.
    let title: String
    let body: String
    /// Whether it says that something needs a person.
    let isAlarm: Bool
    let isRecovery: Bool

    private static let maxLines = 10
    /// ntfy takes a body of more than 4,096 bytes for an attachment.
    private static let maxBytes = 3800

    init(_ changes: [Message]) {
        let firing = changes.filter { $0.phase == .firing }
        isAlarm = !firing.isEmpty
        isRecovery = changes.allSatisfy { $0.incident.endReason == .recovered }
        if let change = changes.first, changes.count == 1 {
            title = "Phi: incident \(change.word)"
            let lines = [change.incident.summary.escapingControls, change.incident.nodeList, change.incident.times]
            body = lines.compactMap(\.self).map { $0.cut(toBytes: Self.maxBytes / 3) }.joined(separator: "\n")
            return
        }
        let counts = Dictionary(grouping: changes, by: \.word).sorted { $0.key < $1.key }
        title = "Phi: \(changes.count) incidents (\(counts.map { "\($1.count) \($0)" }.joined(separator: ", ")))"
        let ordered = firing + changes.filter { $0.phase != .firing }
        let lines = ordered.prefix(Self.maxLines).map {
            "\($0.word): \($0.incident.summary.escapingControls)".cut(toBytes: Self.maxBytes / (Self.maxLines + 1))
        }
        let rest = changes.count - lines.count
        body = (lines + (rest > 0 ? ["and \(rest) more: see 'phi incidents'"] : [])).joined(separator: "\n")
    }
}

extension Message {
    /// Only an incident whose trouble is over is called resolved.
    fileprivate var word: String {
        switch phase {
        case .firing: step == .opened ? "opened" : "changed"
        case .silenced: "silenced"
        case .ended: incident.endReason == .recovered ? "resolved" : "closed"
        }
    }
}

extension Incident {
    /// Nil if the summary names its only node.
    var nodeList: String? {
        guard !nodes.isEmpty, nodes != [subject] else { return nil }
        let named = nodes.prefix(8)
        let rest = count > named.count ? ", and \(count - named.count) more" : ""
        return "Nodes: \(named.joined(separator: ", ").escapingControls)\(rest)"
    }

    /// A message may arrive long after its event.
    fileprivate var times: String {
        func text(_ time: Timestamp) -> String { String(time.description.prefix(19)).replacing("T", with: " ") }
        return ended.map { "From \(text(began)) to \(text($0)) UTC" } ?? "Since \(text(began)) UTC"
    }
}

extension String {
    /// With an ellipsis if it is longer.
    func cut(toBytes limit: Int) -> String {
        guard utf8.count > limit else { return self }
        var size = "…".utf8.count
        let head = unicodeScalars.prefix { scalar in
            size += scalar.utf8.count
            return size <= limit
        }
        return String(head) + "…"
    }
}
