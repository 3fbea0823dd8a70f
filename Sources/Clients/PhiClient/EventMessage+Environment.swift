import PhiEvents

extension EventMessage {
    /// The event as environment variables for a command. Every variable is always set, and empty if it does not apply:
    /// a value inherited from the command's environment would be misleading.
    package var environment: [String: String] {
        var values = ["KIND": "", "GROUP": "", "NODE": "", "LEVEL": "", "FROM": "", "TO": "", "CODE": ""]
        values["EPOCH"] = "\(place.epoch)"
        values["SEQUENCE"] = "\(place.sequence)"
        values["AT"] = place.at.description
        switch self {
        case .transition(let transition):
            values["KIND"] = "transition"
            (values["GROUP"], values["NODE"]) = (transition.group, transition.node)
            values["LEVEL"] = transition.level
            (values["FROM"], values["TO"]) = (transition.from.rawValue, transition.to.rawValue)
            values["EXPLANATION"] = transition.explanation
        case .notice(let notice):
            values["KIND"] = notice.kind.rawValue
            (values["GROUP"], values["NODE"]) = (notice.group ?? "", notice.node ?? "")
            values["CODE"] = notice.code
            values["EXPLANATION"] = notice.explanation
        }
        return Self.named(values)
    }

    /// The same for a command that gets several events at once: those values that differ are empty.
    package static func environment(ofAll events: [EventMessage]) -> [String: String] {
        let all = events.map(\.environment)
        return all.dropFirst().reduce(all.first ?? [:]) { common, next in
            common.merging(next) { $0 == $1 ? $0 : "" }
        }
    }

    /// Adds which command this is: the events' ID, by which a receiver can drop repeats, how many they are, and how often they were
    /// tried.
    /// - Parameter holds: Whether the events still say what is true; nil if that is unknown.
    package static func environment(ofAll events: [EventMessage], attempt: Int, holds: Bool?) -> [String: String] {
        let id = events.first.map { "\($0.place.epoch)-\($0.place.sequence)" } ?? ""
        let own = ["ID": id, "COUNT": "\(events.count)", "ATTEMPT": "\(attempt)", "HOLDS": holds?.description ?? ""]
        return environment(ofAll: events).merging(named(own)) { $1 }
    }

    private static func named(_ values: [String: String]) -> [String: String] {
        Dictionary(uniqueKeysWithValues: values.map { ("PHI_EVENT_\($0)", $1) })
    }
}
