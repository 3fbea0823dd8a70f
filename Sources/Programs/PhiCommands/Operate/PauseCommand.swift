import ArgumentParser
import PhiAccrual
import PhiCivilTime
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiWatching

struct PauseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause",
        abstract: "Pause nodes: announce that they will be absent, so that they are not suspected.",
        discussion: """
            'phi pause web-1 --for 1h' pauses a node for an hour of maintenance.

            The detector does not suspect paused nodes. A pause ends after the given time, or with 'phi resume'. With \
            --until-heard, the pause of a node also ends when the node was away and has sent three heartbeats since. The \
            detector publishes an event when the pause of a node begins, and when it ends. A pause of a pattern, a group, or \
            a label also applies to nodes that appear while it lasts.

            A paused node that falls silent still leaves the members until it is heard again, so load balancers stop using \
            it. It causes no alert, and runs no hook. With --alerts-only, the nodes are suspected as usual, so hooks run \
            too, and only the alerts wait for the end of the pause.

            Examples:
            phi pause edge/edge-1 --for 2h --reason 'kernel update'
            phi pause --group db --until 06:00
            phi pause 'edge/*' --until-heard
            phi pause --group shop --until 07:00 --alerts-only
            phi pause --list
            """)

    @OptionGroup var nodes: NodeOptions
    @Option(
        name: .customLong("for"),
        help: ArgumentHelp("Duration of the pause (default with --until-heard: 24h).", valueName: "duration"),
        transform: Parsing.duration)
    var time: Duration?
    @Option(help: ArgumentHelp("End of the pause: 06:00, or '2026-12-19 06:00'.", valueName: "time"))
    var until: String?
    @Flag(help: "End the pause of a node when it has been away, and has then sent three heartbeats.")
    var untilHeard = false
    @Flag(help: "Pause only the alerts. The nodes are suspected as usual, so hooks still run.")
    var alertsOnly = false
    @Option(help: ArgumentHelp("Reason, which the events contain.", valueName: "text"))
    var reason = ""
    @Option(
        help: ArgumentHelp(
            "Your name, for the reason (default: your user name). With --key, the detector names the key instead.",
            valueName: "name"))
    var by = userName ?? ""
    @Flag(help: "List the paused nodes.")
    var list = false
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    private static let defaultLimit: Duration = .seconds(86_400)

    func validate() throws {
        if list { return }
        guard time == nil || until == nil else {
            throw ValidationError("--for and --until cannot be combined: use one of them")
        }
        guard !alertsOnly || !untilHeard else {
            throw ValidationError("--alerts-only and --until-heard cannot be combined: use --for or --until")
        }
        try nodes.all.requireNodes()
        _ = try Parsing.explained { try request(.all(NodeSelection()), at: .now) }
    }

    private func request(_ target: NodeTarget, at now: Timestamp) throws -> PauseRequest {
        let author = by.isEmpty || (try? service.endpoint)?.security.hasKeys == true ? nil : "by \(by) (unverified)"
        return try PauseRequest(
            target, for: duration(at: now), endsWhenHeard: untilHeard, isAlertsOnly: alertsOnly,
            reason: [reason.isEmpty ? nil : reason, author].compactMap(\.self).joined(separator: ", "))
    }

    func duration(at now: Timestamp) throws -> Duration {
        if let time { return time }
        guard let until else {
            if untilHeard { return Self.defaultLimit }
            throw ValidationError(
                "say when the absence ends: write, for example, --for 2h, --until 06:00, or --until-heard")
        }
        let examples = "06:00 or '2026-12-19 06:00'"
        let end: Timestamp
        do throws(InvalidTime) {
            end = try TimeArgument(until, at: now, in: times.zone).after(now, at: now, in: times.zone)
        } catch {
            throw ValidationError(error.sentence(about: until, of: "--until", examples: examples))
        }
        guard end > now else {
            throw ValidationError("--until \"\(until)\" is not a time to come: write, for example, \(examples)")
        }
        let duration = Duration.nanoseconds(end.unixNanoseconds.subtractingSaturated(now.unixNanoseconds))
        guard duration <= PauseRequest.maxDuration else {
            throw ValidationError("--until \"\(until)\" is too far away: a pause lasts at most 366 days")
        }
        return duration
    }

    func run() throws {
        try service.refuseLongTimeout("for the length of the pause, use --for")
        if list { return try printList() }
        let (times, now) = (times.text(), Timestamp.now)
        try service.answer(nodes.all.targets(at: service)) {
            .pause(try request($0, at: now))
        } asText: { (answer: PauseAnswer) in
            "\(answer.node) \(alertsOnly ? "raises no alert" : "is not suspected") until \(times.format(answer.until))"
        } forSelection: { selection, answer in
            let end = answer.until.map { " until \(times.format($0))" } ?? ""
            let effect = alertsOnly ? "raise no alert" : "are not suspected"
            return "\(counted(answer.nodes, "node")) of \(selection), and nodes that join, \(effect)\(end)"
        }
        guard alertsOnly, !service.json else { return }
        Console.print("Hooks still run. If a node is down when the pause ends, its alert comes then.")
    }

    private func printList() throws {
        var client = try service.makeClient()
        let selection = try nodes.selection
        let filter = NodeFilter(nodes: selection.isWithinLimit ? selection : NodeSelection(), having: [.pause])
        let paused = try client.nodes(matching: filter, within: service.timeout ?? .seconds(3)).nodes.filter {
            $0.has(.pause) && selection.contains(group: $0.group, node: $0.node, labels: $0.labels)
        }
        if service.json { return Console.print(try WireJSON.encode(paused)) }
        let (times, now) = (times.text(), Timestamp.now)
        for node in paused.sorted(by: { $0.sortKey < $1.sortKey }) {
            for case (let pause?, let remark) in [(node.pause, ""), (node.alertPause, ", alerts only")] {
                let end = now.unixNanoseconds.addingSaturated(Int64(saturating: pause.secondsLeft * 1e9))
                let until = times.format(Timestamp(unixNanoseconds: end))
                Console.print("\(node.title.padded(to: 24)) until \(until)\(remark)  \(pause.reason.escapingControls)")
            }
        }
        let incidents = try client.incidents(of: selection, within: service.timeout ?? .seconds(3))
        let dropped = (incidents.dropped ?? []).filter { $0.pausedUntil != nil }
        for node in dropped {
            let title = "\(node.group)/\(node.node)".escapingControls.padded(to: 24)
            Console.print(
                "\(title) until \(node.pausedUntil.map { times.format($0) } ?? "")  down, and no longer watched")
        }
        if paused.isEmpty, dropped.isEmpty { Console.print("no node's absence is planned") }
    }
}
