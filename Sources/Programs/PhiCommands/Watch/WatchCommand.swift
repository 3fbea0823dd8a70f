import ArgumentParser
import PhiAccrual
import PhiChildProcesses
import PhiClient
import PhiCommandSupport
import PhiConfiguration
import PhiDetectorCluster
import PhiEvaluation
import PhiEventHooks
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiWatching
import PhiZeroMQ
import Synchronization

struct WatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch",
        abstract: "Print events as they happen, and run a command for each of them.",
        discussion: """
            Prints the current state of all nodes, and then every change as it happens: text on a terminal, one JSON \
            object per line in a pipe. It fetches events that it missed, as long as the detector keeps them.

            With --members, it prints which nodes join and which are lost, also if they restart at once. Use this in a program \
            that keeps a list of living nodes. docs/how-to/subscribe.md has the promise and the format.

            With --exec, it also runs a shell command for each event. The command gets the event as JSON on its standard \
            input, and its parts in the variables PHI_EVENT_KIND, PHI_EVENT_GROUP, PHI_EVENT_NODE, PHI_EVENT_LEVEL, \
            PHI_EVENT_FROM, PHI_EVENT_TO, PHI_EVENT_CODE, PHI_EVENT_AT, PHI_EVENT_EPOCH, PHI_EVENT_SEQUENCE, and \
            PHI_EVENT_EXPLANATION. Its output goes to standard error. Commands for events of one node run one after the \
            other. If commands are slower than events, 'phi watch' receives events more slowly, and loses none. After \
            SIGTERM or SIGINT, no more commands start, and running ones have at most --exec-timeout to end.

            A command that gets no recoveries, as with --to suspected, gets a suspicion only while it holds. The command is \
            not started or repeated once the node has been heard again, and it waits while the node is paused. Any other command \
            gets each event, and PHI_EVENT_HOLDS says whether the node still has that verdict.

            If the detector is unreachable or cannot judge for --timeout, the command gets a suspicion of the node \
            phi/detector@ADDRESS, and later its recovery. If the filters leave that out, --on-failure gets the suspicion. \
            Incidents reach the command only with --kind incident. docs/how-to/run-a-command.md has the details.

            With --cursor, the next 'phi watch' continues where this one ended, so the command misses no \
            event. It runs again only for events whose command was interrupted: PHI_EVENT_ATTEMPT is then above 1, and \
            PHI_EVENT_ID is the same. If the detector no longer has the next event, 'phi watch' exits with status 2, and the \
            next one continues from the current state. With --start, or at another detector of a cluster, it continues at once.

            With several --from, it prints only the verdicts on which a quorum of those detectors agrees, with their votes. \
            docs/reference/quorum.md shows the steps. If commands are slow, a suspicion that has already ended \
            may be left out.

            With --cluster, it prints the verdicts of a cluster. It asks one detector, and turns to the next --from if that one \
            fails. With --etcd, it reads them from etcd instead. Each then has the revision in which etcd \
            stored it. If etcd has compacted the events after a cursor, the last change of each node since then follows instead.

            With --notify, it finds incidents in those verdicts and sends them to receivers, as 'phi detect' does. A detector \
            that it cannot reach is an incident too, and does not end it. SIGHUP makes it read the file again.

            The exit status is 1 if a command failed after all its retries. It is 2 if no detector was reached, \
            or if the detector lacks a level of --level. If it loses such a level later, the watcher says so and goes on, and the detector \
            counts as unable to judge.

            Examples:
            phi watch --json | jq 'select(.to == "suspected") | .node'
            phi watch --group web --level evict --to suspected --cursor replace.cursor --exec './replace "$PHI_EVENT_NODE"'
            phi watch --level suspect --exec ./page --cursor page.cursor --retry 5
            phi watch --from-state suspected --to trusted --exec ./resolve
            """)

    @OptionGroup var detectors: DetectorOptions
    @Flag(help: "Print the living members, and then who joins and who is lost, instead of events.")
    var members = false
    @Option(
        help: ArgumentHelp(
            "Publish a notice if a node has had too few votes for this time (default 60s).", valueName: "duration"),
        transform: Parsing.duration)
    var undecidedAfter: Duration?
    @Option(
        help: ArgumentHelp(
            "With 'timeout': count a suspicion after a closed connection only once the timeout has passed.",
            valueName: "cause"))
    var requireCause: RequiredCause?
    @Option(
        help: ArgumentHelp(
            """
            Where to begin: 'snapshot' (the current state, the default), 'beginning' (the oldest event that the detector \
            has), or 'now' (only new events). With a new --cursor, the default is the nodes that are suspected, and \
            then new events.
            """, valueName: "place"))
    var start: PhiEvents.Start?
    @Option(help: "Only events of this level, such as suspect (repeatable).")
    var level: [String] = []
    @OptionGroup var nodes: NodeOptions
    @Option(help: ArgumentHelp("Only changes from this verdict, such as suspected (repeatable).", valueName: "state"))
    var fromState: [Verdict] = []
    @Option(help: ArgumentHelp("Only changes to this verdict, such as trusted (repeatable).", valueName: "state"))
    var to: [Verdict] = []
    @OptionGroup var kinds: KindOption
    @OptionGroup var format: Format
    @OptionGroup var times: TimeOptions
    @Option(
        name: .customLong("exec"), help: ArgumentHelp("Run this shell command for each event.", valueName: "command"))
    var command: String?
    @Option(help: ArgumentHelp("Maximum number of commands that run at the same time.", valueName: "number"))
    var jobs = 4
    @Option(
        help: ArgumentHelp("Time limit of a command (default 30s).", valueName: "duration"), transform: Parsing.duration
    )
    var execTimeout: Duration = .seconds(30)
    @Option(
        help: ArgumentHelp(
            "File that stores which events are done, so that the next 'phi watch' continues there.", valueName: "file"))
    var cursor: String?
    @Option(
        help: ArgumentHelp(
            "Repeat a failed command up to this many times, after 1, 2, 4 s, and so on.", valueName: "number"))
    var retry = 0
    @Option(
        help: ArgumentHelp(
            "Run this shell command if the command of --exec failed after all its retries, or does not get the loss of the detector.",
            valueName: "command"))
    var onFailure: String?
    @Option(
        help: ArgumentHelp(
            "Collect events for this time, and run one command for all of them. It gets a JSON array, and their number in PHI_EVENT_COUNT.",
            valueName: "duration"),
        transform: Parsing.duration)
    var gather: Duration?
    @Option(
        help: ArgumentHelp(
            "Exit with status 2 if no detector was reached in this time (default 30s). With --exec, report a later loss after it.",
            valueName: "duration"),
        transform: Parsing.duration)
    var timeout: Duration = .seconds(30)
    @Option(
        name: .customLong("for"), help: ArgumentHelp("Stop after this time.", valueName: "duration"),
        transform: Parsing.duration)
    var time: Duration?
    @OptionGroup(title: "Notifications") var notify: NotifyOptions
    @OptionGroup(title: "Cluster") var cluster: ClusterOptions
    @Option(help: ArgumentHelp("With --cluster and --etcd: begin after this etcd revision.", valueName: "number"))
    var afterRevision: Int64?
    @OptionGroup(title: "Security") var keys: KeyOptions

    enum RequiredCause: String, ExpressibleByArgument, CaseIterable { case timeout }
    enum Output: String, ExpressibleByArgument, CaseIterable { case text, json }
    struct Format: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "Format: 'text', or 'json' with one object per line (default: text on a terminal, JSON in a pipe).",
                valueName: "format"))
        var output: Output?
        @Flag(help: "Short for '--output json'.")
        var json = false

        var isJSON: Bool { output == .json || output == nil && (json || !Console.isTerminal) }
    }

    func validate() throws {
        if members { try validateForMembers() }
        guard (1...1000).contains(jobs) else {
            throw ValidationError("--jobs must be from 1 to 1000, found \(jobs)")
        }
        guard (0...1000).contains(retry) else {
            throw ValidationError("--retry must be from 0 to 1000, found \(retry)")
        }
        if detectors.isVoting, cluster.withoutEtcd == nil, cursor != nil || start == .beginning {
            throw ValidationError(
                "a quorum has no event log, so it cannot use --cursor or --start beginning: use --start snapshot or now"
            )
        }
        if !detectors.isVoting, undecidedAfter != nil || requireCause != nil {
            throw ValidationError(
                "--undecided-after and --require-cause are about votes: add --quorum, or a second --from")
        }
        if try etcd != nil && !(detectors.from + detectors.control).isEmpty
            || cluster.cluster != nil && detectors.quorum != nil
        {
            throw ValidationError(
                "a cluster counts the votes itself: use --cluster without --quorum, and with either --etcd or --from")
        }
        if let afterRevision, cluster.etcd.isEmpty || start != nil || !(0..<1 << 49).contains(afterRevision) {
            throw ValidationError(
                "--after-revision needs --cluster, --etcd, and the revision of one of its events, and replaces --start")
        }
        let needsCommand = [
            ("--cursor", cursor != nil), ("--retry", retry > 0), ("--on-failure", onFailure != nil),
            ("--gather", gather != nil),
        ]
        if command == nil, let option = needsCommand.first(where: \.1)?.0 {
            throw ValidationError("\(option) is about commands: add --exec with the command to run for each event")
        }
        if format.json, format.output == .text {
            throw ValidationError("--json and --output text cannot be combined: use one of them")
        }
        try validateFilter()
    }

    private func validateFilter() throws {
        let filter = try filter
        if let contradiction = filter.contradiction { throw ValidationError(contradiction) }
        if !notify.receivers.isEmpty, command == nil, filter != EventFilter() {
            throw ValidationError(
                "the filters have no effect on the alerts of --notify: select nodes at the receiver, as in '{slack: URL, group: db}', "
                    + "and set the level as incidents.level in a file")
        }
    }

    private func validateForMembers() throws {
        let aboutEvents = [
            ("--exec", command != nil), ("--start", start != nil), ("--from-state", !fromState.isEmpty),
            ("--to", !to.isEmpty),
            ("--kind", !kinds.selected.isEmpty), ("--notify", !notify.receivers.isEmpty),
            ("--quorum", detectors.quorum != nil),
            ("--undecided-after", undecidedAfter != nil), ("--require-cause", requireCause != nil),
            ("--cursor", cursor != nil), ("--etcd", !cluster.etcd.isEmpty), ("a second --level", level.count > 1),
        ]
        guard let option = aboutEvents.first(where: \.1)?.0 else { return }
        throw ValidationError(
            "--members cannot be used with \(option): it selects by --group, --node, --label, and one --level")
    }

    private var etcd: (cluster: String, etcd: EtcdAccess)? {
        get throws { cluster.withoutEtcd == nil ? try cluster.access(isInsecure: keys.isInsecure) : nil }
    }

    private var filter: EventFilter {
        get throws {
            EventFilter(
                levels: Set(level), nodes: try nodes.selection, kinds: kinds.selected, from: Set(fromState), to: Set(to)
            )
        }
    }

    func run() async throws {
        guard members else { return try await watchEvents() }
        let watch = MemberWatch(
            membership: Membership(of: try nodes.selection, level: level.first),
            detectors: try detectors.controls(with: keys),
            times: format.isJSON ? nil : times.text(), timeout: timeout)
        try await watch.run(for: time)
    }

    private func watchEvents() async throws {
        if notify.testNotify, let file = try InvalidConfiguration.reported(notify.read) {
            return try file.receivers.sendTests(
                from: .init(scope: file.incidents.scope ?? Machine.name, page: file.page))
        }
        let signals = await trapStopSignals()  // before the first command starts
        if command != nil || !notify.receivers.isEmpty { Console.neverBlock() }
        var quorum = try detectors.detectors(with: etcd == nil ? keys : nil)
        (quorum.undecidedAfter, quorum.requiresTimeout) = (undecidedAfter ?? quorum.undecidedAfter, requireCause != nil)
        if let warning = quorum.warning, cluster.cluster == nil { Console.note(warning) }
        let file = try cursor.map { try CursorFile(path: $0) }
        let known = try file?.read()
        let (first, (problems, report)) = (FirstProblem(), AsyncStream<Void>.makeStream())
        let (filter, text) = (try filter, format.isJSON ? nil : EventText(times: times.text()))
        let feed =
            try cluster.withoutEtcd.map {
                .journal(
                    of: $0,
                    try detectors.controls(with: keys).preferringLog(
                        of: known?.cursor, prefix: EventQuery.clusterPrefix
                    ) { $0 })
            } ?? VerdictFeed(quorum, isVoting: detectors.isVoting, cluster: etcd)
        let hooks = try command.map { line in
            try WatchHooks(
                plan(for: line, reading: feed), filter: filter, text: text, record: known, in: file,
                takesOnlySuspicions: file != nil && known == nil && start == nil && afterRevision == nil,
                detector: cluster.cluster ?? Self.place(of: quorum), timeout: timeout)
        }
        let notifier = try await WatchNotifier(notify, reading: feed) { report.finish() }
        let view = FeedView(
            filter: filter, alertLevel: notifier?.level, text: text, hooks: hooks,
            known: start == nil && known?.hasGap == false ? known?.cursor : nil, earlierEpoch: known?.cursor.epoch
        ) { error in
            first.note(error)
            report.finish()
        }
        let subscriber = try subscribe(view, to: feed, after: known, hooks: hooks)
        await untilStopped(by: signals) { [time, timeout, quorum, name = cluster.cluster] in
            await withTaskGroup { group in
                group.addTask { for await _ in subscriber.ended {} }
                group.addTask { try? await Task.sleep(for: time ?? .forever) }
                group.addTask { for await _ in problems {} }
                group.addTask {
                    guard (try? await Task.sleep(for: timeout)) != nil else { return }
                    if !view.isConnected, notifier == nil {
                        // An earlier watcher had a detector, so this is no wrong address.
                        if known != nil { hooks?.alarm.expire() }
                        return first.note(NoDetector(quorum: quorum, cluster: name, timeout: timeout))
                    }
                    try? await Task.sleep(for: .forever)
                }
                await group.next()
                group.cancelAll()
            }
        }
        hooks?.commands.stop()  // first: the subscriber may be blocked in a hook
        try notifier?.stop()
        try subscriber.stop()
        if let error = first.error ?? hooks?.commands.cursorError { throw error }
        Console.note(view.summary)
        if let hooks = hooks?.commands {
            Console.note(hooks.summary)
            if hooks.hasFailures { throw ExitCode(1) }
        }
    }

    private func plan(for line: String, reading feed: VerdictFeed) throws -> HookPlan {
        let output = try CommandOutput(receive: Console.passOn)
        var plan = HookPlan(
            command: HookPlan.shell(line, timeLimit: execTimeout, output: output), jobs: jobs, retries: retry,
            afterFailure: onFailure.map { HookPlan.shell($0, timeLimit: execTimeout, output: output) },
            gathering: gather)
        let others = try alternatives.map { $0.control }
        plan.hearsOfRecoveries = try filter.admitsRecoveries
        plan.inquiry = { feed.standings(of: $0, others: others) }
        return plan
    }

    /// The detectors of a cluster, if the watcher follows one of them at a time.
    private var alternatives: [FeedEndpoints] {
        get throws { cluster.cluster == nil ? try detectors.alternatives(with: keys) : [] }
    }

    private static func place(of quorum: Quorum) -> String {
        guard quorum.detectors.count == 1 else { return "quorum" }
        return quorum.detectors[0].events.address.replacing("tcp://", with: "").replacing("ipc://", with: "")
    }

    private func subscribe(_ view: FeedView, to feed: VerdictFeed, after record: WatchRecord?, hooks: WatchHooks?)
        throws
        -> SubscriberThread
    {
        // Without a gap, a watcher that finds another log ends before it begins anywhere.
        var start = VerdictFeed.Start()
        start.position = self.start ?? .snapshot
        start.cursor = record?.cursor
        start.revision = afterRevision
        start.printed = view.filter
        start.reportsLevels = !view.neededLevels.isEmpty
        if record?.cursor != nil, hooks?.followsPauses == true { start.onState = { view.recall($0) } }
        var feed = feed
        let ordered = try alternatives.preferringLog(of: start.cursor) { $0.control }
        if let first = ordered.first {
            feed = .detector(try VantagePoint(events: first.events, control: first.control))
            start.others = Array(ordered.dropFirst())
        }
        let subscriber = try feed.subscribe(from: start) { view.show($0) }
        try feed.detectors.map(\.events).reportSecurityProblems(as: .subscribe, unless: { view.isReceiving })
        return subscriber
    }
}

/// Why a watcher had to end.
final class FirstProblem: Sendable {
    private let first = Mutex<(any Error)?>(nil)
    var error: (any Error)? { first.withLock { $0 } }
    func note(_ error: any Error) { first.withLock { $0 = $0 ?? error } }
}

/// No detector was reached in time.
private struct NoDetector: Error, CustomStringConvertible {
    let quorum: Quorum
    let cluster: String?
    let timeout: Duration
    var description: String {
        let (endpoint, time) = (quorum.detectors[0].events, timeout.nanoseconds.seconds.formattedDuration)
        if let cluster { return "the cluster \(cluster) could not be read within \(time)" }
        guard quorum.detectors.count == 1 else {
            return
                "fewer than \(quorum.required) of the detectors could vote within \(time): 'phi status' with the same --from shows which answer"
        }
        return "no events from \(endpoint) within \(time): "
            + "check that 'phi detect' runs there with this endpoint as --events"
    }
}
