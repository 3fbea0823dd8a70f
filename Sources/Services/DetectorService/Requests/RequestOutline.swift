import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests

/// What a request on the control socket says even if it is invalid: its id, and which of its fields have no effect.
///
/// Unknown fields are allowed, so that a newer client works with an older detector. But a change whose `group` is misspelled
/// would apply to all nodes.
struct RequestOutline: Sendable {
    /// Returned with the reply, so that the client can match it to its request.
    private var id: Int64 = 0
    /// The first ignored fields in order of their names, safe to print and of bounded size.
    private var ignored: [String] = []
    /// Why a change must not be made: an ignored field was probably meant to have an effect.
    private(set) var refusal: ControlError?

    /// Fields that restrict a request. A change that ignored one would do more than its sender wants.
    private static let restrictions = ["node", "nodes", "group", "labels", "state", "level", "prefix"]
    /// In a change. The search for a similar name takes time, in which no event is published.
    private static let maxIgnored = 100
    private static let maxListed = 16
    private static let maxNameLength = 64  // bytes

    init(of json: [UInt8]) { if let outline = try? WireJSON.decode(Self.self, from: json) { self = outline } }

    /// The JSON of the reply: the id, the answer or the error, and `ignored` if any field was.
    func reply(_ result: Result<[UInt8], ControlError>) throws -> [UInt8] {
        try ControlReply<StatusAnswer>.json(id: id, result, ignored: ignored)
    }
}

extension RequestOutline: Decodable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }
        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: Key.self)
        id = (try? object.decode(Int64.self, forKey: Key(stringValue: "id"))) ?? 0
        guard let name = try? object.decode(String.self, forKey: Key(stringValue: "do")),
            let action = ControlFrame.Action(rawValue: name)
        else { return }
        // Null counts as no value, as it does for known fields.
        let names = try object.allKeys.filter { try !object.decodeNil(forKey: $0) }.map(\.stringValue)
        let used = ["id", "do"] + (action == .nodes && names.contains("node") ? ["node"] : action.fields)
        let unused = names.filter { !used.contains($0) }.sorted()
        ignored = unused.prefix(Self.maxListed).map(Self.shown)
        guard Self.isChange(action, with: names), let reason = Self.objection(to: unused, in: action) else { return }
        refusal = ControlError(.malformed, "request \"\(name)\" changed nothing: \(reason)")
    }

    private static func isChange(_ action: ControlFrame.Action, with names: [String]) -> Bool {
        switch action {
        case .pause, .pauseAlerts, .resume, .forget, .record: true
        case .tune: ["level", "policy", "unset"].contains { names.contains($0) }
        case .status, .nodes, .events, .snapshot, .explain, .whatIf, .history, .overview, .groups, .incidents,
            .availability, .backup, .wait, .suggest, .members:
            false
        }
    }

    private static func objection(to unused: [String], in action: ControlFrame.Action) -> String? {
        guard unused.count <= maxIgnored else {
            return "it has \(unused.count) unknown fields, and the maximum is \(maxIgnored)"
        }
        for name in unused {
            if let meant = name.nearest(in: action.fields) ?? restriction(resembling: name, in: action) {
                return "it has no field \"\(shown(name))\"; did you mean \"\(meant)\"?"
            }
            if restrictions.contains(name) {
                return "it cannot be restricted by \"\(name)\"; its fields are \(action.fields.joined(separator: ", "))"
            }
        }
        return nil
    }

    /// A restricting field that a name begins with, as `group_name` does, or abbreviates, as `grp` does.
    private static func restriction(resembling name: String, in action: ControlFrame.Action) -> String? {
        let name = name.prefix(maxNameLength).lowercased()
        return action.fields.first { field in
            restrictions.contains(field) && (name.hasPrefix(field) || name == field.filter { !"aeiou".contains($0) })
        }
    }

    private static func shown(_ name: String) -> String {
        let start = String(String.UnicodeScalarView(name.unicodeScalars.prefix(maxNameLength)))
        return start.escapingControls.cut(to: maxNameLength)
    }
}
