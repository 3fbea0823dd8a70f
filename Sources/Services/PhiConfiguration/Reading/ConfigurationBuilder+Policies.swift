import PhiAccrual
import PhiEvents
import PhiRequests

// Levels, and the settings of groups and single nodes.

extension ConfigurationBuilder {
    mutating func parseLevels(_ value: RawValue) {
        let before = problems.count
        let policySettings = policies(of: value, "levels", for: .everyone)
        defer { hasBrokenLevels = hasBrokenLevels || problems.count > before }
        if policySettings.isEmpty, problems.count == before {
            report(value.location, "levels must name at least one level")
        }
        if policySettings.count > 8 {
            report(value.location, "there are \(policySettings.count) levels, but at most 8 are possible")
        }
        levels = keepingDefaultLevels(beside: policySettings, at: value.location)
    }

    /// A list of levels replaces the default ones, unless it only changes their bounds, as `phi tune after=10s` does.
    private func keepingDefaultLevels(beside stated: [PolicySetting], at location: SourceLocation) -> [PolicySetting] {
        let onlyChangesBounds = stated.allSatisfy {
            $0.edit.changesOnlyBounds && Level.standard.map(\.name).contains($0.level)
        }
        guard onlyChangesBounds, !stated.isEmpty else { return stated }
        return Level.standard.map { level in
            stated.first { $0.level == level.name }
                ?? PolicySetting(
                    level: level.name, policy: level.policy, scope: .everyone, location: location,
                    edit: .whole(level.policy))
        }
    }

    mutating func parseGroups(_ value: RawValue) {
        if value.string?.asSwitch == false { return }
        for (entry, name) in names(of: value, "groups", expected: "a mapping from group names to settings") {
            if let reason = NodeIdentity.invalidity(ofName: name) {
                report(entry.location, "\(InvalidName(part: "group", text: name, reason: reason))")
                continue
            }
            let path = "groups.\(name)"
            entries(
                of: entry.value, path, expected: "a mapping with keys such as levels and expect",
                keys: ["levels", "expect", "min_trusted", "members", "incidents"]
                    + ConfigurationKey.ofGroups.map(\.name) + Self.jobKeysOfGroups
            ) {
                builder, key, value in
                switch key {
                case "levels": builder.parseOverrides(value, "\(path).levels", for: .group(name))
                case "expect": builder.parseExpected(value, "\(path).expect", group: name)
                case "min_trusted": builder.parseMinTrusted(value, "\(path).min_trusted", group: name)
                case "members": builder.parseMembers(value, "\(path).members", group: name)
                case "incidents": builder.parseOwnIncidents(value, "\(path).incidents", for: .group(name), named: name)
                case _ where Self.jobKeysOfGroups.contains(key):
                    builder.parseJobSetting(key, value, "\(path).\(key)", for: .group(name))
                default:
                    guard let key = ConfigurationKey.ofGroups.first(where: { $0.name == key }) else { return }
                    builder.groupSettings[name, default: []].append(GroupSetting(key: key, value: value))
                }
            }
        }
    }

    mutating func parseNodes(_ value: RawValue) {
        if value.string?.asSwitch == false { return }
        for (entry, name) in names(of: value, "nodes", expected: "a mapping from nodes (group/name) to settings") {
            let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else {
                report(
                    entry.location,
                    "\"\(name.escapingControls)\" is not a node: write its group and name, such as edge/edge-1")
                continue
            }
            let node: NodeIdentity
            do { node = try NodeIdentity(group: parts[0], name: parts[1]) } catch {
                report(entry.location, "\(error)")
                continue
            }
            entries(
                of: entry.value, "nodes.\(name)", expected: "a mapping with keys such as levels and schedule",
                keys: ["levels", "incidents"] + Self.jobKeysOfNodes
            ) { builder, key, value in
                if key == "levels" {
                    builder.parseOverrides(value, "nodes.\(name).levels", for: .node(node))
                } else if key == "incidents" {
                    builder.parseOwnIncidents(value, "nodes.\(name).incidents", for: .node(node), named: name)
                } else {
                    builder.parseJobSetting(key, value, "nodes.\(name).\(key)", for: .node(node))
                }
            }
        }
    }

    private mutating func parseOverrides(_ value: RawValue, _ path: String, for scope: PolicyScope) {
        for policySettings in policies(of: value, path, for: scope) {
            let key = OverrideKey(scope: scope, level: policySettings.level, source: policySettings.location.source)
            if let first = overridden.updateValue(policySettings.location, forKey: key) {
                report(
                    policySettings.location,
                    "level \"\(policySettings.level.escapingControls)\" has two policies for the same nodes, "
                        + "the first at \(first)"
                )
            }
            overrides.append(policySettings)
        }
    }

    private mutating func parseExpected(_ value: RawValue, _ path: String, group: String) {
        let maxNames = 1_000_000
        for (text, location) in items(of: value, path, expected: "a list of node names") ?? [] {
            do {
                for name in try NameRange.names(of: text, limit: max(0, maxNames - expected.count)) {
                    expected.append((try NodeIdentity(group: group, name: name), location))
                }
            } catch { report(location, "\(error)") }
        }
    }

    /// Policies by level name: a mapping, or texts such as `suspect=mistakes=1/1d`.
    private mutating func policies(of value: RawValue, _ path: String, for scope: PolicyScope) -> [PolicySetting] {
        var known: Set<String> = []
        return writtenLevels(of: value, path).compactMap { name, text, location in
            do {
                let edit = try PolicyEdit(parsing: text)
                let standard = Level.standardPolicy(named: name, at: known.count)
                // What a group or a node inherits is known only at the end.
                let policy =
                    scope == .everyone ? try edit.applied(to: standard) : (try? edit.applied(to: standard)) ?? standard
                let level = try Level(name: name, policy: policy)
                if known.insert(name).inserted {
                    return PolicySetting(
                        level: name, policy: level.policy, scope: scope, location: location, edit: edit)
                }
                report(location, "level \"\(name.escapingControls)\" is defined twice: keep one definition")
            } catch { report(location, (error as? ControlError)?.message ?? "\(error)") }
            return nil
        }
    }

    private mutating func writtenLevels(
        of value: RawValue, _ path: String
    ) -> [(name: String, policy: String, location: SourceLocation)] {
        var levels: [(name: String, policy: String, location: SourceLocation)] = []
        func continueLast(with text: String) -> Bool {
            guard !levels.isEmpty, WrittenValue.continuesPolicy(text) else { return false }
            levels[levels.count - 1].policy += ",\(text)"
            return true
        }
        if let entries = value.entries {
            for entry in entries where !(entry.value.isNothing && continueLast(with: entry.key)) {
                let text = text(of: entry.value, "\(path).\(entry.key)", expected: "a policy such as mistakes=1/1d")
                if let text { levels.append((entry.key, text, entry.location)) }
            }
            return levels
        }
        for (text, location) in texts(of: value, path, expected: "a mapping from levels to policies") ?? [] {
            for item in WrittenValue.levels(text) where !continueLast(with: item) {
                guard let equals = item.firstIndex(of: "=") else {
                    report(
                        location,
                        "level \"\(item.escapingControls)\" has no policy: write, for example, 'suspect=mistakes=1/1d'")
                    continue
                }
                levels.append((String(item[..<equals]), String(item[item.index(after: equals)...]), location))
            }
        }
        return levels
    }
}
