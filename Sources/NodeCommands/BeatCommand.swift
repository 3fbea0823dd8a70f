import ArgumentParser
import ChildProcesses
import CommandSupport
import HeartbeatProtocol
import HeartbeatPublisher
import PhiAccrual
import Platform
import ZeroMQ

package struct BeatCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "beat",
        abstract: "Send the heartbeats of one node, or of the nodes that lines of text name.",
        discussion: """
            The command runs until SIGTERM or SIGINT. It then sends a goodbye, so that detectors do not suspect the \
            node. After SIGKILL there is no goodbye, and the node is suspected.

            With --while, it starts a program and sends heartbeats as long as the program runs. If the program fails, \
            there is no goodbye, and 'phi beat' ends with the exit status of the program. When 'phi beat' ends, the \
            program ends too, even if 'phi beat' was killed.

            With --lines, each line of standard input is a heartbeat of the node that it names. So any program that prints \
            can report nodes. When the input ends, there is no goodbye, \
            because the nodes may still run.

            Examples:
              phi beat --group edge --node edge-1 --every 1s --while ./my-service
              mosquitto_sub -v -t 'fleet/+/state' | phi beat --group fleet --lines --pattern 'fleet/([^/]+)/'
            """)

    @Option(
        help: ArgumentHelp(
            "Endpoint of a detector to send heartbeats to (repeatable; default tcp://127.0.0.1:7710).",
            valueName: "endpoint"))
    var to: [Endpoint] = []
    @Option(
        help: ArgumentHelp(
            "Endpoint to bind; detectors connect to it with 'phi detect --connect' (repeatable).", valueName: "endpoint"
        ))
    var bind: [Endpoint] = []
    @Option(help: "Group of the node.")
    var group: String
    @Option(help: "Name of the node within its group. Not with --lines.")
    var node: String?
    @Flag(help: "Send a heartbeat for each line of standard input, as the node with this name.")
    var lines = false
    @Option(
        help: ArgumentHelp(
            "With --lines: a regular expression that finds the name in the line. Its first capture counts, or the whole match.",
            valueName: "regex"))
    var pattern: String?
    @Option(
        help: ArgumentHelp(
            "Time between heartbeats (default 1s). With --lines: how often a node's lines usually come, if that is known.",
            valueName: "duration"), transform: Parsing.duration)
    var every: Duration?
    @Option(
        help: ArgumentHelp(
            "NAME=VALUE: a label that describes the node, such as zone=eu-1 (repeatable).", valueName: "name=value"),
        transform: Parsing.label)
    var label: [Label] = []
    @Option(
        name: .customLong("while"),
        help: ArgumentHelp("Run this shell command, and stop when it ends.", valueName: "command"))
    var command: String?
    @Option(
        name: .customLong("for"), help: ArgumentHelp("Stop after this time, with a goodbye.", valueName: "duration"),
        transform: Parsing.duration)
    var time: Duration?
    @OptionGroup(title: "Security") var keys: KeyOptions

    package func validate() throws {
        guard lines || node != nil else {
            throw ValidationError(
                "--node is missing: give the node a name, or use --lines for nodes that lines of text name")
        }
        if lines, let option = [node.map { _ in "--node" }, command.map { _ in "--while" }].compactMap(\.self).first {
            throw ValidationError("\(option) cannot be combined with --lines: leave one of them out")
        }
        guard lines || pattern == nil else { throw ValidationError("--pattern needs --lines") }
        _ = try Parsing.explained {
            _ = try LinePattern(pattern)
            return try announcement
        }
    }
    private var announcement: NodeAnnouncement {
        get throws {
            try NodeAnnouncement(
                identity: NodeIdentity(group: group, name: node ?? "n"),
                labels: Dictionary(label.map { ($0.name, $0.value) }) { _, last in last })
        }
    }
    private var detectors: [Endpoint] { to.isEmpty && bind.isEmpty ? ["tcp://127.0.0.1:7710"] : to }

    package init() {}

    package func run() async throws {
        if lines { return try await runLines() }
        let announcement = try announcement
        let identity = announcement.identity
        var configuration = HeartbeatPublisher.Configuration(identity: identity, interval: every ?? .seconds(1))
        (configuration.connect, configuration.bind) = try keys.secured(connect: detectors, bind: bind)
        configuration.labels = announcement.labels
        // Start the command before signals are trapped, so that it inherits their default handling.
        let process = try command.map {
            try ChildProcess(ChildProcess.ownProgram, ["supervise", "--parent", "\(getpid())", "--", $0])
        }
        let publisher: HeartbeatPublisher
        do { publisher = try HeartbeatPublisher(configuration) } catch {
            process?.terminate()
            throw error
        }
        for endpoint in publisher.boundEndpoints { Console.note("publishing heartbeats of \(identity) at \(endpoint)") }
        try configuration.connect.reportSecurityProblems(
            as: .publish, unless: { [weak publisher] in publisher?.isSubscribed ?? true })
        await untilStopped { [self, time] in
            await withTaskGroup { group in
                group.addTask { try? await Task.sleep(for: time ?? .forever) }
                if let process { group.addTask { await process.end() } }
                group.addTask { await reportMissingDetector(of: publisher) }
                group.addTask { await Self.reportToServiceManager() }
                await group.next()
                group.cancelAll()
            }
        }
        if let status = process?.failure {
            publisher.stop()
            throw ExitCode(status)
        }
        await publisher.leave()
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

    /// Says so when no detector has subscribed for some seconds, and when one does again. Returns when cancelled.
    private func reportMissingDetector(of publisher: HeartbeatPublisher) async {
        // Subscriptions are read with each heartbeat.
        let waitingTime = max(.seconds(5), (every ?? .seconds(1)) * 2)
        let endpoints = detectors + publisher.boundEndpoints
        var (missingSince, isReported) = (ContinuousClock.now, false)
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            if publisher.isSubscribed {
                if isReported { Console.note("a detector receives the heartbeats now") }
                (missingSince, isReported) = (.now, false)
            } else if !isReported, ContinuousClock.now - missingSince >= waitingTime {
                Console.note(
                    "no detector receives the heartbeats at \(endpoints.joined(separator: ", ")): check that 'phi detect' runs there, "
                        + "and that this is its endpoint of heartbeats; still trying")
                isReported = true
            }
        }
    }
}

extension BeatCommand {
    private func runLines() async throws {
        var configuration = LineHeartbeats.Configuration(group: group)
        (configuration.labels, configuration.pattern) = (try announcement.labels, pattern)
        configuration.interval = every
        (configuration.connect, configuration.bind) = try keys.secured(connect: detectors, bind: bind)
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
        await untilStopped(by: signals) { [time] in
            await withTaskGroup { group in
                group.addTask { try? await Task.sleep(for: time ?? .forever) }
                group.addTask { for await counts in ended { Self.report(counts) } }
                group.addTask { await Self.reportToServiceManager() }
                await group.next()
                group.cancelAll()
            }
        }
        source.leave()
    }

    private static func report(_ counts: LineHeartbeats.Counts) {
        let ignored = counts.problems.values.reduce(0, +)
        Console.note(
            "the input ended after \(counted(counts.heartbeats, "heartbeat")) of \(counted(counts.nodes, "node")); "
                + "ignored \(counted(ignored, "line"))")
    }
}
