import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import PhiAccrual
import PhiClient

struct TuneCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tune",
        abstract: "Show or change policies while the detector runs.",
        discussion: """
            Without a setting, the command shows the policy of each level, its scope, its origin, and the timeouts \
            that it gives. A setting applies at once and overrides the configuration for the same nodes. Node settings \
            override group settings, which override global ones. --what-if changes nothing: the detector replays its \
            recent arrivals under the effective policy and under the proposed one, and names the \
            nodes with the most false suspicions.

            Examples:
            phi tune
            phi tune suspect=mistakes=1/7d,within=5s --group edge
            phi tune --unset suspect --group edge
            phi tune --what-if suspect=mistakes=1/1h
            """)

    @Argument(help: "LEVEL=POLICY: a policy to set, such as suspect=mistakes=1/7d.", transform: Parsing.setting)
    var setting: Level?
    @Option(help: ArgumentHelp("Remove the policy that 'phi tune' set at this level.", valueName: "level"))
    var unset: String?
    @Option(
        help: ArgumentHelp(
            """
            Evaluate a policy without applying it, such as mistakes=1/1h (for the first level) or \
            evict=mistakes=1/30d.
            """, valueName: "policy"),
        transform: Parsing.proposal)
    var whatIf: WhatIfRequest?
    @Option(help: "Set, remove, or evaluate the policy only for this group.", transform: Parsing.group)
    var group: PolicyScope?
    @Option(
        help: "Set, remove, evaluate, or show policies only for this node, as group/name or as a unique name.",
        transform: NodeName.parse)
    var node: NodeName?
    @OptionGroup var service: RequestOptions

    /// The detector replays all of its recent arrivals twice, which takes longer than other requests.
    private static let whatIfTimeout: Duration = .seconds(120)
    /// All nodes get their new timeouts first: some seconds with a hundred thousand young ones.
    private static let tuneTimeout: Duration = .seconds(60)

    func validate() throws {
        guard [setting != nil, unset != nil, whatIf != nil].count(where: \.self) <= 1 else {
            throw ValidationError("a setting, --unset, and --what-if cannot be combined: use one of them")
        }
        guard group == nil || node == nil else {
            throw ValidationError("--group and --node cannot be combined: use one of them")
        }
        guard group == nil || setting != nil || unset != nil || whatIf != nil else {
            throw ValidationError("--group needs a setting such as suspect=mistakes=1/7d, --unset, or --what-if")
        }
    }

    func run() throws {
        let node = try node?.identity(at: service)
        let scope = node.map { .node($0) } ?? group ?? .everyone
        if let setting {
            try tune(setting.name, setting.policy, for: scope)
        } else if let unset {
            try tune(unset, nil, for: scope)
        } else if var whatIf {
            whatIf.scope = scope
            try service.answer(.whatIf(whatIf), defaultTimeout: Self.whatIfTimeout) { (answer: WhatIfAnswer) in
                answer.sentences
            }
        } else {
            try service.answer(.policies(of: node), defaultTimeout: Self.tuneTimeout, asText: Self.table)
        }
    }

    private func tune(_ level: String, _ policy: Policy?, for scope: PolicyScope) throws {
        let request = TuneRequest(level: level, policy: policy, scope: scope)
        try service.answer(.tune(request), defaultTimeout: Self.tuneTimeout) { (answer: TuneAnswer) in
            [answer.sentence]
        }
    }

    private static func table(_ answer: PoliciesAnswer) -> [String] {
        let width = (answer.levels.map(\.policy) + answer.overrides.map(\.policy)).reduce(28) { max($0, $1.count) }
        func row(_ level: String, _ scope: String, _ policy: String, _ origin: String, _ meaning: String) -> String {
            "\(level.padded(to: 8)) \(scope.escapingControls.padded(to: 20)) \(policy.padded(to: width)) "
                + "\(origin.padded(to: 20)) \(meaning)"
        }
        let levels = answer.levels.map { level in
            row(level.name, answer.node ?? "all nodes", level.policy, level.origin, meaning(level))
        }
        // The level rows show the global policies.
        let overrides = answer.overrides.filter { $0.node != nil || $0.group != nil }.map { override in
            row(
                override.level, override.node ?? "group \(override.group ?? "-")", override.policy,
                override.origin, override.allows?.description ?? "-")
        }
        let head = row("LEVEL", "FOR", "POLICY", "SET BY", "TIMEOUT")
        // For a single node, the level rows already show its effective policies. Other overrides do not apply to it.
        var lines = [head] + levels + (answer.node == nil ? overrides : [])
        if let jobs = answer.jobs, let first = answer.levels.first {
            lines.append(row(first.name, "jobs", "a due time and a margin", "job", jobs.description))
        }
        if let rule = answer.job {
            lines.append("The node is a job, and follows its own rule: \(rule).".escapingControls)
        }
        return lines
    }

    private static func meaning(_ level: LevelPolicyStatus) -> String {
        guard let threshold = level.thresholdSeconds else { return level.allows?.description ?? "-" }
        let timeout = threshold.formattedDuration
        guard let left = level.secondsLeft else { return timeout }
        return left < 0
            ? "\(timeout), exceeded \((-left).formattedDuration) ago"
            : "\(timeout), reached in \(left.formattedDuration)"
    }
}

extension Parsing {
    /// Parses a policy to set, with its level.
    static func setting(_ text: String) throws -> Level {
        guard text.contains("="), try proposal(text).level == nil else { return try level(text) }
        throw ValidationError("the policy has no level: write, for example, 'suspect=\(text)'")
    }

    /// Parses a policy to try, with an optional level: `mistakes=1/1h` or `evict=mistakes=1/30d`.
    static func proposal(_ text: String) throws -> WhatIfRequest {
        if let policy = try? Policy(parsing: text) { return WhatIfRequest(policy: policy) }
        // Only a level puts a second '=' before the first comma. The error message is about what the text was meant to be.
        guard text.prefix(while: { $0 != "," }).count(where: { $0 == "=" }) > 1 else {
            return WhatIfRequest(policy: try policy(text))
        }
        let level = try level(text)
        return WhatIfRequest(policy: level.policy, level: level.name)
    }
}
