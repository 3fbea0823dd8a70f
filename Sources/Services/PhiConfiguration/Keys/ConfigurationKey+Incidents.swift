import PhiAccrual
import PhiIncidents

extension ConfigurationKey {
    static let incidents = ConfigurationKey(
        "incidents",
        .mapping([
            .init(
                "incidents.after", .generalWait,
                meaning: """
                    How long a node must stay suspected, or a group below `min_trusted`, until an incident opens. `auto`: 10s, \
                    but [a minute of mere silence](../explanation/incidents.md#a-node-stalls) in a group whose nodes stall.
                    """
            ),
            .init(
                "incidents.level",
                .automatic(
                    \.incidents.level, expected: "the name of a level, or auto", parse: { $0 }, notation: { $0 }),
                meaning: "The level whose suspicions count. `auto`: the first."),
            .init(
                "incidents.domains", .domains,
                meaning:
                    "Names of the labels that can form a domain, such as `[zone, rack]`. `auto`: all. Groups always can."
            ),
            .init(
                "incidents.scope",
                .automatic(
                    \.incidents.scope, expected: "a name, or auto",
                    parse: { try ClusterSettings.validName($0, of: "scope") }, notation: { $0 }),
                meaning:
                    "The name of this installation in the keys of its alerts. `auto`: one that no other installation has."
            ),
        ]).checking { builder, _, _ in builder.finishIncidents() },
        reload: .incidents, meaning: "When [incidents](../explanation/incidents.md) open.")
}

extension ValueCodec {
    @Sendable fileprivate static func wait(_ text: String) throws -> Duration {
        let time = try Duration(parsing: text)
        guard time >= .zero, time <= .seconds(30 * 86_400) else { throw Unexpected() }
        return time
    }

    fileprivate static let generalWait = automatic(
        \.incidents.waits.stated[.everyone], expected: "a duration from 0s to 30d, or auto", parse: wait,
        notation: \.notation)

    fileprivate static let domains = ValueCodec(
        parse: { builder, value, path in
            if let text = value.string, WrittenValue.isAuto(text.trimmedSetting) {
                return builder.set(path, \.incidents.domains, nil, at: value.location)
            }
            guard let items = builder.items(of: value, path, expected: "auto, or a list of label names") else { return }
            for (name, location) in items where name.isEmpty || name.contains(where: { "=,".contains($0) }) {
                builder.report(
                    location,
                    "\"\(name.escapingControls)\" is not the name of a label: write, for example, [zone, rack]")
            }
            builder.set(path, \.incidents.domains, items.map(\.text), at: value.location)
        },
        print: { text, path in
            guard let names = text.configuration.incidents.domains else { return text.add(path, "auto") }
            text.add(path, list: names)
        }, isEqual: { $0.incidents.domains == $1.incidents.domains }, standard: "auto")
}

extension ReloadRule {
    fileprivate static let incidents = ReloadRule.applied { new, reload in
        let running = reload.configuration
        var settings = new.incidents
        // New levels need a restart, and no incident would open at a level that does not run.
        if let level = settings.level, running.policies.level(named: level) == nil {
            reload.refused.append(
                "incidents.level is \(level.escapingControls), a level that needs a restart: the old value stays in effect"
            )
            settings.level = running.incidents.level
        }
        guard settings != running.incidents else { return }
        reload.configuration.incidents = settings
        reload.applied.append("settings of incidents changed")
    }
}

extension ConfigurationBuilder {
    mutating func parseMinTrusted(_ value: RawValue, _ path: String, group: String) {
        let expected = "a whole number from 0 to \(Int32.max)"
        guard let text = text(of: value, path, expected: expected) else { return }
        guard let count = try? WrittenValue.wholeNumber(text, in: 0...Int(Int32.max)) else {
            return report(value, path, expected: expected)
        }
        refusePattern(group, at: value.location)
        configuration.incidents.minTrusted[group] = count
        incidentSettings[.group(group), default: [:]]["min_trusted"] = ("\(count)", value.location)
    }

    mutating func parseMembers(_ value: RawValue, _ path: String, group: String) {
        let expected = "replaceable or permanent"
        guard let text = text(of: value, path, expected: expected) else { return }
        guard let members = IncidentSettings.Members(rawValue: text.lowercased()) else {
            return report(value, path, expected: expected)
        }
        refusePattern(group, at: value.location)
        configuration.incidents.members[group] = members
        incidentSettings[.group(group), default: [:]]["members"] = (members.rawValue, value.location)
    }

    /// - Parameter name: That of the group or the node.
    mutating func parseOwnIncidents(_ value: RawValue, _ path: String, for scope: PolicyScope, named name: String) {
        refusePattern(name, at: value.location)
        entries(of: value, path, expected: "a mapping such as {after: 5m}", keys: ["after"]) { builder, _, value in
            let expected = "a duration from 0s to 30d"
            guard let text = builder.text(of: value, "\(path).after", expected: expected) else { return }
            guard let time = try? ValueCodec.wait(text) else {
                return builder.report(value, "\(path).after", expected: expected)
            }
            builder.configuration.incidents.waits.stated[scope] = time
            builder.incidentSettings[scope, default: [:]]["incidents"] = ("{after: \(time.notation)}", value.location)
        }
    }

    fileprivate mutating func finishIncidents() {
        guard !hasBrokenLevels, let level = configuration.incidents.level, let location = locations["incidents.level"],
            configuration.policies.level(named: level) == nil
        else { return }
        report(
            location,
            "unknown level \"\(level.escapingControls)\": \(level.suggestion(from: configuration.levels.map(\.name)))")
    }
}

extension ServiceConfiguration {
    /// A detector that watches a share of the nodes cannot count those of a group. A reader of all shares can.
    package var incidentsOfDetector: IncidentSettings {
        var settings = incidents
        if shard != .whole {
            settings.seesWholeGroups = false
            settings.minTrusted = settings.minTrusted.filter { $0.value == 0 }
            settings.members = settings.members.filter { $0.value != .replaceable }
        }
        return settings
    }

    var incidentWarnings: [String] {
        let own = incidentsOfDetector
        let keys = [
            own.minTrusted == incidents.minTrusted ? nil : "min_trusted",
            own.members == incidents.members ? nil : "members: replaceable",
        ]
        return keys.compactMap(\.self).map {
            "\($0) has no effect in a detector that watches a share of the nodes: use it with 'phi watch --notify'"
        }
    }
}
