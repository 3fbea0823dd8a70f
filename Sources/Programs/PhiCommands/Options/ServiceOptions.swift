import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiConfiguration
import PhiNetworkProfiles
import PhiPlatform
import PhiPlatformFoundation
import PhiZeroMQ

/// The settings of `phi detect`. Options override the environment, and both override the configuration file.
///
/// The argument parser needs a literal declaration of each option. The rest is declared in `ConfigurationKey.all`.
struct ServiceOptions: ParsableArguments {
    @OptionGroup var documents: DocumentOptions
    @Option(help: .declared("--heartbeats", value: "endpoint")) var heartbeats: [String] = []
    @Option(help: .declared("--connect", value: "endpoint")) var connect: [String] = []
    @Option(help: .declared("--probe", value: "url|file")) var probe: [String] = []
    @Option(help: .declared("--shard")) var shard: String?
    @Option(help: .declared("--events", value: "endpoint")) var events: [String] = []
    @Option(help: .declared("--control", value: "endpoint")) var control: [String] = []
    @Option(help: .declared("--level", value: "name=policy")) var level: [String] = []
    @Option(help: .declared("--group-level", value: "group/name=policy")) var groupLevel: [String] = []
    @Option(help: .declared("--detector")) var detector: String?
    @Option(help: .declared("--profile", "Built in: \(ProfileOption.names).")) var profile: String?
    @Option(help: .declared("--expect", value: "group/node")) var expect: [String] = []
    @Option(help: .declared("--join-within", value: "duration")) var joinWithin: String?
    @Option(help: .declared("--retention", value: "duration")) var retention: String?
    @Option(help: .declared("--hold", value: "off|share")) var hold: String?
    @Option(help: .declared("--on-close", value: "off|time")) var onClose: String?
    @Option(help: .declared("--max-nodes", value: "number")) var maxNodes: String?
    @Option(help: .declared("--http", value: "host:port|off")) var http: String?
    @Option(help: .declared("--key", value: "file")) var key: String?
    @Option(help: .declared("--roles", value: "dir")) var roles: String?
    @Flag(help: .declared("--insecure")) var insecure = false
    @Option(help: .declared("--state", value: "dir")) var state: String?
    @Option(help: .declared("--record", value: "dir")) var record: String?
    @Option(help: .declared("--log", value: "format")) var log: String?
    @Option(help: .declared("--log-level", value: "level")) var logLevel: String?

    func validate() throws {
        try validateSettings()
        if Set(probe).count > 1, !probe.contains(where: { $0.contains("://") }) {
            throw ValidationError("--probe takes several URLs, but only one file: put all targets into one file")
        }
        if let profile = try profile.map(ProfileOption.init(parsing:)), let detector {
            try profile.validate(for: DetectorSpec(written: detector))
        }
    }

    /// Reads the options, the environment, and the configuration file as they are now.
    /// - Parameters:
    ///   - more: From other options of the command.
    ///   - gossip: Where the detector listens to other agents, if it is a gossip agent.
    /// - Throws: `InvalidConfiguration`, or the error that occurred when the file was read.
    func read(
        adding more: [OptionSetting] = [], gossip: Endpoint? = nil, secretsMayBeHidden: Bool = false
    ) throws -> EffectiveConfiguration {
        let environment = ProcessInfo.processInfo.environment
        let path =
            (documents.config ?? environment[ConfigurationSources.fileVariable].flatMap { $0.isEmpty ? nil : $0 }).map(
                \.trimmedSetting.expandingHome)
        let file = try path.map {
            (name: $0, contents: try InputFile.contents(ofFile: $0, upTo: ConfigurationSources.maxFileSize))
        }
        var sources = ConfigurationSources(file: file, environment: environment, options: try settings + more)
        sources.secretsMayBeHidden = secretsMayBeHidden
        sources.defaultState = { try StateHome(environment: environment).folder(of: $0, gossip: gossip) }
        sources.notify = try documents.notify.map(NotifyArgument.init(reading:))
        return try sources.read { try ProfileOption(parsing: $0).load()?.lateness }
    }
}

/// The options that are read as YAML, and belong to no single key.
struct DocumentOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Configuration file, also set by the variable PHI_CONFIG. docs/reference/configuration.md describes it.",
            valueName: "file"))
    var config: String?
    @Option(help: .notify) var notify: [String] = []
}

/// Apart from the others, because a gossip agent cannot be invited.
struct ListenOption: ParsableArguments {
    @Option(help: .declared("--listen", value: "address")) var listen: String?
}

extension ParsableArguments {
    /// The settings that these options make, found by the names of their properties.
    var settings: [OptionSetting] {
        get throws {
            let properties = Mirror(reflecting: self).children.compactMap {
                child -> (name: String, values: [String])? in
                guard let label = child.label else { return nil }
                switch child.value {
                case let option as Option<String?>: return (label, option.wrappedValue.map { [$0] } ?? [])
                case let option as Option<[String]>: return (label, option.wrappedValue)
                case let flag as Flag<Bool>: return (label, flag.wrappedValue ? ["true"] : [])
                default: return nil
                }
            }
            let values = Dictionary(uniqueKeysWithValues: properties.map { ($0.name, $0.values) })
            return try ConfigurationOption.all.flatMap { try $0.settings(values[$0.propertyLabel] ?? []) }
        }
    }

    func validateSettings() throws { try Parsing.explained { try ConfigurationSources.check(settings) } }
}

extension ConfigurationOption {
    /// The stored property behind `@Option var maxNodes`, for `--max-nodes`.
    fileprivate var propertyLabel: String {
        let words = name.dropFirst(2).split(separator: "-")
        return "_" + (words.prefix(1) + words.dropFirst().map { $0.capitalized[...] }).joined()
    }
}

extension ArgumentHelp {
    /// The help text in the declaration of a configuration key's option.
    /// - Parameter value: Stands for the option's value in the help; by default the option's name.
    static func declared(_ name: String, value: String? = nil, _ addition: String? = nil) -> ArgumentHelp {
        guard let option = ConfigurationOption.all.first(where: { $0.name == name }) else {
            preconditionFailure("no configuration key declares \(name)")
        }
        return ArgumentHelp(
            "\([option.help, addition].compactMap(\.self).joined(separator: " "))", valueName: value)
    }
}
