import PhiAccrual
import PhiEvents
import PhiPlatformFoundation

// The schedules and limits of jobs, for groups and single nodes.

extension ConfigurationBuilder {
    /// What is written about the jobs of a group, or about one job.
    struct JobSettings {
        var terms = JobTerms()
        /// By key.
        var written: [String: (text: String, location: SourceLocation)] = [:]

        /// That of one key, which is the same in every run.
        var location: SourceLocation? { written.min { $0.key < $1.key }?.value.location }
    }
    /// A group has `interval` in place of `every`, which applies to its other nodes too.
    static let jobKeysOfGroups = ["schedule", "timezone", "grace", "max_duration"]
    static let jobKeysOfNodes = ["every"] + jobKeysOfGroups

    /// In Unix nanoseconds.
    private static var now: Int64 { Int64(saturating: Date.now.timeIntervalSince1970 * 1e9) }

    mutating func parseJobSetting(_ key: String, _ value: RawValue, _ path: String, for scope: PolicyScope) {
        guard let text = text(of: value, path, expected: "text") else { return }
        var stated = JobTerms()
        do {
            if key == "every" {
                stated.every = try JobOptions.time(text, key).nanoseconds
            } else {
                let name = key == "timezone" ? JobOptions.Key.zone.rawValue : key
                stated = try JobTerms(JobOptions(texts: [name: text]), at: Self.now)
            }
        } catch {
            return report(value.location, "\(error)")
        }
        var settings = jobSettings[scope] ?? JobSettings()
        // Beside a schedule, `every` has no effect, in whichever order they are written.
        stated.schedule = stated.schedule ?? settings.terms.schedule
        settings.terms = stated.overriding(settings.terms)
        settings.written[key] = (text, value.location)
        jobSettings[scope] = settings
    }

    /// A single job whose due times are known is expected, so that it is missed even if it never runs.
    mutating func finishJobs() {
        var table = JobTable()
        for (scope, settings) in jobSettings {
            guard case .group(let name) = scope, let location = settings.location else {
                continue
            }
            refusePattern(name, at: location)
            table.groups[name] = settings.terms
        }
        let listed = Set(expected.map(\.node))
        for (scope, settings) in jobSettings.sorted(by: { "\($0.key)" < "\($1.key)" }) {
            guard case .node(let node) = scope, let location = settings.location else { continue }
            let terms = settings.terms.overriding(table.groups[node.group] ?? JobTerms())
            table.nodes[node] = terms
            if !terms.hasTiming {
                refusePattern(node.description, at: location)
            } else if !listed.contains(node) {
                expected.append((node, location))
            }
        }
        let now = Self.now
        for index in table.groups.values.indices { table.groups.values[index].completeZone(configured: nil, at: now) }
        for index in table.nodes.values.indices { table.nodes.values[index].completeZone(configured: nil, at: now) }
        configuration.jobs = table
    }
}
