import ArgumentParser
import HeartbeatPublisher
import PhiBasics
import PhiChildProcesses
import PhiCommandSupport
import PhiHeartbeatFormat
import PhiPlatform
import PhiZeroMQ

package struct BeatCommand: AsyncParsableCommand, JobCommand {
    package static let configuration = CommandConfiguration(
        commandName: "beat",
        abstract: "Send heartbeats for one node, or for nodes named on standard input.",
        discussion: """
            To watch a server, run it under 'phi beat --node web/web-1 -- ./server'. For a cron job, add --once, and --every or --schedule.

            The command runs until SIGTERM or SIGINT. It then sends a goodbye, so that detectors do not suspect the \
            node. After SIGTERM, that goodbye is a stop, which alerts if the group stays without a node. After SIGKILL there is no goodbye, and the node is suspected.

            With a program after --, or a shell command in --while, it sends heartbeats as long as that runs, and exits with \
            its status. If the program ends by itself or cannot be started, detectors get a failure report and suspect the node at \
            once. With --finishes, a success is a goodbye instead. If 'phi beat' is killed, the program ends too.

            Signals are passed on to the program, so SIGHUP can reload it. After SIGTERM, SIGINT, or the time of --for, \
            heartbeats continue until all processes of the program's group have ended. The node then says goodbye.

            With --once, the node is a job, as with a URL: the command reports the start of the program, if there is one, and then \
            its success, or its failure with the exit status. If no detector subscribes within ten seconds, it exits with status 2, \
            unless the program has failed. It tries to report a failure for up to two minutes. \
            If a time, a schedule, a zone, or a label is invalid, \
            the command says so, runs and reports the program without that option, and exits with status 64 in place of 0. \
            An option that is given twice, or a misspelt variable, does not cost the run either.

            With --lines, each line of standard input is a heartbeat of the node that it names. When the input ends, \
            there is no goodbye, because the nodes may still run.

            Examples:
            phi beat --group edge --node edge-1 --every 1s -- ./my-service --port 8080
            phi beat --group jobs --node backup --once --schedule '0 3 * * *' -- ./backup
            mosquitto_sub -v -t 'fleet/+/state' | phi beat --group fleet --lines --pattern 'fleet/([^/]+)/'
            """)

    @Option(
        name: .customLong("to"),
        help: ArgumentHelp(
            "Endpoint of a detector to send heartbeats to (repeatable; default: PHI_HEARTBEATS, the invitation's, or tcp://127.0.0.1:7710).",
            valueName: "endpoint"))
    var toLists: [EndpointList] = []
    var to: [Endpoint] { toLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("bind"),
        help: ArgumentHelp(
            "Endpoint to bind; detectors connect to it with 'phi detect --connect' (repeatable).", valueName: "endpoint"
        ))
    var bindLists: [EndpointList] = []
    var bind: [Endpoint] { bindLists.flatMap(\.endpoints) }
    @Option(name: .customLong("group"), help: "Group of the node (default: that of the invitation).")
    var statedGroup: String?
    @Option(
        help:
            "Name of the node within its group (default after 'phi join', and for an empty name: the invited node, or the host name). Not with --lines."
    )
    var node: String?
    @Flag(help: "Report one run of a job.")
    var once = false
    @Flag(help: "Send a heartbeat for each line of standard input, as the node with this name.")
    var lines = false
    @Option(
        help: ArgumentHelp(
            "With --lines: a regular expression that finds the name in the line. Its first capture counts, or the whole match.",
            valueName: "regex"))
    var pattern: String?
    @Option(
        name: .customLong("every"),
        help: ArgumentHelp(
            "Time between heartbeats (default 1s). With --lines or --once: how often lines or runs usually come, if that is known.",
            valueName: "duration"))
    var everyText: String?
    var every: Duration? { try? everyText.map(Parsing.duration) }
    @Option(
        name: .customLong("label"),
        help: ArgumentHelp(
            "NAME=VALUE: a label that describes the node, such as zone=eu-1 (repeatable).", valueName: "name=value"))
    var labelTexts: [String] = []
    var label: [Label] { labelTexts.compactMap { try? Parsing.label($0) } }
    @Option(
        name: .customLong("while"),
        help: ArgumentHelp("Run this shell command as the program.", valueName: "command"))
    var command: String?
    @Flag(
        help:
            "The program is meant to end: say goodbye if it succeeds. Otherwise each end that no one has asked for is a failure."
    )
    var finishes = false
    @Option(
        name: .customLong("for"), help: ArgumentHelp("Stop after this time, with a goodbye.", valueName: "duration"))
    var timeText: String?
    var time: Duration? { try? timeText.map(Parsing.duration) }
    @Option(
        name: .customLong("stop-timeout"),
        help: ArgumentHelp(
            "Send SIGKILL to the program's processes if they still run this long after a stop, or after the program's end (default: no limit).",
            valueName: "duration"))
    var stopTimeoutText: String?
    var stopTimeout: Duration? { try? stopTimeoutText.map(Parsing.duration) }
    @OptionGroup(title: "Jobs, with --once") var job: JobArguments
    @OptionGroup(title: "Security") var keys: KeyOptions
    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("After --: a program and its arguments, to run without a shell.", valueName: "program"))
    var arguments: [String] = []

    package var runsJob: Bool { once }

    package func validate() throws {
        if invalidInvitation != nil { return try validateProgram() }
        _ = try naming.group
        guard try lines || node != nil || !once && !naming.invitations.isEmpty else {
            throw ValidationError(
                "--node is missing: give the node a name, or use --lines for nodes that lines of text name")
        }
        if lines, let option = [node.map { _ in "--node" }, command.map { _ in "--while" }].compactMap(\.self).first {
            throw ValidationError("\(option) cannot be combined with --lines: leave one of them out")
        }
        if once, lines { throw ValidationError("--once cannot be combined with --lines: leave one of them out") }
        if !once, let option = job.firstGiven { throw ValidationError("\(option) needs --once") }
        try validateProgram()
        _ = try Parsing.explained {
            if lines { _ = try LinePattern(pattern) }
            return try identity
        }
        if !once, let problem = descriptionProblems.first { throw ValidationError(problem) }
    }

    /// What is wrong with the options that a node can do without. For a job, that must not cost the run.
    private var descriptionProblems: [String] {
        var problems: [String] = []
        func check<Value>(_ text: String, of option: String, _ parse: (String) throws -> Value) {
            do { _ = try parse(text) } catch {
                problems.append("The value '\(text)' is invalid for '\(option)': \(error)")
            }
        }
        if let everyText { check(everyText, of: "--every <duration>", Parsing.duration) }
        if let timeText { check(timeText, of: "--for <duration>", Parsing.duration) }
        if let stopTimeoutText { check(stopTimeoutText, of: "--stop-timeout <duration>", Parsing.duration) }
        for text in labelTexts { check(text, of: "--label <name=value>", Parsing.label) }
        if let every, Float(every.nanoseconds.seconds) > HeartbeatFrame.longestInterval {
            problems.append("--every is longer than a year: leave it out, and detectors learn the interval")
        }
        if once, finishes { problems.append("--finishes means nothing with --once: leave it out") }
        if !lines, pattern != nil { problems.append("--pattern needs --lines") }
        let aboutProgram = [
            ("--send-output", job.sendOutput), ("--stop-timeout", stopTimeout != nil), ("--for", once && time != nil),
            ("--finishes", finishes),
        ]
        for (option, isGiven) in aboutProgram where isGiven && program == nil {
            problems.append("\(option) needs a program: name it after --, or use --while")
        }
        do { _ = try announcement } catch { problems.append("\(error)") }
        return problems + label.conflicts
    }
    private func validateProgram() throws {
        // An empty variable in a script must not give a node that is healthy without its program.
        if arguments.first?.isEmpty ?? (CommandLine.arguments.last == "--") {
            throw ValidationError("the program after -- is missing: name it, or leave -- out")
        }
        if !arguments.isEmpty, lines || command != nil {
            throw ValidationError(
                "a program after -- cannot be combined with \(lines ? "--lines" : "--while"): leave one of them out")
        }
    }
    private var program: Program? {
        arguments.isEmpty ? command.map(Program.init(shell:)) : Program(arguments: arguments)
    }
    private var naming: NodeNaming {
        // The agent's unit passes its variable NODE, which is usually empty.
        let name = node == "" && !once ? nil : node
        return NodeNaming(statedGroup: statedGroup, statedName: lines ? "n" : name)
    }
    /// Why a job with a program has no name. That must not cost its run.
    private var invalidInvitation: (any Error)? {
        guard once, naming.needsInvitation, program != nil else { return nil }
        var obstacle: String?
        do { _ = try DetectorSearch(for: .heartbeats).invitation { obstacle = $0 } } catch { return error }
        return obstacle.map(InvalidInvitation.init)
    }
    private var identity: NodeIdentity { get throws { try naming.identity } }
    private var announcement: NodeAnnouncement {
        get throws {
            try NodeAnnouncement(
                identity: identity,
                labels: Dictionary(label.map { ($0.name, $0.value) }) { _, last in last })
        }
    }
    private var endpoints: (connect: [Endpoint], bind: [Endpoint]) {
        get throws { try keys.secured(connect: to, bind: bind, node: try? identity) }
    }

    package init() {}

    package func run() async throws {
        for label in label where label.value.contains(",") && label.value.contains("=") {
            Console.warn("the label \(label.name) has the value '\(label.value)': for several labels, repeat --label")
        }
        if let error = invalidInvitation, let program {
            let status = await run(program, under: try Supervisor()) { _ in }
            Console.error("the run is not reported: \(error)")
            throw ExitCode(status == 0 ? 2 : status)
        }
        if lines { return try await runLines() }
        if once { return try await runOnce() }
        if let program { return try await run(program) }
        let signals = await trapStopSignals()
        let publisher = try startPublisher()
        let isStop = await untilStopped(by: signals) { await waitForTimeLimit() }
        await Self.sayGoodbye(for: publisher, isStop: isStop)
    }

    private static func sayGoodbye(for publisher: HeartbeatPublisher, isStop: Bool) async {
        guard let time = ServiceManager.plannedAbsence else { return await publisher.leave(stopped: isStop) }
        await publisher.leave(backWithin: time)
    }

    private func run(_ program: Program) async throws {
        let supervisor = try Supervisor()
        let publisher = try startPublisher()
        var mayEnd = finishes
        var isStop = false
        let status = await run(program, under: supervisor) { ending in
            switch ending {
            case .interrupted(let bySigterm):
                mayEnd = true
                isStop = bySigterm
            case .failed(let reason): await publisher.fail(reason: reason)
            case .finished where mayEnd: await Self.sayGoodbye(for: publisher, isStop: isStop)
            default:
                await publisher.fail(reason: "exit status 0, although no one has stopped it")
                Console.note(
                    "the program has ended by itself, which is a failure: if it is meant to end, add --finishes, or --once for a job"
                )
            }
        }
        if status != 0 { throw ExitCode(status) }
    }

    /// A run that was stopped has not done its work.
    private func runOnce() async throws {
        let node = try (try? announcement) ?? NodeAnnouncement(identity: identity)
        // A key that cannot be read must not cost the run.
        let found = Result { try endpoints }
        let (connect, bind) = (try? found.get()) ?? ([], [])
        var problems = descriptionProblems
        var options = job.options(problems: &problems)
        for problem in problems { Console.error("\(problem) (the run counts without this option)") }
        if program != nil { options.runID = String(UInt64.random(in: 0 ... .max), radix: 16) }
        let output = job.sendOutput && program != nil ? try OutputTail() : nil
        defer { output?.waitUntilPassedOn() }
        func ping(_ report: Ping.Report, reason: String? = nil, output: String = "") -> Ping {
            var ping = Ping(report, of: node, interval: every?.nanoseconds ?? 0, reason: reason, output: output)
            ping.options = options
            return ping
        }
        var (status, isInterrupted) = (Int32(0), false)
        var failure: String?
        if let program {
            let supervisor = try Supervisor()
            // The program does not wait for a detector, but its end must not overtake its start.
            let start = Task.detached { [start = ping(.started)] in
                guard !(connect + bind).isEmpty else { return }
                _ = try? start.deliver(to: connect, binding: bind, within: .seconds(2))
            }
            status = await run(program, under: supervisor, output: output) {
                if case .interrupted = $0 { isInterrupted = true }
                if case .failed(let reason) = $0 { failure = reason }
            }
            await start.value
        }
        if isInterrupted, status == 0 { status = 128 + SIGTERM }
        var tail = output?.finish() ?? ""
        if let failure = output?.failure {
            Console.error(failure)
            tail = failure
            if status == 0 { status = 2 }
        }
        let ending = isInterrupted ? "stopped before its end" : failure ?? "exit status \(status)"
        let end = ping(
            status == 0 ? .alive : .failed, reason: FailureReason.summary(ending, output: tail), output: tail)
        if case .failure(let error) = found {
            guard status != 0 else { throw error }
            Console.error("\(error)")
            throw ExitCode(status)
        }
        try connect.reportSecurityProblems(as: .publish)
        let delivery = RunDelivery(connect: connect, bind: bind)
        if let problem = try delivery.send(end, mayWaitLong: !isInterrupted) ?? naming.refusal(at: connect) {
            Console.error(problem)
            if status == 0 { status = 2 }
        }
        if status == 0, !problems.isEmpty { throw ExitCode.validationFailure }
        if status != 0 { throw ExitCode(status) }
    }

    /// - Parameter onEnding: Gets `interrupted`, `finished`, and `failed`.
    /// - Returns: The exit status.
    private func run(
        _ program: Program, under supervisor: Supervisor, output: OutputTail? = nil,
        onEnding: (Supervisor.Event) async -> Void
    ) async
        -> Int32
    {
        let events: AsyncStream<Supervisor.Event>
        do {
            events = try supervisor.start(program, stopTimeout: stopTimeout, isMeantToEnd: once, output: output)
        } catch {
            await onEnding(.failed(reason: "exit status \(error.exitStatus): \(error)"))
            Console.error("\(error)")
            return error.exitStatus
        }
        let timeLimit = Task {
            try await Task.sleep(for: time ?? .forever)
            supervisor.stop()
        }
        let serviceManager = Task { await Self.reportToServiceManager() }
        var status: Int32 = 0
        for await event in events {
            switch event {
            case .interrupted, .finished, .failed: await onEnding(event)
            case .waitingForGroup:
                Console.note("the program has ended; waiting for the other processes of its group")
            case .killed(let timeout):
                let time = timeout.nanoseconds.seconds.formattedDuration
                Console.error(
                    "sent SIGKILL to the program's processes: they did not end within \(time) (--stop-timeout)")
            case .ended(let code): status = code
            }
        }
        timeLimit.cancel()
        serviceManager.cancel()
        await serviceManager.value
        return status
    }

    private func startPublisher() throws -> HeartbeatPublisher {
        let announcement = try announcement
        let identity = announcement.identity
        var configuration = HeartbeatPublisher.Configuration(identity: identity, interval: every ?? .seconds(1))
        (configuration.connect, configuration.bind) = try endpoints
        configuration.labels = announcement.labels
        configuration.notesSigterm = false
        let publisher = try HeartbeatPublisher(configuration)
        publisher.log { Console.note($0.text) }
        for endpoint in publisher.boundEndpoints { Console.note("publishing heartbeats of \(identity) at \(endpoint)") }
        try configuration.connect.reportSecurityProblems(
            as: .publish, unless: { [weak publisher] in publisher?.isSubscribed ?? true })
        return publisher
    }

    /// Returns after the time of `--for`, or when cancelled.
    private func waitForTimeLimit() async {
        await withTaskGroup { group in
            group.addTask { try? await Task.sleep(for: time ?? .forever) }
            group.addTask { await Self.reportToServiceManager() }
            await group.next()
            group.cancelAll()
        }
    }
}

extension BeatCommand {
    /// Tells systemd that the command runs, until the task is cancelled.
    private static func reportToServiceManager() async {
        // It must not speak for a service beside which it runs.
        guard !ServiceManager.isHelper else { return await ServiceManager.repeatUntilCancelled {} }
        ServiceManager.notify(.ready)
        await ServiceManager.repeatUntilCancelled { ServiceManager.notify(.watchdog) }
        ServiceManager.notify(.stopping)
    }
}

extension BeatCommand {
    private func runLines() async throws {
        var configuration = LineHeartbeats.Configuration(group: try naming.group)
        (configuration.labels, configuration.pattern) = (try announcement.labels, pattern)
        configuration.interval = every
        (configuration.connect, configuration.bind) = try endpoints
        try configuration.connect.reportSecurityProblems(as: .publish)
        let (ended, continuation) = AsyncStream<LineHeartbeats.Counts>.makeStream()
        let signals = await trapStopSignals()
        let source = try LineHeartbeats(configuration, input: STDIN_FILENO) { _, sentence in
            Console.note("ignored: \(sentence); further lines like it are counted")
        } onEnd: { counts in
            continuation.yield(counts)
            continuation.finish()
        }
        for endpoint in source.boundEndpoints { Console.note("publishing heartbeats at \(endpoint)") }
        let isStop = await untilStopped(by: signals) { [time] in
            await withTaskGroup { group in
                group.addTask { try? await Task.sleep(for: time ?? .forever) }
                group.addTask { for await counts in ended { Self.report(counts) } }
                group.addTask { await Self.reportToServiceManager() }
                await group.next()
                group.cancelAll()
            }
        }
        source.leave(stopped: isStop)
    }

    private static func report(_ counts: LineHeartbeats.Counts) {
        let ignored = counts.problems.values.reduce(0, +)
        Console.note(
            "the input ended after \(counted(counts.heartbeats, "heartbeat")) of \(counted(counts.nodes, "node")); "
                + "ignored \(counted(ignored, "line"))")
    }
}
