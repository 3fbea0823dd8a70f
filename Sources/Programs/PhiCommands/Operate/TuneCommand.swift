import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests

struct TuneCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tune",
        abstract: "Show or change thresholds and timeouts while the detector runs.",
        discussion: """
            A node is suspected when its φ reaches a threshold, which adapts by default. Without a setting, the command shows \
            the thresholds and the timeouts. --threshold 4 fixes the threshold, so that about one heartbeat in 10^4 is too late. \
            --unset undoes a setting.

            timeout=5s sets a fixed timeout. after=7s sets only the minimum timeout of the present policy, and \
            within=5s only the maximum. A setting applies at once to the first level, unless it begins with the name of \
            another. It overrides the configuration for the same nodes. A setting for a node overrides that for its \
            group, which overrides that for all nodes.

            --suggest and --what-if change nothing. --suggest finds nodes that were often suspected and came back by \
            themselves, and slow nodes that are always punctual, and prints a command for each. --what-if says how many suspicions and alerts a setting would have \
            caused, and how soon it would find a crash.

            A pattern or a label gives the setting to each node that matches now, with one answer for each. --group alone also covers later nodes.

            Examples:
            phi tune --threshold 4 --group edge
            phi tune edge-1 timeout=10s
            phi tune --suggest
            phi tune --what-if after=7s --group edge
            phi tune after=7s --group edge
            phi tune evict=timeout=1m
            phi tune suspect=mistakes=1/7d,within=5s
            phi tune --yaml
            phi tune --unset --group edge
            """)

    @Argument(
        help: ArgumentHelp(
            "[LEVEL=]POLICY: what to set, such as after=7s or evict=timeout=1m. A word without '=' is the same as --node.",
            valueName: "setting"))
    var words: [String] = []
    @OptionGroup var threshold: ThresholdOption
    @Option(
        defaultAsFlag: TuneRemoval.everyLevel, parsing: .next,
        help: ArgumentHelp("Remove what 'phi tune' has set for the selected nodes.", valueName: "level"))
    var unset: String?
    @Option(
        defaultAsFlag: Self.otherSetting, parsing: .next,
        help: ArgumentHelp(
            "Evaluate a setting without applying it, such as after=7s or --threshold 4.", valueName: "policy"))
    var whatIf: String?
    @Flag(help: "Suggest settings from the suspicions of the last seven days.")
    var suggest = false
    @Flag(help: "Print the present settings as the lines of a configuration that keep them.")
    var yaml = false
    @OptionGroup var options: SelectionOptions
    @OptionGroup var service: RequestOptions

    /// The detector replays all of its recent arrivals twice, which takes longer than other requests.
    private static let whatIfTimeout: Duration = .seconds(120)
    /// All nodes get their new timeouts first: some seconds with a hundred thousand young ones.
    private static let tuneTimeout: Duration = .seconds(60)

    /// The value of --what-if if no word follows it.
    private static let otherSetting = "the setting"

    /// The word after --what-if is a setting or a node, like the others.
    private var allWords: [String] {
        guard let whatIf, whatIf != Self.otherSetting else { return words }
        return words + [whatIf]
    }
    private var nodes: SelectionOptions { options.adding(allWords.filter { !$0.contains("=") }) }
    private var setting: PolicySetting? {
        get throws { try threshold.setting(with: allWords.first { $0.contains("=") }.map(PolicySetting.init)) }
    }

    func validate() throws {
        let hasTwoSettings = whatIf?.contains("=") == true && words.contains { $0.contains("=") }
        guard !hasTwoSettings,
            [try setting != nil || whatIf != nil, unset != nil, suggest, yaml].count(where: \.self) <= 1
        else {
            throw ValidationError(
                "a setting, --unset, --what-if, --suggest, and --yaml cannot be combined: use one of them")
        }
        guard !yaml || !service.json else {
            throw ValidationError("--yaml and --json cannot be combined: use one of them")
        }
        if try setting == nil, whatIf != nil {
            throw ValidationError("--what-if needs a setting, such as after=7s, timeout=10s, or --threshold 4")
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
        if try setting == nil, unset == nil, !suggest, !yaml, !service.json, let timeout = service.timeout {
            let meant = "timeout=\(TimeoutBound.time(timeout.nanoseconds))"
            throw ValidationError(
                "--timeout only limits the wait for the detector's answer: to set a timeout, write \(meant) in its place; "
                    + "to show the timeouts, leave it out")
        }
        _ = try nodes.selection
    }

    func run() throws {
        let removal = try unset.map { try TuneRemoval($0, of: self.nodes, at: service) }
        let nodes = removal?.nodes ?? nodes
        let scope = try nodes.onlyScope(at: service)
        if yaml {
            try TunedConfiguration(of: scope.map { [$0] } ?? nodes.scopes(at: service), at: service).print()
        } else if suggest {
            let selection = try scope.map(NodeSelection.init) ?? nodes.selection
            try service.answer(.suggest(selection), defaultTimeout: Self.tuneTimeout) { (answer: SuggestAnswer) in
                answer.lines(from: "history")
            }
        } else if whatIf != nil, let setting = try setting {
            var request = WhatIfRequest(edit: setting.edit, level: setting.level, scope: scope ?? .everyone)
            // Without names, the detector would take the groups for one name.
            if scope == nil { request.nodes = try nodes.adding(nodes.node.isEmpty ? ["*"] : []).selection }
            try service.answer(.whatIf(request), defaultTimeout: Self.whatIfTimeout) { (answer: WhatIfAnswer) in
                answer.sentences
            }
        } else if let scope {
            try changeOrShow(scope, removal)
        } else {
            try changeOrShow(each: nodes.scopes(at: service), removal)
        }
    }

    /// A scope that is refused does not keep the setting from the others.
    private func changeOrShow(each scopes: [PolicyScope], _ removal: TuneRemoval?) throws {
        var hasRefusal = false
        for scope in scopes {
            do { try changeOrShow(scope, removal) } catch is ExitCode {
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

    private func changeOrShow(_ scope: PolicyScope, _ removal: TuneRemoval?) throws {
        if let setting = try setting { return try tune(try setting.level ?? firstLevel(), setting.edit, for: scope) }
        if let removal {
            for level in try removal.levels(for: scope) { try tune(level, nil, for: scope) }
            return
        }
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
            let control = service.control.map { " --control \($0.description.quotedForShell)" } ?? ""
            let undo = answer.undo.map {
                "To undo: \($0.replacing(" && ", with: "\(control) && "))\(control)".escapingControls
            }
            let isDefault = answer.origin == Origin.Source.standard.rawValue
            let other = "The policy is now \(PolicyName.of(answer.policy)) (\(answer.origin)).".escapingControls
            return answer.sentences(about: scope) + [edit == nil && !isDefault ? other : nil, undo].compactMap(\.self)
        }
    }

    private static func table(_ answer: PoliciesAnswer) -> [String] {
        let ruleOfJobs = "a due time and a grace time"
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
                override.origin, meaning(override.allows))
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

    private static func meaning(_ range: TimeoutRange?) -> String {
        guard let range else { return "-" }
        return range.description + (range.thresholds.map { ", threshold φ = \($0)" } ?? "")
    }

    private static func meaning(_ level: LevelPolicyStatus) -> String {
        timeout(of: level) + (level.effectivePhi.map { ", threshold φ = \($0.formattedToThreeDigits)" } ?? "")
    }

    private static func timeout(of level: LevelPolicyStatus) -> String {
        guard let threshold = level.thresholdSeconds else { return meaning(level.allows) }
        let timeout = threshold.formattedDuration
        guard let left = level.secondsLeft else { return timeout }
        return left < 0
            ? "\(timeout), exceeded \((-left).formattedDuration) ago"
            : "\(timeout), reached in \(left.formattedDuration)"
    }
}
