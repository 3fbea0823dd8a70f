import PhiAccrual
import PhiEvents
import PhiRequests

extension ControlFrame {
    /// Parses a request on the control socket.
    static func reading(_ bytes: [UInt8]) throws(ControlError) -> ControlFrame {
        do {
            return try WireJSON.decode(ControlFrame.self, from: bytes)
        } catch {
            let example = #"{"id": 1, "do": "status"}"#
            throw ControlError(
                .malformed,
                "invalid request (\(counted(bytes.count, "byte"))): \(Self.reason(error)); send for example \(example)")
        }
    }

    /// Parses the body of an HTTP request. It may have only the fields of its action: with a `node` that is misspelled or null, a
    /// request would change all nodes.
    package init(_ action: Action, reading body: [UInt8]) throws(ControlError) {
        let keys = action.fields
        struct Ignored: Decodable { init(from decoder: any Decoder) {} }
        let found: [String: Ignored?]
        do {
            found = try WireJSON.decode([String: Ignored?].self, from: body)
            let fields = body.drop { $0 != UInt8(ascii: "{") }.dropFirst()
            self = try WireJSON.decode(
                Self.self, from: Array("{\"do\":\"\(action.rawValue)\"\(found.isEmpty ? "" : ",")".utf8) + fields)
        } catch {
            throw ControlError(.malformed, "invalid body (\(counted(body.count, "byte"))): \(Self.reason(error))")
        }
        if let key = keys.first(where: { if case .some(.none) = found[$0] { true } else { false } }) {
            throw ControlError(.malformed, "invalid body: \"\(key)\" is null; give it a value, or leave it out")
        }
        if let unknown = found.keys.filter({ !keys.contains($0) }).min() {
            throw ControlError(unknown: "field", unknown, expected: keys)
        }
    }

    private static func reason(_ error: any Error) -> String {
        switch error {
        case DecodingError.keyNotFound(let key, _): "\"\(key.stringValue)\" is missing"
        case DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context):
            context.codingPath.last.map { wrong($0.stringValue) } ?? "not a JSON object"
        case DecodingError.dataCorrupted(let context):
            context.codingPath.last.map { wrong($0.stringValue) } ?? "not valid JSON"
        default: "not a JSON object"
        }
    }

    private static func wrong(_ key: String) -> String {
        switch key {
        case "since", "epoch": "\"\(key)\" must be a whole number of at least 0"
        case "id", "cursor", "limit", "buckets", "outages": "\"\(key)\" must be a whole number"
        case "seconds": "\"\(key)\" must be a number"
        case "unset", "on", "own", "until_heard", "review": "\"\(key)\" must be true or false"
        case "from", "to": "\"\(key)\" must be a time in UTC from 1678 to 2261, such as \"2026-01-31T23:59:59Z\""
        case "labels": "\"labels\" must be an array of texts, such as [\"zone=eu-1\"]"
        case "having": "\"having\" must be an array of texts, such as [\"attention\"]"
        case "fields": "\"fields\" must be an array of texts, such as [\"phi\"]"
        default: "\"\(key)\" must be text"
        }
    }
}
