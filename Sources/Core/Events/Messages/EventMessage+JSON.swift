import PhiAccrual
import PhiPlatformFoundation

/// JSON as this project writes it: keys are sorted, so that equal values give equal bytes.
package enum WireJSON {
    package static func encode(_ value: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return Array(try encoder.encode(value))
    }
    package static func decode<Value: Decodable>(_ type: Value.Type, from bytes: some Collection<UInt8>) throws -> Value
    {
        try JSONDecoder().decode(type, from: Data(bytes))
    }
}

extension TransitionMessage: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        if address != nil || Fields.isReading { try fields.field("address", &reports.address) }
        try fields.field("at", &place.at)
        try fields.field("budget_in_force", &budgetInForce)
        if carrier != nil || Fields.isReading { try fields.field("carrier", &carrier) }
        try fields.field("cause", &cause)
        try fields.field("discarded", &discarded)
        try fields.field("disconnected_seconds", &disconnectedSeconds)
        try fields.field("epoch", &place.epoch)
        try fields.field("expected_seconds", &expectedSeconds)
        try fields.field("explanation", &explanation)
        // Written only for nodes that are probed.
        if failure != nil || Fields.isReading { try fields.field("failure", &failure) }
        if reports.isForwarded != nil || Fields.isReading { try fields.field("forwarded", &reports.isForwarded) }
        try fields.field("from", &from)
        if graceSeconds != nil || Fields.isReading { try fields.field("grace_seconds", &reports.graceSeconds) }
        try fields.field("group", &group)
        try fields.field("hold", &hold)
        try fields.field("incarnation", &incarnation)
        if reports.isJob != nil || Fields.isReading { try fields.field("job", &reports.isJob) }
        try fields.constant("kind", Self.kind)
        try fields.field("labels", &labels)
        try fields.field("level", &level)
        try fields.field("life", &life)
        try fields.field("missing", &missing)
        try fields.field("node", &node)
        try fields.field("own_late_seconds", &ownLateSeconds)
        try fields.field("peers", &peers)
        try fields.field("phi", &phi)
        try fields.field("prev", &place.previous)
        try fields.field("published_late_seconds", &publishedLateSeconds)
        if reports.run != nil || Fields.isReading { try fields.field("run", &reports.run) }
        try fields.field("samples", &samples)
        // Written only in a cluster.
        if scope != nil || Fields.isReading { try fields.field("scope", &scope) }
        try fields.field("sender_late_seconds", &senderLateSeconds)
        try fields.field("sequence", &place.sequence)
        try fields.field("silence_seconds", &silenceSeconds)
        if target != nil || Fields.isReading { try fields.field("target", &target) }
        try fields.field("threshold", &threshold)
        try fields.field("to", &to)
    }
}

extension TransitionMessage.Threshold: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        // Stored events of earlier versions lack it.
        if effectivePhi != nil || Fields.isReading {
            try fields.field("effective_phi", &effectivePhi)
        }
        try fields.field("origin", &origin)
        try fields.field("phi", &phi)
        try fields.field("policy", &policy)
        try fields.field("seconds", &seconds)
    }
}

extension TransitionMessage.Hold: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("began", &began)
        try fields.field("held_seconds", &heldSeconds)
        try fields.field("reason", &reason)
    }
}

extension TransitionMessage.Discarded: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("count", &count)
        try fields.field("reason", &reason)
    }
}

extension TransitionMessage.Peers: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("agreed", &agreed)
        try fields.field("answered", &answered)
        try fields.field("delay_seconds", &delaySeconds)
        try fields.field("later", &later)
        try fields.field("required", &required)
    }
}

extension NoticeMessage: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("at", &place.at)
        try fields.field("by", &by)
        if carrier != nil || Fields.isReading { try fields.field("carrier", &carrier) }
        // A later version may know more kinds of carrier, and its notice must stay readable.
        if carrierID != nil || Fields.isReading { try? fields.field("carrier_id", &carrierID) }
        try fields.field("code", &code)
        try fields.field("epoch", &place.epoch)
        try fields.field("explanation", &explanation)
        try fields.field("group", &group)
        // Written only where there is one. A later version may know more kinds, and its notice must stay readable.
        if incident != nil || Fields.isReading { try? fields.field("incident", &incident) }
        try fields.field("key", &key)
        try fields.field("kind", &kind)
        try fields.field("labels", &labels)
        try fields.field("limit", &limit)
        try fields.field("node", &node)
        try fields.field("numbers", &numbers)
        try fields.field("prev", &place.previous)
        if reason != nil || Fields.isReading { try fields.field("reason", &reason) }
        if output != nil || Fields.isReading { try fields.field("run_output", &output) }
        try fields.field("scope", &scope)
        try fields.field("sequence", &place.sequence)
    }
}

extension Carrier: JSONObject {
    init() { self.init(.relayOrProber, name: "") }

    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("kind", &kind)
        try fields.field("name", &name)
    }
}

extension Carrier.Kind: JSONScalar {}
extension Verdict: JSONScalar {}
extension VerdictScope: JSONScalar {}
extension NoticeMessage.Kind: JSONScalar {}

extension EventMessage: Codable {
    /// The bytes that subscribers receive: the same as `WireJSON.encode`, produced many times faster.
    package var json: [UInt8] { jsonLine.end() }

    /// The same, for a caller that adds further fields.
    package var jsonLine: JSONLine {
        switch self {
        case .transition(let message): JSONFieldWriter.line(of: message)
        case .notice(let message): JSONFieldWriter.line(of: message)
        }
    }

    /// The same as `WireJSON.decode`, and many times faster for the bytes that a detector has published.
    package init(json: [UInt8]) throws {
        if let transition = JSONLineReader.read(TransitionMessage.self, from: json) {
            self = .transition(transition)
        } else if let notice = JSONLineReader.read(NoticeMessage.self, from: json) {
            self = .notice(notice)
        } else {
            self = try WireJSON.decode(EventMessage.self, from: json)
        }
    }

    public func encode(to encoder: any Encoder) throws {
        switch self {
        case .transition(let message): try JSONFieldEncoder.encode(message, to: encoder)
        case .notice(let message): try JSONFieldEncoder.encode(message, to: encoder)
        }
    }

    public init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: JSONFieldKey.self)
        let kind = try object.decode(String.self, forKey: JSONFieldKey("kind"))
        if kind == TransitionMessage.kind {
            self = .transition(try JSONFieldReader.read(from: object))
        } else if NoticeMessage.Kind(rawValue: kind) != nil {
            self = .notice(try JSONFieldReader.read(from: object))
        } else {
            throw DecodingError.dataCorruptedError(
                forKey: JSONFieldKey("kind"), in: object, debugDescription: "unknown kind of event: \(kind)")
        }
    }
}

extension Verdict: Codable {}
