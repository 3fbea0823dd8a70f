import PhiAccrual

/// Settings of one group beside its policies; nil: as for all nodes.
package struct GroupSettings: Hashable, Sendable {
    /// `.some(nil)`: the default, as for `joinWithin`.
    package var retention: Duration??
    package var joinWithin: Duration??
    /// `.some(nil)` disables holds.
    package var hold: HoldRule??
    /// `.some(nil)`: unknown.
    package var interval: Duration??
    /// Number of heartbeats in time until a suspected node is trusted again.
    package var trustAgainAfter: Int?
    package var onClose: TimeoutBound?

    package init() {}

    /// Takes the settings with these names from a configuration.
    fileprivate init(_ names: some Sequence<String>, of configuration: ServiceConfiguration) {
        let names = Set(names)
        func value<Value>(_ name: String, _ value: Value) -> Value? { names.contains(name) ? value : nil }
        retention = value("retention", configuration.stated.retention)
        joinWithin = value("join_within", configuration.stated.joinWithin)
        hold = value("hold", configuration.suspicion.hold)
        interval = value("interval", configuration.interval)
        trustAgainAfter = value("trust_again_after", configuration.suspicion.recovery.minConsecutive)
        onClose = value("on_close", configuration.suspicion.onClose)
    }
}

extension ServiceConfiguration {
    /// The rules of all nodes, and of the groups that have their own.
    package var rules: RuleTable {
        var all = NodeRules()
        (all.retention, all.interval) = (retention.nanoseconds, interval?.nanoseconds)
        (all.recovery, all.hold, all.onClose) = (suspicion.recovery, suspicion.hold, suspicion.onClose)
        (all.confirmations, all.joinWithin) = (suspicion.confirmations, joinWithin.nanoseconds)
        (all.stretchesRetention, all.stretchesJoinWithin) = (stated.retention == nil, stated.joinWithin == nil)
        let standard = ServiceConfiguration()
        var table = RuleTable(
            all,
            groups: groups.mapValues { group in
                var own = all
                if let retention = group.retention {
                    (own.retention, own.stretchesRetention) = (
                        (retention ?? standard.retention).nanoseconds, retention == nil
                    )
                }
                if let joinWithin = group.joinWithin {
                    (own.joinWithin, own.stretchesJoinWithin) = (
                        (joinWithin ?? standard.joinWithin).nanoseconds, joinWithin == nil
                    )
                }
                if let hold = group.hold { own.hold = hold }
                if let interval = group.interval { own.interval = interval?.nanoseconds }
                if let count = group.trustAgainAfter { own.recovery.minConsecutive = count }
                if let onClose = group.onClose { own.onClose = onClose }
                return own
            })
        for (group, members) in incidents.members where members == .permanent {
            table.groups[group, default: all].isPermanent = true
        }
        table.jobs = jobs
        return table
    }
}

extension ConfigurationKey {
    /// The keys that a group may have beside `levels` and `expect`.
    static let ofGroups: [ConfigurationKey] = {
        let names = ["retention", "join_within", "interval", "hold", "on_close", "trust_again_after"]
        return all.filter { names.contains($0.name) }
    }()
}

extension ConfigurationBuilder {
    /// A group's own settings as written. Later sources override earlier ones.
    struct GroupSetting {
        var key: ConfigurationKey
        var value: RawValue
    }

    /// Applies a group's settings to a copy of the global ones, so that each key has one meaning, and the same errors.
    private func applying(_ settings: [GroupSetting]) -> ConfigurationBuilder {
        var own = self
        own.problems = []
        for setting in settings { setting.key.codec.parse(&own, setting.value, setting.key.path) }
        return own
    }

    mutating func finishGroups() {
        // Not in `configuration`: the copy of the builder shares it, so each change would copy all groups.
        var (groups, found): ([String: GroupSettings], [ConfigurationProblem]) = ([:], [])
        for (group, settings) in groupSettings.sorted(by: { $0.key < $1.key }) {
            if let first = settings.first { refusePattern(group, at: first.value.location) }
            let own = applying(settings)
            found += own.problems
            groups[group] = GroupSettings(settings.map(\.key.name), of: own.configuration)
        }
        configuration.groups = groups
        problems += found
    }

    /// The lines of a group's settings.
    func yaml(ofGroup name: String) -> [String] {
        let settings = groupSettings[name] ?? []
        let names = Set(settings.map(\.key.name))
        return ConfigurationText(applying(settings), ConfigurationKey.ofGroups.filter { names.contains($0.name) }).lines
    }
}
