import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiWatching
import PhiZeroMQ

struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show open incidents, which nodes need attention, and the totals of each group.",
        discussion: """
            On a terminal, the first line says whether all is well. A pipe gets no such headline, so scripts use the exit status. \
            --all lists every node, with its φ beside the first level's threshold.

            The table begins with suspected nodes. Then it lists nodes whose suspicion is held, late nodes, paused nodes, and \
            expected nodes that were not heard yet. For each level, it shows the state, and since when, or how much time is left \
            until the node is suspected. A node is 'late' if it has been silent for longer than two intervals, and for longer \
            than half of its timeout. It is 'degraded' if its timeout has grown to three times that of its group.

            The exit status is 1 if a node that is not paused is suspected at any level, or if the detector has a problem, such as \
            an open incident, a refused sender, or a failing receiver. If you select nodes, only they and the problems that affect them count, \
            and the exit status is 1 if no node matches. \
            It is 2 if no detector answers.

            With several --from, it shows the opinions of those detectors side by side. The exit status is then 1 if a quorum \
            suspects a node, if a detector does not answer, or if most nodes are known to too few detectors, and 2 if fewer than a quorum answer.

            Examples:
            phi status --group db --all
            phi status --state suspected --json
            """)

    @OptionGroup var detectors: DetectorOptions
    @Option(
        help: ArgumentHelp("Maximum time to wait for the answer (default 3s).", valueName: "duration"),
        transform: Parsing.duration)
    var timeout: Duration = .seconds(3)
    @OptionGroup var nodes: NodeOptions
    @Option(help: "Only nodes in this state at any level, such as suspected, down, or held (repeatable).")
    var state: [NodeStatus.State] = []
    @Flag(help: "Also list healthy nodes.")
    var all = false
    @Option(name: .customShort("n"), help: ArgumentHelp("List at most this many nodes.", valueName: "number"))
    var limit: Int?
    @Flag(help: "Also exit with status 1 if a node is late.")
    var strict = false
    @Flag(help: "Print the status again every two seconds, until you stop the command.")
    var watch = false
    @OptionGroup var times: TimeOptions
    @Flag(help: "Print one JSON object; with --watch, one per line.")
    var json = false
    @OptionGroup(title: "Security") var keys: KeyOptions

    func validate() throws {
        if let limit, limit < 0 { throw ValidationError("-n must be at least 0, found \(limit)") }
    }

    func run() async throws {
        var detectors = detectors
        if detectors.from.count == 1 { detectors.quorum = 1 }  // or else --from would have no effect
        let quorum = try detectors.detectors(with: keys)
        if detectors.isVoting { return try await compare(quorum) }
        var client = try ControlClient(anyOf: detectors.controls(with: keys))
        while watch {
            do {
                try print(ownReport(from: &client))
            } catch let error as NoAnswer {
                Console.note("\(error)")
            }
            try await Task.sleep(for: .seconds(2))
        }
        let report = try ownReport(from: &client)
        try print(report)
        if report.lacksSelection { throw try noMatch() }
        if needsAttention(report) { throw ExitCode(1) }
    }

    private func print(_ report: StatusReport) throws {
        if json { return Console.print(try WireJSON.encode(report)) }
        let lines = lines(report)
        if watch, Console.isTerminal { Console.clear() }
        for line in lines { Console.print(line) }
    }

    private func compare(_ quorum: Quorum) async throws {
        while true {
            let reports = quorum.detectors.map { detector in
                Result {
                    var client = try ControlClient(endpoint: detector.control)
                    return try report(from: &client, in: [], listsAll: true)
                }
            }
            let table = OpinionTable(of: quorum, reports)
            if json {
                Console.print(try WireJSON.encode(["detectors": table.detectors(withNodesIn: state)]))
            } else {
                if watch, Console.isTerminal { Console.clear() }
                for line in table.lines(listsAll: all || !nodes.all.node.isEmpty, states: state, limit: limit) {
                    Console.print(line)
                }
            }
            if let warning = table.warning { Console.note(warning) }
            let answered = reports.compactMap { try? $0.get() }
            if !watch, table.exitStatus == 0, answered.allSatisfy(\.lacksSelection) { throw try noMatch() }
            guard watch else { throw ExitCode(table.exitStatus) }
            try await Task.sleep(for: .seconds(2))
        }
    }

    private func report(from client: inout ControlClient, in states: [NodeStatus.State], listsAll: Bool) throws
        -> StatusReport
    {
        try StatusReport(of: nodes.selection, in: states, listsAll: listsAll, from: &client, within: timeout)
    }

    private func ownReport(from client: inout ControlClient) throws -> StatusReport {
        var report = try report(from: &client, in: state, listsAll: listsAll || json)
        if Console.isTerminal, !json {
            report.overview =
                try client.request(.overview(OverviewRequest(limit: 1)), within: timeout) as OverviewAnswer
        }
        return report
    }

    /// Who asks for a node by its name or state wants to see it.
    private var listsAll: Bool { all || !nodes.all.node.isEmpty || !state.isEmpty }

    private func noMatch() throws -> ExitCode {
        Console.error(try nodes.selection.noMatch)
        return ExitCode(1)
    }

    private func needsAttention(_ report: StatusReport) -> Bool {
        report.isAffected
            || report.dropped.contains { $0.pausedUntil == nil }
            || report.nodes.contains { node in
                node.levels.values.contains { $0.state == NodeStatus.State.suspected.rawValue }
                    || strict && node.late == true
            }
    }

    private func lines(_ report: StatusReport) -> [String] {
        var table = StatusTable(levels: report.service.levels.map(\.name), times: times.text(), limit: limit)
        table.listsAll = listsAll
        var lines = Self.lines(report.service)
        if Console.isTerminal { lines[0] = "detector: " + lines[0] }
        lines.insert(contentsOf: IncidentTable(times: table.times, now: .now).headlines(report.incidents), at: 1)
        lines.insert(
            contentsOf: report.problems.filter { !$0.hasOwnView }.map { Colour.red($0.text.escapingControls) }, at: 1)
        lines += (report.service.receivers ?? []).compactMap { Self.line($0, table.times) }
        if report.service.receivers?.contains(where: { $0.lacksLink == true }) == true {
            lines.append(
                "note: alerts have no link that opens on another machine: set external_url to the URL of the live page, or to off"
            )
        }
        lines += Self.lines(report.service.alertPauses ?? [], table.times)
        lines += report.warnings.map { Colour.amber("warning: \($0)".escapingControls) }
        lines += IncidentTable(times: table.times, now: .now, listsAll: all).lines(report.dropped)
        let degraded = report.degraded.prefix(limit ?? (all ? .max : 10))
        lines += degraded.map(\.sentence)
        if degraded.count < report.degraded.count {
            lines.append("… and \(counted(report.degraded.count - degraded.count, "more degraded node"))")
        }
        let text = TerminalText(hasUnicode: Terminal.hasUnicode)
        if let headline = report.overview.flatMap({ TopHeadline(overview: $0, text: text).lines().first }) {
            let selectsAll = (try? nodes.selection.selectsAll) ?? true
            lines.insert(selectsAll ? headline : "whole fleet: \(headline)", at: 0)
        }
        return lines + table.lines(report.nodes, besides: report.others)
    }

    private static func lines(_ pauses: [AlertPause], _ times: TimeText) -> [String] {
        let lasting = pauses.filter { $0.secondsLeft > 0 }
        let lines = lasting.prefix(10).map { pause in
            let exceptions = pause.resumed.isEmpty ? "" : ", except for \(counted(pause.resumed.count, "node"))"
            let reason = pause.reason.isEmpty ? "" : ": \(pause.reason)"
            let line = "alerts of \(pause.target) are paused until \(times.format(pause.until))\(exceptions)\(reason)"
            return line.escapingControls
        }
        let rest = lasting.count - lines.count
        return lines + (rest > 0 ? ["… and \(counted(rest, "more pause")) of alerts: see 'phi pause --list'"] : [])
    }

    /// Nil for a receiver that works.
    private static func line(_ receiver: ReceiverStatus, _ times: TimeText) -> String? {
        guard let failure = receiver.failure else { return nil }
        let since = receiver.failingSince.map { " since \(times.format($0))" } ?? ""
        let waiting = receiver.pending > 0 ? "; \(counted(receiver.pending, "message")) waiting" : ""
        return Colour.red("receiver \(receiver.name) fails\(since): \(failure)\(waiting)".escapingControls)
    }

    private static func lines(_ gossip: GossipStatus) -> [String] {
        let (cluster, interval) = (gossip.cluster.escapingControls, gossip.intervalSeconds.formattedDuration)
        var lines = ["cluster \(cluster): \(counted(gossip.agents, "other agent")), a heartbeat every \(interval)"]
        if gossip.intervalSeconds > gossip.configuredIntervalSeconds {
            lines[0] +=
                " instead of \(gossip.configuredIntervalSeconds.formattedDuration), because --max-bytes is reached"
        }
        let refused = gossip.refused.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        if !refused.isEmpty, gossip.refusing != false {
            lines.append("refused messages of agents: \(refused.joined(separator: ", "))")
        }
        return lines
    }

    private static func line(_ cluster: ClusterStatus) -> String {
        let part = "cluster \(cluster.name): \(cluster.detector) watches \(cluster.shards) of 256 shards"
        let scope =
            cluster.scope == .cluster
            ? "\(counted(cluster.detectors, "detector")) registered"
            : "its verdicts are local: \(cluster.problem ?? "it has not joined yet")"
        let members = cluster.members.map { ": \($0.joined(separator: ", "))" } ?? ""
        let sender = cluster.sender.map { "; \($0) sends the alerts" } ?? ""
        return "\(part); \(scope)\(members)\(sender)".escapingControls
    }

    private static func lines(_ security: SecurityStatus) -> [String] {
        var lines: [String] = []
        if security.insecure {
            lines.append(security.key == nil ? "insecure: peers need no keys" : "insecure: HTTP needs no token")
        }
        let refused = security.refused.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
        if !refused.isEmpty, security.refusing != false {
            lines.append("refused for lack of a key or a permission: \(refused.joined(separator: ", "))")
        }
        return lines
    }

    private static func lines(_ service: StatusAnswer) -> [String] {
        let nodes = max(service.nodes, service.cluster?.nodes ?? 0)
        var lines = [
            "\(counted(nodes, "node")), up \(service.uptimeSeconds.formattedDuration), event \(service.sequence)"
        ]
        if let overrides = service.overrides {
            lines[0] +=
                "; other policies for \(counted(overrides.groups, "group")) and \(counted(overrides.nodes, "single node"))"
        }
        if let gossip = service.gossip { lines += Self.lines(gossip) }
        if let cluster = service.cluster { lines.append(Self.line(cluster)) }
        if let warning = service.cluster?.warning { lines.append(Colour.amber("warning: \(warning)".escapingControls)) }
        if let security = service.security { lines += Self.lines(security) }
        if let reason = service.httpFailure { lines.append("no HTTP: \(reason.escapingControls)") }
        if let store = service.stateStore, store.lost == nil {
            lines.append("state store: \(counted(store.events, "event")) in \(store.folder.escapingControls)")
        }
        // The other limits are among the problems.
        lines += (service.limits ?? []).filter { ServiceLimit(rawValue: $0.name)?.healthKind == nil }.compactMap(
            \.refusal)
        return lines
    }
}

extension NodeStatus.State: ExpressibleByArgument {
    /// It also takes the words of the live page.
    public init?(argument: String) {
        self.init(rawValue: ["down": "suspected", "up": "trusted"][argument] ?? argument)
    }
}
