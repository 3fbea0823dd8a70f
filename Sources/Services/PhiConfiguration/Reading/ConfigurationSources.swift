import PhiAccrual
import PhiEvents
import PhiPlainText

/// The sources of a configuration: a file, environment variables, and options. Each overrides the ones before it.
package struct ConfigurationSources: Sendable {
    /// Name and content of the file; nil without a file.
    package var file: (name: String, contents: [UInt8])?
    package var environment: [String: String] = [:]
    package var options: [OptionSetting] = []
    /// Whether a receiver's file that cannot be read is no mistake. The receivers are then unfit for sending.
    package var secretsMayBeHidden = false
    package var notify: [NotifyArgument] = []
    /// Gives the state directory of a configuration that states none.
    package var defaultState: @Sendable (ServiceConfiguration) throws -> String? = { _ in nil }

    /// Maximum size of a file in bytes. The names of tens of thousands of nodes fit.
    package static let maxFileSize = 1 << 20
    /// The environment variable that names the file.
    package static let fileVariable = "PHI_CONFIG"
    /// `PHI_` variables that are not keys of the configuration. The last two are for this project's own tools.
    fileprivate static let otherVariables = [
        fileVariable, "PHI_KEY", "PHI_ROLES", "PHI_SERVER_KEY", "PHI_INVITATION", "PHI_TOKEN", "PHI_PYTHON",
        "PHI_OPTIMIZE_TESTS",
        "PHI_WARNINGS_AS_ERRORS", "PHI_PROGRAM",
    ]

    package init(
        file: (name: String, contents: [UInt8])? = nil, environment: [String: String] = [:],
        options: [OptionSetting] = []
    ) {
        (self.file, self.environment, self.options) = (file, environment, options)
    }

    /// Parses all sources and checks that they are consistent.
    ///
    /// - Parameter lateness: Returns the profile with the given name or path.
    /// - Throws: All problems, not only the first.
    package func read(
        lateness: (String) throws -> LatenessProfile?
    ) throws(InvalidConfiguration) -> EffectiveConfiguration {
        var builder = ConfigurationBuilder()
        builder.secretsMayBeHidden = secretsMayBeHidden
        for (name, key) in ConfigurationKey.sharedVariables {
            guard let text = environment[name]?.trimmedSetting, !text.isEmpty else { continue }
            key.codec.parse(&builder, RawValue(content: .text(text), location: .variable(name)), key.path)
        }
        if let file { builder.parse(file.contents, named: file.name) }
        // A file of --notify is read in the same way, and must not change this.
        let isFileEmpty = builder.hasReadEmptyFile
        let warnings = builder.parse(environment: environment)
        for argument in notify { builder.parse(argument) }
        for option in options { builder.parse(option.written) }
        if builder.locations["state"] == nil {
            do { builder.configuration.state = try defaultState(builder.configuration) } catch {
                builder.report(.variable("HOME"), "\(error)")
            }
        }
        builder.finish(lateness: lateness)
        guard builder.problems.isEmpty else { throw InvalidConfiguration(builder.problems) }
        builder.configuration.provenance.file = file.flatMap { LoadedFile(path: $0.name, contents: $0.contents) }
        builder.configuration.provenance.isFileEmpty = isFileEmpty
        return EffectiveConfiguration(
            builder,
            warnings: warnings + builder.configuration.timeoutWarnings
                + builder.configuration.limits.warnings + builder.configuration.incidentWarnings)
    }

    /// Checks the options alone, each by itself.
    package static func check(_ options: [OptionSetting]) throws(InvalidConfiguration) {
        var builder = ConfigurationBuilder()
        for option in options { builder.parse(option.written) }
        guard builder.problems.isEmpty else { throw InvalidConfiguration(builder.problems) }
    }
}

extension ConfigurationBuilder {
    mutating func parse(_ contents: [UInt8], named name: String) {
        let first = SourceLocation.line(1, of: name)
        guard contents.count <= ConfigurationSources.maxFileSize else {
            return report(first, "the file is larger than the maximum of \(ConfigurationSources.maxFileSize) bytes")
        }
        do throws(UnreadableYAML) {
            let document = try RawValue(file: contents, named: name)
            hasReadEmptyFile = document.isNothing || document.entries?.isEmpty == true
            parse(document)
        } catch { problems.append(error.problem) }
    }

    /// Parses each variable as the value of its key in a file. Ignores empty variables.
    ///
    /// - Returns: A sentence for each unknown variable that starts with `PHI_`, and that another program may have set.
    fileprivate mutating func parse(environment: [String: String]) -> [String] {
        let keys = ConfigurationKey.all.reduce(into: [String: ConfigurationKey]()) { keys, key in
            if let variable = key.variable { keys[variable] = key }
        }
        var warnings: [String] = []
        for (name, text) in environment.sorted(by: { $0.key < $1.key }) where name.hasPrefix("PHI_") {
            if keys[name] != nil, text.isGarbled {
                report(.variable(name), "the value is not UTF-8: save the file that sets it as UTF-8")
            } else if let key = keys[name] {
                do throws(UnreadableYAML) {
                    let value = try RawValue(variable: name, text)
                    if case .nothing = value.content { continue }
                    key.codec.parse(&self, value, key.path)
                } catch { problems.append(error.problem) }
            } else if !text.isEmpty, let correction = Self.correction(ofVariable: name) {
                report(
                    .variable(name.escapingControls), "unknown environment variable: write \(correction), or unset it")
            } else if !ConfigurationSources.otherVariables.contains(name) {
                warnings.append("unknown environment variable \"\(name.escapingControls)\" is ignored")
            }
        }
        return warnings
    }

    /// What to write instead of a variable that nearly has the name of a setting; nil for any other variable.
    private static func correction(ofVariable name: String) -> String? {
        let variables =
            ConfigurationKey.all.compactMap(\.variable) + ConfigurationKey.sharedVariables.keys.sorted()
            + [ConfigurationSources.fileVariable]
        if let meant = name.variableMeant(among: variables) { return meant }
        for key in ConfigurationKey.all {
            guard let variable = key.variable,
                let nested = key.family.first(where: { name == "PHI_" + $0.path.uppercased().replacing(".", with: "_") }
                )
            else { continue }
            let names = nested.path.split(separator: ".").dropFirst()
            return "\(variable)='\(names.reversed().reduce("VALUE") { value, name in "{\(name): \(value)}" })'"
        }
        return nil
    }
}
