import PhiEvents

/// The part of an `Alert` that outlasts a restart.
struct AlertRecord: Hashable, Sendable {
    struct Acknowledgement: Codable, Hashable, Sendable {
        /// Nil after an attempt to send another phase, which may have arrived.
        var phase: Alert.Phase?
        var revision: Int
        var count: Int
    }
    /// The last open version, as the receiver sees it.
    var incident: Incident
    var end: Incident?
    /// Whether anything was sent. It may have arrived without an acknowledgement.
    var wasSent = false
    var acknowledged: Acknowledgement?
    /// The group of its nodes, if the receiver gets one alert for each group.
    var group: String?
    /// As in `Alert.ID`; nil in a record before version 4.
    var node: String?
    /// Nil before its first message, and for a receiver that keeps no alerts.
    var key: AlertKey?
    /// A hash of the alert's nodes, which shows after a restart whether they have changed. Nil in a record of version 1.
    var digest: UInt64?
    var severity = 0
    /// Whether it has a node, or a severity, that the receiver has not acknowledged.
    var hasNews = false
    /// The gravest reason for which a node has left it.
    var loss: Incident.EndReason?
    /// The keys of its nodes, while it goes on firing after a wider incident has taken them.
    var takenOverNodes: [UInt64]?
    /// An earlier version that had more nodes. The end repeats these nodes, and not only the one that came back last.
    var largest: Incident?
    /// The version in the first attempt to open it, until that is acknowledged. Only for a receiver that deduplicates.
    var opening: Incident?
    /// When `incident` got its revision; nil for the first one.
    var changed: Timestamp?
    /// As in `Message`.
    var thread: String?
    /// When the receiver last acknowledged a message or a reminder about it; nil in a record before version 3.
    var toldAt: Timestamp?

    var id: Alert.ID { Alert.ID(incident: incident.id, group: group, node: node).sent(under: key) }
    /// The kind and the subject under which the receiver knows it.
    var topicInKey: String { node.map { "\(Incident.Kind.node.rawValue)/\(group ?? "")/\($0)" } ?? incident.topicInKey }
    var phase: Alert.Phase { end == nil ? Alert.Phase(of: incident) : .ended }
    /// Whether the receiver lacks its phase. A silenced incident is news only to a receiver that may know it.
    var isPending: Bool { acknowledged?.phase != phase && (wasSent || phase != .silenced) }

    /// The record for a receiver whose address has changed, and that may not know an open alert.
    var atNewAddress: AlertRecord {
        guard phase == .firing else { return self }
        var record = self
        record.acknowledged = nil
        record.opening = nil
        record.thread = nil
        return record
    }

    mutating func noteAttempt() {
        wasSent = true
        if isPending { acknowledged?.phase = nil }
    }

    mutating func noteLoss(_ reason: Incident.EndReason?) {
        // One node that is still dead forbids to claim a recovery.
        let gravestFirst: [Incident.EndReason] = [.merged, .forgotten, .reconfigured, .recovered, .left]
        loss = gravestFirst.first { $0 == reason || $0 == loss }
    }
}

extension AlertRecord: Codable {
    private enum CodingKeys: String, CodingKey {
        case incident, end, wasSent, acknowledged, group, key, digest, severity, hasNews, loss, takenOverNodes
        case largest, opening, changed, thread, toldAt, node
    }

    /// Version 1 has only the first four keys.
    init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        incident = try object.decode(Incident.self, forKey: .incident)
        end = try object.decodeIfPresent(Incident.self, forKey: .end)
        wasSent = try object.decode(Bool.self, forKey: .wasSent)
        acknowledged = try object.decodeIfPresent(Acknowledgement.self, forKey: .acknowledged)
        group = try object.decodeIfPresent(String.self, forKey: .group)
        node = try object.decodeIfPresent(String.self, forKey: .node)
        key = try object.decodeIfPresent(AlertKey.self, forKey: .key)
        digest = try object.decodeIfPresent(UInt64.self, forKey: .digest)
        severity = try object.decodeIfPresent(Int.self, forKey: .severity) ?? 0
        hasNews = try object.decodeIfPresent(Bool.self, forKey: .hasNews) ?? false
        loss = try object.decodeIfPresent(Incident.EndReason.self, forKey: .loss)
        takenOverNodes = try object.decodeIfPresent([UInt64].self, forKey: .takenOverNodes)
        largest = try object.decodeIfPresent(Incident.self, forKey: .largest)
        opening = try object.decodeIfPresent(Incident.self, forKey: .opening)
        changed = try object.decodeIfPresent(Timestamp.self, forKey: .changed)
        thread = try object.decodeIfPresent(String.self, forKey: .thread)
        toldAt = try object.decodeIfPresent(Timestamp.self, forKey: .toldAt)
        // The thread goes into the header of a mail.
        if thread?.utf8.allSatisfy(\.isLetterOrDigit) == false { thread = nil }
        guard key.map({ 0 < $0.firstNumber && $0.firstNumber <= $0.lastNumber && $0.lastNumber < .max / 2 }) ?? true
        else {
            throw DecodingError.dataCorruptedError(forKey: .key, in: object, debugDescription: "invalid numbers")
        }
    }
}

extension AlertKey: Codable {
    private enum CodingKeys: String, CodingKey { case scope, firstNumber, lastNumber, inheritedTopic }

    init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        scope = try object.decodeIfPresent(String.self, forKey: .scope) ?? Self.former.scope
        firstNumber = try object.decode(Int.self, forKey: .firstNumber)
        lastNumber = try object.decode(Int.self, forKey: .lastNumber)
        inheritedTopic = try object.decodeIfPresent(String.self, forKey: .inheritedTopic)
    }

    func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encodeIfPresent(sentScope, forKey: .scope)
        try object.encode(firstNumber, forKey: .firstNumber)
        try object.encode(lastNumber, forKey: .lastNumber)
        try object.encodeIfPresent(inheritedTopic, forKey: .inheritedTopic)
    }
}

/// What all receivers have acknowledged, as it outlasts a restart. It reads the versions 1 to 4, and writes version 4.
struct SavedLedgers: Codable, Sendable {
    private static let currentVersion = 4
    private var version = Self.currentVersion
    /// By the keys of the receivers.
    var receivers: [String: [AlertRecord]] = [:]
    var roles: [String: String] = [:]

    struct Unreadable: Error, CustomStringConvertible { let description: String }
    private struct Head: Decodable { let version: Int }

    init(receivers: [String: [AlertRecord]] = [:], roles: [String: String] = [:]) {
        self.receivers = receivers
        self.roles = roles
    }

    init(_ bytes: [UInt8]) throws(Unreadable) {
        if let head = try? WireJSON.decode(Head.self, from: bytes), head.version > Self.currentVersion {
            throw Unreadable(description: "a newer version of Phi wrote it")
        }
        guard let saved = try? WireJSON.decode(Self.self, from: bytes) else {
            throw Unreadable(description: "it is damaged")
        }
        self.init(receivers: saved.receivers, roles: saved.roles)
    }

    var bytes: [UInt8] { (try? WireJSON.encode(self)) ?? [] }
}
