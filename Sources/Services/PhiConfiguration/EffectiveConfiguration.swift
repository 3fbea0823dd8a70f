import PhiAccrual
import PhiProbes

/// A parsed configuration, with the origin of each part.
package struct EffectiveConfiguration: Sendable {
    package let configuration: ServiceConfiguration
    /// Input that was ignored and does no harm, one sentence each.
    package let warnings: [String]
    /// The lines of an equivalent file, with the origin of each value in a comment.
    package let yaml: [String]
    /// Whether the user set the address for HTTP. Otherwise a detector may run without it.
    package let isHTTPRequired: Bool
    private let builder: ConfigurationBuilder

    init(_ builder: ConfigurationBuilder, warnings: [String]) {
        (configuration, self.warnings) = (builder.configuration, warnings)
        isHTTPRequired = builder.locations["http"] != nil
        yaml = ConfigurationText(builder).lines
        self.builder = builder
    }

    /// As `yaml`, but the listed URLs have the names of this plan. Default names depend on earlier lists.
    package func yaml(probing plan: ProbePlan) -> [String] {
        guard case .list(let list) = configuration.probe, list.plan.targets != plan.targets else { return yaml }
        var named = builder
        named.configuration.probe = .list(ProbeFile(plan))
        return ConfigurationText(named).lines
    }
}

/// A configuration as lines of YAML.
struct ConfigurationText {
    private(set) var lines: [String] = []
    private let builder: ConfigurationBuilder
    private let overrides: [PolicyScope: [ConfigurationBuilder.PolicySetting]]

    init(_ builder: ConfigurationBuilder) {
        self.builder = builder
        overrides = Dictionary(grouping: builder.overrides, by: \.scope)
        for key in ConfigurationKey.all { key.codec.print(&self, key.path) }
    }

    /// The lines of some keys.
    init(_ builder: ConfigurationBuilder, _ keys: [ConfigurationKey]) {
        (self.builder, overrides) = (builder, [:])
        for key in keys { key.codec.print(&self, key.path) }
    }

    var configuration: ServiceConfiguration { builder.configuration }

    /// Adds a line `key: value  # origin`, indented by the depth of its path.
    mutating func add(_ path: String, _ value: String) { add(path, raw: value.asYAML) }
    mutating func add(_ path: String, list: [String]) {
        add(path, raw: "[\(list.map { $0.contains(",") ? $0.inQuotes : $0.asYAML }.joined(separator: ", "))]")
    }
    mutating func add(_ path: String, mappings: [[(key: String, value: String)]]) {
        let items = mappings.map { mapping in
            "{\(mapping.map { "\($0.key): \($0.value.inQuotes)" }.joined(separator: ", "))}"
        }
        add(path, raw: "[\(items.joined(separator: ", "))]")
    }
    mutating func add(_ path: String, mapping parts: [ConfigurationKey]) {
        let keys = path.split(separator: ".")
        lines.append("\(String(repeating: "  ", count: keys.count - 1))\(keys.last ?? ""):")
        for part in parts { part.codec.print(&self, part.path) }
    }
    mutating func add(comment: String) { lines.append("# \(comment)") }
    private mutating func add(_ path: String, raw value: String) {
        let keys = path.split(separator: ".")
        let location = builder.locations[path]?.description ?? "default"
        add(depth: keys.count - 1, keys.last.map(String.init) ?? "", value, location)
    }
    private mutating func add(depth: Int, _ key: String, _ value: String, _ location: String) {
        lines.append("\(String(repeating: "  ", count: depth))\(key): \(value)  # \(location)")
    }

    mutating func addLevels() {
        lines.append("levels:")
        for (index, level) in builder.configuration.levels.enumerated() {
            let location = builder.levels?[index].location.description ?? "default"
            add(depth: 1, level.name.asYAML, level.policy.description.asYAML, location)
        }
    }

    mutating func addGroups() {
        let expected = Dictionary(grouping: builder.configuration.expected, by: \.group)
        let locations = Dictionary(builder.expected.map { ($0.node, $0.location) }) { first, _ in first }
        let overridden = scopes.compactMap { if case .group(let name) = $0 { name } else { nil } }
        let groups = Set(overridden).union(expected.keys).union(builder.groupSettings.keys)
        if !groups.isEmpty { lines.append("groups:") }
        for group in groups.sorted() {
            lines.append("  \(group.asYAML):")
            lines += builder.yaml(ofGroup: group).map { "    \($0)" }
            addOwnSettings(for: .group(group))
            addPolicies(for: .group(group))
            guard let nodes = expected[group] else { continue }
            lines.append("    expect:")
            for node in nodes {
                lines.append("      - \(node.name.asYAML)  # \(locations[node]?.description ?? "")")
            }
        }
    }

    mutating func addNodes() {
        let nodes = scopes.compactMap { if case .node(let node) = $0 { node } else { nil } }
        if !nodes.isEmpty { lines.append("nodes:") }
        for node in nodes.sorted(by: { $0.description < $1.description }) {
            lines.append("  \(node.description.asYAML):")
            addOwnSettings(for: .node(node))
            addPolicies(for: .node(node))
        }
    }

    /// The groups and nodes that have their own policies, or settings of jobs or incidents.
    private var scopes: Set<PolicyScope> {
        Set(overrides.keys).union(builder.jobSettings.keys).union(builder.incidentSettings.keys)
    }

    private mutating func addOwnSettings(for scope: PolicyScope) {
        for (key, setting) in (builder.incidentSettings[scope] ?? [:]).sorted(by: { $0.key < $1.key }) {
            add(depth: 2, key, setting.text, setting.location.description)
        }
        for key in ConfigurationBuilder.jobKeysOfNodes {
            guard let (text, location) = builder.jobSettings[scope]?.written[key] else { continue }
            add(depth: 2, key, text.asYAML, location.description)
        }
    }

    /// If several sources set a policy, the last one overrides the others.
    private mutating func addPolicies(for scope: PolicyScope) {
        guard let policySettings = overrides[scope] else { return }
        lines.append("    levels:")
        for level in builder.configuration.levels {
            guard let last = policySettings.last(where: { $0.level == level.name }) else { continue }
            add(depth: 3, level.name.asYAML, last.policy.description.asYAML, last.location.description)
        }
    }
}

extension String {
    /// As a YAML scalar outside brackets, quoted unless all its characters are harmless.
    var asYAML: String {
        let isPlain =
            (first?.isLetter == true || first?.isNumber == true || first == "/")
            && utf8.allSatisfy { $0.isPlain } && !hasSuffix(":") && lowercased() != "null"
        return isPlain ? self : inQuotes
    }
    fileprivate var inQuotes: String { "\"\(unicodeScalars.map(\.inQuotes).joined())\"" }
}

extension UInt8 {
    /// Whether the byte has no meaning in YAML after the first character. A colon has one only before a blank.
    fileprivate var isPlain: Bool {
        switch self {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: "=,/.:*_-".utf8.contains(self)
        }
    }
}

extension Unicode.Scalar {
    fileprivate var inQuotes: String {
        switch self {
        case "\"": "\\\""
        case "\\": "\\\\"
        default:
            switch properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator:
                "\\U" + String(repeating: "0", count: 8 - String(value, radix: 16).count) + String(value, radix: 16)
            default: String(self)
            }
        }
    }
}
