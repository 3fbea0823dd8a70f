import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiHeartbeatProtocol

struct TuneCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tune",
        abstract: "Show or change policies while the detector runs.",
        discussion: """
            Without a setting, the command shows the policy of each level, and the timeouts that it gives. --json has the \
            whole notation of the default policies.

            timeout=5s sets a fixed timeout. after=7s sets only the minimum timeout of the present policy, and \
            within=5s only the maximum. A setting applies at once to the first level, unless it begins with the name of \
            another. It overrides the configuration for the same nodes. A setting for a node overrides that for its \
            group, which overrides that for all nodes.

            --suggest and --what-if change nothing. --suggest finds nodes that were often suspected and came back by \
            themselves, and prints a command for each. --what-if says how many suspicions and alerts a setting would have \
            caused, and how soon it would find a crash.

            A pattern or a label gives the setting to each node that matches now, with one answer for each. --group alone also covers later nodes.

            Examples:
            phi tune --suggest
            phi tune --what-if after=7s --group edge
            phi tune after=7s --group edge
            phi tune evict=timeout=1m
            phi tune suspect=mistakes=1/7d,within=5s
            phi tune --unset suspect --group edge
            """)

    @Argument(
        help: ArgumentHelp(
            "[LEVEL=]POLICY: what to set, such as after=7s or evict=timeout=1m. A word without '=' is the same as --node.",
            valueName: "setting"))
    var words: [String] = []
    @Option(help: ArgumentHelp("Remove the policy that 'phi tune' set at this level.", valueName: "level"))
    var unset: String?
    @Option(
        help: ArgumentHelp(
            """
            Evaluate a setting without applying it, such as after=7s or evict=timeout=1m.
            """, valueName: "policy"),
        transform: PolicySetting.init)
    var whatIf: PolicySetting?
    @Flag(help: "Suggest settings from the suspicions of the last seven days.")
    var suggest = false
    @OptionGroup var options: SelectionOptions
    @OptionGroup var service: RequestOptions

    /// The detector replays all of its recent arrivals twice, which takes longer than other requests.
    private static let whatIfTimeout: Duration = .seconds(120)
    /// All nodes get their new timeouts first: some seconds with a hundred thousand young ones.
    private static let tuneTimeout: Duration = .seconds(60)

    private var nodes: SelectionOptions { options.adding(words.filter { !$0.contains("=") }) }
    private var setting: PolicySetting? { get throws { try words.first { $0.contains("=") }.map(PolicySetting.init) } }

    func validate() throws {
        guard [try setting != nil, unset != nil, whatIf != nil, suggest].count(where: \.self) <= 1 else {
            throw ValidationError("a setting, --unset, --what-if, and --suggest cannot be combined: use one of them")
        }
        guard words.count(where: { $0.contains("=") }) <= 1 else {
            throw ValidationError(
                "found several settings: join those of one level with commas, such as after=7s,within=20s")
        }
        for group in options.group where NameList([group]).onlyName != nil { _ = try Parsing.group(group) }
        if try setting == nil, unset == nil, whatIf == nil,
            let time = words.first(where: { (try? Parsing.duration($0)) != nil })
        {
            throw ValidationError(
                "\(time) is no setting: write after=\(time) for a minimum timeout, or --node \(time) for a node")
        }
        if let level = words.first(where: Level.standard.map(\.name).contains) {
            throw ValidationError(
                "a level needs its policy, as in \(level)=timeout=5s; for a node, write --node \(level)")
        }
        _ = try nodes.selection
    }

    func run() throws {
        let scope = try nodes.onlyScope(at: service)
        if suggest {
            let selection = try scope.map(NodeSelection.init) ?? nodes.selection
            try service.answer(.suggest(selection), defaultTimeout: Self.tuneTimeout) { (answer: SuggestAnswer) in
                answer.lines(from: "history")
            }
        } else if let whatIf {
            var request = WhatIfRequest(edit: whatIf.edit, level: whatIf.level, scope: scope ?? .everyone)
            // Without names, the detector would take the groups for one name.
            if scope == nil { request.nodes = try nodes.adding(nodes.node.isEmpty ? ["*"] : []).selection }
            try service.answer(.whatIf(request), defaultTimeout: Self.whatIfTimeout) { (answer: WhatIfAnswer) in
                answer.sentences
            }
        } else if let scope {
            try changeOrShow(scope)
        } else {
            try changeOrShow(each: nodes.scopes(at: service))
        }
    }

    /// A scope that is refused does not keep the setting from the others.
    private func changeOrShow(each scopes: [PolicyScope]) throws {
        var hasRefusal = false
        for scope in scopes {
            do { try changeOrShow(scope) } catch is ExitCode {
                hasRefusal = true
            } catch let error as ControlError
                where [.refused, .invalidPolicy].contains(error.code)
            {
                Console.error("\(scope): \(error.message)")
                hasRefusal = true
            }
        }
        if hasRefusal { throw ExitCode(1) }
    }

    private func changeOrShow(_ scope: PolicyScope) throws {
        if let setting = try setting { return try tune(try setting.level ?? firstLevel(), setting.edit, for: scope) }
        if let unset { return try tune(unset, nil, for: scope) }
        let node: NodeIdentity? = if case .node(let identity) = scope { identity } else { nil }
        try service.answer(.policies(of: node), defaultTimeout: Self.tuneTimeout) { (answer: PoliciesAnswer) in
            guard case .group(let name) = scope else { return Self.table(answer) }
            var shown = answer
            shown.overrides.removeAll { $0.group != name && $0.node?.hasPrefix("\(name)/") != true }
            return Self.table(shown)
        }
    }

    private func firstLevel() throws -> String {
        var client = try service.makeClient()
        return try client.status(within: service.timeout ?? .seconds(3)).levels.first?.name ?? ""
    }

    private func tune(_ level: String, _ edit: PolicyEdit?, for scope: PolicyScope) throws {
        let request = TuneRequest(level: level, edit: edit, scope: scope)
        try service.answer(.tune(request), defaultTimeout: Self.tuneTimeout) { (answer: TuneAnswer) in
            [answer.sentence]
        }
    }

    private static func table(_ answer: PoliciesAnswer) -> [String] {
        let ruleOfJobs = "a due time and a margin"
        let width = (answer.levels.map(\.policy) + answer.overrides.map(\.policy)).reduce(28) {
            max($0, PolicyName.of($1).count)
        }
        func row(_ level: String, _ scope: String, _ policy: String, _ origin: String, _ meaning: String) -> String {
            "\(level.padded(to: 8)) \(scope.escapingControls.padded(to: 20)) \(PolicyName.of(policy).padded(to: width)) "
                + "\(origin.padded(to: 20)) \(meaning)"
        }
        let levels = answer.levels.map { level in
            let policy = level.origin == Origin.Source.job.rawValue ? ruleOfJobs : level.policy
            return row(level.name, answer.node ?? "all nodes", policy, level.origin, meaning(level))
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
            lines.append(row(first.name, "jobs", ruleOfJobs, "job", jobs.description))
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

/// A change of a policy as the user writes it, with an optional level: `after=7s` or `evict=mistakes=1/30d`.
struct PolicySetting {
    /// Nil for the first level.
    let level: String?
    let edit: PolicyEdit
    /// Nil if only bounds change.
    var whole: Policy? { if case .whole(let policy) = edit { policy } else { nil } }

    init(_ text: String) throws {
        var policy = text[...]
        // Only a level puts a second '=' before the first comma.
        let hasLevel = text.prefix { $0 != "," }.count { $0 == "=" } > 1
        if hasLevel, let equals = text.firstIndex(of: "=") {
            level = text[..<equals].trimmedSetting
            policy = text[equals...].dropFirst()
        } else {
            level = nil
        }
        do { edit = try PolicyEdit(parsing: String(policy)) } catch { throw ValidationError(error.message) }
    }
}
