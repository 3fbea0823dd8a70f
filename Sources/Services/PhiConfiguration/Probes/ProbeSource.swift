import PhiAccrual
import PhiProbes

/// Where a detector finds the targets that it probes.
package enum ProbeSource: Hashable, Sendable {
    /// A file, which is read at the start and at each reload.
    case file(String)
    /// The list in the configuration itself.
    case list(ProbeFile)
}

extension ProbeSource {
    static let key = ConfigurationKey(
        "probe",
        ValueCodec(
            parse: { builder, value, path in builder.parse(probe: value, path) },
            print: { text, path in
                switch text.configuration.probe {
                case nil: text.add(path, "none")
                case .file(let file): text.add(path, file)
                case .list(let list): text.add(path, mappings: list.plan.withoutSecrets)
                }
            }, isEqual: { $0.probe == $1.probe }, standard: "none"),
        options: [
            .fileOrURLs(
                "--probe",
                help: "URL that the detector probes (repeatable), or a file with such targets (see 'phi probe').",
                example: "none")
        ],
        reload: .applied(\.probe) { _, _ in "probe has changed" },
        meaning: """
            What the detector [probes](probes.md), because it sends no heartbeats: a list of URLs or other targets, a file \
            with such a list, or `none`.
            """)
}

extension ConfigurationBuilder {
    fileprivate mutating func parse(probe value: RawValue, _ path: String) {
        if let text = value.string?.trimmedSetting, !text.contains("://") { return parse(probeFile: text, value, path) }
        guard value.entries == nil else { return report(value, path, expected: Self.formsOfProbe) }
        var reader = TargetReader()
        reader.readItems(value, path)
        do throws(InvalidConfiguration) {
            let list = try reader.finish()
            set(path, \.probe, list.plan.isEmpty ? nil : .list(list), at: value.location)
        } catch { problems += error.problems }
    }

    private mutating func parse(probeFile text: String, _ value: RawValue, _ path: String) {
        do {
            let file = text.asSwitch == false ? nil : value.location.input(try WrittenValue.path(text))
            set(path, \.probe, file.map(ProbeSource.file), at: value.location)
        } catch is Unexpected {
            report(value, path, expected: Self.formsOfProbe)
        } catch { report(value.location, "\(error)") }
    }

    private static let formsOfProbe = "a list of URLs, a file, or none"
}

extension ProbePlan {
    /// For a printed configuration. It leaves out logins, queries, headers, and arguments.
    fileprivate var withoutSecrets: [[(key: String, value: String)]] {
        let listed = discoveries.map { discovery in
            var template = discovery.template
            template.host = discovery.query.name
            return template.printed(as: "\(template.identity.group)/*")
        }
        return targets.map { $0.printed(as: "\($0.identity)") } + listed
    }
}

extension ProbeTarget {
    fileprivate func printed(as node: String) -> [(key: String, value: String)] {
        var settings = [
            (key: "node", value: node), ("url", description(of: probe.check)), ("every", probe.period.notation),
            ("timeout", probe.timeout.notation), ("failure_threshold", "\(probe.failureThreshold)"),
        ]
        guard case .http(let check) = probe.check else { return settings }
        if !check.verifies { settings.append(("verify", "false")) }
        if let file = check.caFile { settings.append(("ca_file", file)) }
        if !check.expect.isEmpty { settings.append(("expect", check.expect)) }
        if let statuses = check.statuses {
            settings.append(("status", statuses.map { "\($0)" }.joined(separator: ", ")))
        }
        if let follows = check.redirects.notation { settings.append(("follow_redirects", follows)) }
        return settings
    }
}
