import PhiAccrual
import PhiEvents

// Checks that need all sources.

extension ConfigurationBuilder {
    /// Completes the configuration and reports inconsistencies.
    mutating func finish(lateness: (String) throws -> LatenessProfile?) {
        for key in ConfigurationKey.all.flatMap(\.family) {
            for check in key.codec.checks { check(&self, key.path, lateness) }
        }
    }

    /// Two sockets cannot bind the same endpoint.
    mutating func checkEndpoints() {
        var users: [String: String] = [:]
        let stated = endpoints.mapValues { Dictionary($0) { first, _ in first } }
        for (path, bound) in [
            ("heartbeats", configuration.heartbeats), ("events", configuration.events),
            ("control", configuration.control),
        ] {
            for endpoint in bound where !endpoint.address.hasSuffix(":*") {
                guard let user = users.updateValue(path, forKey: endpoint.address) else { continue }
                guard let location = stated[path]?[endpoint] ?? stated[user]?[endpoint] else { continue }
                let purpose = user == path ? "twice in \(path)" : "in both \(user) and \(path)"
                report(
                    location, "\(endpoint.address.escapingControls) is \(purpose): each needs an endpoint of its own")
            }
        }
    }

    /// Patterns have a meaning in commands, but not here. A policy or expectation would silently apply to nothing.
    mutating func refusePattern(_ name: String, at location: SourceLocation) {
        guard name.contains(where: { $0 == "*" || $0 == "?" }) else { return }
        report(
            location,
            "\"\(name.escapingControls)\" looks like a pattern, which groups, nodes, and expect do not take: write each name"
        )
    }

    mutating func checkRecord() {
        guard let record = configuration.record else { return }
        let isSet = locations.filter { $0.key.hasPrefix("record") }
        if record.folder.isEmpty, let location = isSet.values.min(by: { $0.order < $1.order }) {
            report(location, "record needs a directory: set record.folder")
        }
        if let location = locations["record.total_size"] ?? locations["record.file_size"],
            record.totalSize < record.fileSize
        {
            let (totalSize, fileSize) = (ByteCount.notation(record.totalSize), ByteCount.notation(record.fileSize))
            report(
                location,
                "record.total_size must be at least record.file_size, but \(totalSize) is less than \(fileSize)")
        }
    }

    mutating func finishPolicies() {
        guard !hasBrokenLevels else { return }
        let policySettings = levels?.compactMap { policySettings in
            try? Level(name: policySettings.level, policy: policySettings.policy).set(
                by: policySettings.location.source)
        }
        var policies = PolicyTable(levels: policySettings ?? Level.standard(for: configuration.model))
        // In the order of the table, so that no entry moves the others.
        let ordered = overrides.map { (key: $0.scope.sortKey, setting: $0) }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }
        for (_, policySettings) in ordered {
            guard let level = policies.level(named: policySettings.level) else {
                let suggestion = policySettings.level.suggestion(from: policies.levels.map(\.name))
                report(
                    policySettings.location,
                    "unknown level \"\(policySettings.level.escapingControls)\": \(suggestion)")
                continue
            }
            var policy = policySettings.policy
            do {
                policy = try policySettings.edit.applied(in: policies, to: policySettings.scope, level: level)
            } catch { report(policySettings.location, error.message) }
            policies.set(
                policy, level: level,
                from: Origin(policySettings.location.source, for: policySettings.scope))
        }
        for policySettings in (levels ?? []) + overrides {
            if let reason = configuration.model.refusal(of: policySettings.policy) {
                report(
                    policySettings.location, "\(InvalidPolicy(policySettings.policy, refusedBecause: reason))"
                )
            }
        }
        for policySettings in overrides {
            switch policySettings.scope {
            case .everyone: break
            case .group(let name): refusePattern(name, at: policySettings.location)
            case .node(let node): refusePattern(node.description, at: policySettings.location)
            }
        }
        var checked: Set<PolicyScope> = []
        for policySettings in ((levels ?? []) + overrides).reversed()
        where checked.insert(policySettings.scope).inserted {
            if let contradiction = policies.contradiction(within: policySettings.scope) {
                report(policySettings.location, contradiction)
            }
        }
        if policies.isTooLarge, let last = overrides.last {
            report(
                last.location,
                "too many groups and nodes have their own policies: the maximum is \(PolicyTable.maxScopes)")
        }
        configuration.policies = policies
    }

    mutating func finishExpected() {
        var known: [NodeIdentity: SourceLocation] = [:]
        for (node, location) in expected {
            refusePattern(node.description, at: location)
            if let other = known[node] {
                if other.source == location.source {
                    report(
                        location, "node \"\("\(node)".escapingControls)\" is listed twice in expect, first at \(other)")
                }
            } else {
                known[node] = location
                configuration.expected.append(node)
            }
        }
        if let last = expected.last, configuration.expected.count > configuration.limits.maxNodes {
            let count = configuration.expected.count
            report(
                last.location,
                "expect lists \(count) nodes, but limits.nodes is only \(configuration.limits.maxNodes): raise the limit"
            )
        }
    }

    /// - Parameter location: Where a profile was stated; nil if none was.
    mutating func finishProfile(at location: SourceLocation?, _ lateness: (String) throws -> LatenessProfile?) {
        guard configuration.model.isAdaptive else {
            if let location, configuration.profile != nil {
                report(location, "profile needs the detector 'adaptive', but the detector is '\(configuration.model)'")
            }
            configuration.profile = nil
            return
        }
        // A stated detector has no profile yet.
        guard let location else {
            configuration.model = ServiceConfiguration().model
            return
        }
        do {
            configuration.model = .adaptive(.init(profile: try configuration.profile.flatMap(lateness)))
        } catch {
            report(location, "\(error)")
        }
    }
}

extension PolicyScope {
    fileprivate var sortKey: [UInt8] {
        switch self {
        case .everyone: []
        case .group(let name): [1] + name.utf8
        case .node(let node): [2] + Array(node.group.utf8) + [0] + Array(node.name.utf8)
        }
    }
}

extension DetectorSpec {
    /// Also reads capitals, and spaces beside commas.
    package init(written text: String) throws {
        let parts = text.lowercased().split(separator: ",", omittingEmptySubsequences: false)
        try self.init(parsing: parts.map(\.trimmedSetting).joined(separator: ","))
    }
}
