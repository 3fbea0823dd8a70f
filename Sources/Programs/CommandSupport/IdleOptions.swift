/// Options that mean nothing beside the other options of a command.
package struct IdleOptions: Sendable {
    package let commands: [String]
    package let options: [String]
    /// The options are idle only if one of these is given. An empty list sets no condition.
    package let with: [String]
    /// The options are idle only if none of these is given.
    package let without: [String]
    private let advice: String

    /// All lists are separated by spaces.
    private init(
        _ commands: String, _ options: String, with: String = "", without: String = "",
        _ advice: String = "leave one of them out"
    ) {
        func words(_ list: String) -> [String] { list.split(separator: " ").map(String.init) }
        self.commands = words(commands)
        self.options = words(options)
        self.with = words(with)
        self.without = words(without)
        self.advice = advice
    }

    /// The help says that a schedule overrides these, so they only get a warning.
    package static let overridden: [IdleOptions] = [
        .init("beat phi-beat", "--every", with: "--schedule --cron"),
        .init("replay", "--interval", with: "--schedule --cron"),
    ]

    package static let refused: [IdleOptions] = [
        .init("compare", "--seed", without: "--synthetic", "add --synthetic"),
        .init("detect", "--check-config", with: "--test-notify", "run them one after the other"),
        .init(
            "pause", "--for --until --until-heard --alerts-only --reason --by", with: "--list",
            "to pause nodes, leave out --list"),
        .init("probe", "--to --log", with: "--check", "to probe the targets, leave out --check"),
        .init(
            "record", "--control --timeout --json --server-key", without: "--on --off",
            "write 'phi record --on' for a running detector, or 'phi record --for 1h DIR'"),
        .init(
            "record", "--for", with: "--on --off --csv",
            "leave it out, and end the recording of a detector with 'phi record --off'"),
        .init("record", "--heartbeats --connect --roles", with: "--on --off --csv"),
        .init("replay", "--timing", with: "--suggest", without: "--json"),
        .init("simulate", "--events", with: "--json"),
        .init("status", "--strict", with: "--watch --from --quorum", "leave out --strict"),
        .init("status", "-n", with: "--json", "select nodes with --state or --group"),
        .init("swarm", "--pause-for", without: "--pause", "say how many nodes hang, as in --pause 10"),
        .init("watch", "--jobs --exec-timeout", without: "--exec", "add --exec COMMAND"),
        .init(
            "watch", "--undecided-after --require-cause", with: "--cluster",
            "leave it out, because the cluster counts the votes itself"),
        .init("watch", "--key --server-key", with: "--etcd", "use --etcd-cert-file and --etcd-key-file"),
        .init("watch", "--exec --for --from", with: "--test-notify"),
        .init(
            "watch", "--cluster --etcd-user --etcd-password-file --etcd-ca-file --etcd-cert-file --etcd-key-file",
            with: "--members", "leave it out, because a detector in a cluster always lists the members of its cluster"),
    ]

    /// A sentence for each idle option among the arguments of a command.
    package func sentences(of command: String, arguments: [String]) -> [String] {
        guard commands.contains(command) else { return [] }
        let given = Set(arguments.optionNames)
        let cause = with.first(where: given.contains)
        guard with.isEmpty || cause != nil, given.isDisjoint(with: without) else { return [] }
        let condition = cause.map { "with \($0)" } ?? "without \(without.joined(separator: " or "))"
        return options.filter(given.contains).map { "\($0) has no effect \(condition): \(advice)" }
    }
}

extension [String] {
    /// The options among a command's arguments, without their values.
    var optionNames: [String] {
        prefix { $0 != "--" }.filter { $0.hasPrefix("-") }.map { String($0.prefix { $0 != "=" }) }
    }
}
