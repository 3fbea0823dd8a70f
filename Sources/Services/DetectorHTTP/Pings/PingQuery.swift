import PhiAccrual
import PhiConfiguration
import PhiEvents

/// The parameters of a ping. One that is wrong is left out and noted, because it must not cost the run.
struct PingQuery {
    /// In nanoseconds; 0 if none is stated.
    private(set) var interval: Int64 = 0
    private(set) var options = JobOptions()
    private(set) var labels: [String: String] = [:]
    private(set) var asksToCreate = false
    /// One sentence for each wrong parameter.
    private(set) var problems: [String] = []

    // A literal is compiled each time it is evaluated. Threads can share one that has no closures.
    private nonisolated(unsafe) static let uuid = /[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}/

    /// The parameters that may occur once.
    static func names(in dialect: PingURL.Dialect) -> [String] {
        let all = ["every"] + JobOptions.Key.allCases.map(\.rawValue) + JobOptions.aliases.keys.sorted()
        return dialect == .kuma ? all.filter { $0 != JobOptions.Key.runID.rawValue } : all + ["create"]
    }

    /// - Parameter query: With its question mark.
    init(_ query: String, in dialect: PingURL.Dialect) {
        let known = Self.names(in: dialect) + ["label"]
        var seen: Set<String> = []
        for item in query.dropFirst().split(separator: "&") {
            let written = Parameters.decodedFreely(item.prefix { $0 != "=" })
            let name = JobOptions.aliases[written]?.rawValue ?? written
            // The other services ignore what they do not know.
            guard dialect == .native || known.contains(name) && item.contains("=") else { continue }
            do {
                var parameter = try Parameters(of: "?" + item)
                guard known.contains(name) else { throw ControlError(unknown: "parameter", name, expected: known) }
                guard name == "label" || seen.insert(name).inserted else {
                    throw InvalidJobOption("the parameter \"\(name)\" is repeated: send it once")
                }
                try set(name, to: parameter.text(written) ?? "", in: dialect)
            } catch {
                problems.append((error as? ControlError)?.message ?? "\(error)")
            }
        }
        checkZone()
    }

    private mutating func set(_ name: String, to text: String, in dialect: PingURL.Dialect) throws {
        switch JobOptions.Key(rawValue: name) {
        // The plus of an offset that is not escaped arrives as a space.
        case .zone: try options.set(.zone, to: text.replacing(" ", with: "+"))
        case .runID where dialect == .healthchecks && text.wholeMatch(of: Self.uuid) == nil:
            throw InvalidJobOption("invalid uuid format")
        case let key?: try options.set(key, to: text)
        case nil where name == "every": interval = try JobOptions.time(text, name).nanoseconds
        case nil where name == "create": asksToCreate = text == "1"
        case nil: if dialect == .native || text.contains("=") { try labels.add(label: text) }
        }
    }

    /// A schedule whose zone is unknown here gets the default zone.
    private mutating func checkZone() {
        if options.zone != nil, options.schedule == nil, problems.isEmpty {
            problems.append("tz needs a schedule: add one, such as schedule=0+3+*+*+*")
        }
        do { _ = try JobTerms(options, at: 0) } catch {
            problems.append("\(error)")
            options.zone = nil
        }
    }

    /// Leaves the labels out if they are too long.
    mutating func announcement(of node: NodeIdentity) throws -> NodeAnnouncement {
        do { return try NodeAnnouncement(identity: node, labels: labels) } catch {
            problems.append("\(error)")
            return try NodeAnnouncement(identity: node)
        }
    }
}
