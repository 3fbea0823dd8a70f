import ArgumentParser
import PhiAccrual
import PhiCivilTime
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests
import PhiWatching

struct HistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract:
            "Show what happened: suspicions, holds, restarts, changes by operators, and the detector's own starts.",
        discussion: """
            'phi history web-1 --since 2h' shows what happened to a node. --availability sums up its outages instead.

            The detector keeps a history of 30 days, or as long as 'limits.history' in its \
            configuration says. First heartbeats of new nodes are summarised in one line per group and second.

            A time is a time of day (22:00), a date (2026-12-19, '2026-12-19 22:00', 'yesterday 22:00'), or a duration before now (2h). A time of \
            day that is still to come means yesterday.

            Availability is the trusted share of the time in which a node was trusted or suspected. Pauses, the time after a goodbye, \
            and time in which the detector could not judge count as neither. The 500 nodes with the most suspected time are listed.

            Example: phi history --since 22:00 --until 06:00 --group db
            """)

    @Option(help: ArgumentHelp("Begin at this time.", valueName: "time"))
    var since = "24h"
    @Option(help: ArgumentHelp("End before this time (default now).", valueName: "time"))
    var until: String?
    @OptionGroup var nodes: NodeOptions
    @Option(help: "Only events of this level, such as suspect.")
    var level: String?
    @OptionGroup var kinds: KindOption
    @Flag(
        help:
            "Show the availability and the suspicions of each node and group instead, by default at the level of incidents."
    )
    var availability = false
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    func validate() throws {
        _ = try request(at: .now)
        if availability, !kinds.selected.isEmpty {
            throw ValidationError("--kind cannot be combined with --availability")
        }
        let filter = EventFilter(levels: level.map { [$0] } ?? [], kinds: kinds.selected)
        if let contradiction = filter.contradiction { throw ValidationError(contradiction) }
    }

    func request(at now: Timestamp) throws -> HistoryRequest {
        let period = try Period(since: since, until: until, at: now, in: times.zone)
        return HistoryRequest(
            from: period.from, to: period.to,
            nodes: try nodes.selection,
            level: level)
    }

    func run() throws {
        try service.refuseLongTimeout("for a period, use --since")
        var client = try service.makeClient()
        var request = try request(at: .now)
        if availability { return try printAvailability(of: request, from: &client) }
        do {
            if try !printEvents(of: request, from: &client), !request.nodes.selectsAll {
                Console.note("there are no events of \(request.nodes) in this time")
                if let name = request.nodes.bareName { service.warnIfGroup(name) }
            }
        } catch let error as ControlError where error.code == .unknownLevel {
            // The history may have events of a level that the detector had before a restart.
            request.level = nil
            guard try printEvents(of: request, from: &client) else { throw error }
        }
    }

    /// - Returns: Whether there were any.
    private func printEvents(of request: HistoryRequest, from client: inout ControlClient) throws -> Bool {
        // The detector applies the rest of the selection.
        let filter = EventFilter(
            levels: level.map { [$0] } ?? [], nodes: NodeSelection(labels: request.nodes.labels), kinds: kinds.selected)
        let view = HistoryView(filter: filter, text: service.json ? nil : EventText(times: times.text()))
        var count = 0
        let isMemoryOnly = try client.history(request, within: service.timeout ?? .seconds(30)) {
            count += view.show($0)
        }
        if isMemoryOnly {
            Console.note(
                "the detector runs with --state none, or its state store does not work, so these are only its last events"
            )
        }
        return count > 0
    }

    private func printAvailability(of events: HistoryRequest, from client: inout ControlClient) throws {
        var request = AvailabilityRequest()
        (request.nodes, request.level) = (events.nodes, events.level)
        (request.from, request.to) = (events.from, until == nil ? nil : events.to)
        (request.limit, request.outages) = (AvailabilityRequest.maxNodes, AvailabilityTable.listedOutages)
        let answer: AvailabilityAnswer = try client.request(
            ControlFrame(.availability(request)), within: service.timeout ?? .seconds(60))
        let table = AvailabilityTable(times: times.text())
        if service.json {
            Console.print(try WireJSON.encode(answer))
        } else {
            for line in table.lines(answer) { Console.print(line) }
        }
        if let limitation = table.limitation(of: answer) { Console.note(limitation) }
    }
}
