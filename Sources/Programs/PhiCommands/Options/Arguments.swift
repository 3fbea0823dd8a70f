import ArgumentParser
import PhiAccrual
import PhiArrivals
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests

extension Parsing {
    /// Bounds alone, as in `after=7s`, change the default policy.
    static func policy(_ text: String) throws -> Policy {
        if let edit = try? PolicyEdit(parsing: text), let policy = try? edit.applied(to: Level.standard[0].policy),
            edit.changesOnlyBounds
        {
            return policy
        }
        return try explained { try Policy(parsing: text) }
    }
    static func model(_ text: String) throws -> DetectorSpec { try explained { try DetectorSpec(parsing: text) } }

    /// Parses a level and its policy, such as `suspect=mistakes=1/1d`.
    static func level(_ text: String) throws -> Level {
        guard let equals = text.firstIndex(of: "=") else {
            throw ValidationError("level \"\(text)\" has no policy: write, for example, 'suspect=mistakes=1/1d'")
        }
        let policy = try policy(String(text[text.index(after: equals)...]))
        return try explained { try Level(name: String(text[..<equals]), policy: policy) }
    }

    static func profile(_ text: String) throws -> ProfileOption { try ProfileOption(parsing: text) }

    /// Parses the origin of a trace, such as `lan.csv=own recording`.
    static func origin(_ text: String) throws -> FitCommand.Origin {
        guard let equals = text.firstIndex(of: "="), equals != text.startIndex else {
            throw ValidationError(
                "--origin \"\(text)\" does not have the form FILE=TEXT: write, for example, 'lan.csv=own recording'")
        }
        return FitCommand.Origin(file: String(text[..<equals]), text: String(text[text.index(after: equals)...]))
    }

    /// Parses kinds of events, such as `hold,notice`.
    static func kinds(_ text: String) throws -> [EventMessage.Kind] {
        try text.split(separator: ",", omittingEmptySubsequences: false).map { name in
            if let kind = EventMessage.Kind(rawValue: String(name)) { return kind }
            let known = EventMessage.Kind.allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("unknown kind of event \"\(name)\": expected \(known)")
        }
    }

}

extension PhiEvents.Start: ExpressibleByArgument {}
extension Verdict: ExpressibleByArgument {}
extension TimeUnit: ExpressibleByArgument {}

extension DetectorSpec {
    /// - Throws: If a policy is stated, and the detector ignores policies.
    func validate(policy: Policy?) throws {
        guard policy == nil || usesPolicy else {
            throw ValidationError(
                "the detector '\(self)' ignores policies: leave out --policy, and set the detector's own parameters instead"
            )
        }
    }

    /// The detector and its levels under the value of `--policy`; nil: its default levels.
    func under(_ policy: Policy?) -> (detector: DetectorSpec, levels: [Level]) {
        let levels = policy.map { [Level.suspect($0).set(by: .option)] } ?? Level.standard(for: self)
        return (levels[0].policy.phi.map(with(threshold:)) ?? self, levels)
    }
}
