import ArgumentParser
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests
import PhiWatching

struct IncidentsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "incidents",
        abstract: "Show the open incidents, and those that ended last.",
        discussion: """
            An incident is one cause that needs a person: a node that stays down, many nodes that are down together and share \
            a label or a group, a group with fewer nodes than its 'min_trusted', a node that restarts again and again, or a \
            detector that cannot judge. The detector keeps ended incidents as long as its history.

            With --since or --until, the command lists all incidents that were open at some time in that period. A time is a \
            time of day (22:00), a date (2026-12-19, 'yesterday 22:00'), or a duration before now (2h).

            Example: phi incidents --since 22:00 --until 06:00 --group db
            """)

    @OptionGroup var nodes: NodeOptions
    @Option(help: ArgumentHelp("Only incidents that were open at this time or later.", valueName: "time"))
    var since: String?
    @Option(help: ArgumentHelp("Only incidents that began before this time.", valueName: "time"))
    var until: String?
    @Flag(help: "List the last 200 ended incidents instead of 10, and up to 100 nodes of each incident.")
    var all = false
    @OptionGroup var times: TimeOptions
    @OptionGroup var service: RequestOptions

    func validate() throws { _ = try period }

    private var period: Period? {
        get throws {
            since == nil && until == nil ? nil : try Period(since: since, until: until, at: .now, in: times.zone)
        }
    }

    func run() throws {
        try service.refuseLongTimeout("for a period, use --since")
        if let name = try nodes.selection.bareName { service.warnIfGroup(name) }
        var client = try service.makeClient()
        let timeout = service.timeout ?? .seconds(10)
        let period = try period
        var answer = try client.incidents(of: nodes.selection, within: timeout)
        if let period {
            let ended = try client.endedIncidents(since: period.from, within: timeout).filter(nodes.selection.concerns)
            // Without a state folder, the history may have lost incidents that the detector still lists.
            let ids = Set(ended.map(\.id))
            answer.closed = (answer.closed.filter { !ids.contains($0.id) } + ended).filter(period.overlaps)
                .sorted { $0.ended ?? .latest < $1.ended ?? .latest }
            answer.open = answer.open.filter { period.overlaps($0) && !ids.contains($0.id) }
        }
        if service.json { return Console.print(try WireJSON.encode(answer)) }
        let table = IncidentTable(times: times.text(), now: .now, listsAll: all, listsPeriod: period != nil)
        for line in table.lines(answer) { Console.print(line) }
    }
}

extension Period {
    fileprivate func overlaps(_ incident: Incident) -> Bool { incident.began < to && incident.ended ?? .latest >= from }
}

extension ControlClient {
    /// The incidents in the history that ended at this time or later, and some earlier ones, in the order of their ends.
    fileprivate mutating func endedIncidents(since time: Timestamp, within timeout: Duration) throws -> [Incident] {
        var pages: [[Incident]] = []
        var cursor: Int?
        while true {
            let request = ControlFrame(.pastIncidents(before: cursor, limit: IncidentsAnswer.pageLimit))
            let page: IncidentsAnswer = try self.request(request, within: timeout)
            pages.append(page.closed)
            guard let next = page.next, next < cursor ?? .max, page.closed.first?.ended ?? time >= time else { break }
            cursor = next
        }
        return pages.reversed().flatMap(\.self)
    }

    /// The incidents that may concern selected nodes.
    mutating func incidents(of selection: NodeSelection, within timeout: Duration) throws -> IncidentsAnswer {
        let all: IncidentsAnswer = try request(ControlFrame(.incidents), within: timeout)
        var selected = IncidentsAnswer(
            open: all.open.filter(selection.concerns), closed: all.closed.filter(selection.concerns))
        selected.dropped = all.dropped?.filter { selection.contains(group: $0.group, node: $0.node, labels: $0.labels) }
        return selected
    }
}
