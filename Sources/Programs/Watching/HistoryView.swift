import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests

/// Prints pages of a detector's history.
package struct HistoryView {
    private let filter: EventFilter
    private let text: EventText?

    /// - Parameter text: Nil for JSON.
    package init(filter: EventFilter, text: EventText?) {
        self.filter = filter
        self.text = text
    }

    /// - Returns: How many entries it has printed.
    package func show(_ page: HistoryAnswer<JSONValue>) throws -> Int {
        let entries = page.entries.filter(admits)
        for entry in entries { try print(entry) }
        return entries.count
    }

    /// A summary of first heartbeats stands for transitions, and has no labels and no level.
    private func admits(_ entry: HistoryAnswer<JSONValue>.Entry) -> Bool {
        if filter == EventFilter() { return true }
        guard entry.event != nil else {
            return filter.nodes == NodeSelection() && filter.levels.isEmpty && filter.kinds.contains(.transition)
        }
        guard let message = message(of: entry) else { return false }
        // The notice of an incident has no labels of its own. Those that all its nodes share count instead.
        guard case .notice(var notice) = message, let incident = notice.incident else { return filter.admits(message) }
        notice.labels = incident.labels
        return filter.admits(.notice(notice))
    }

    private func message(of entry: HistoryAnswer<JSONValue>.Entry) -> EventMessage? {
        entry.event.flatMap { try? EventMessage(json: WireJSON.encode($0)) }
    }

    private func print(_ entry: HistoryAnswer<JSONValue>.Entry) throws {
        guard let text else { return Console.print(try WireJSON.encode(entry)) }
        if let first = entry.firstHeartbeats { Console.print(text.line(first)) }
        if let message = message(of: entry) { Console.print(text.line(message)) }
    }
}
