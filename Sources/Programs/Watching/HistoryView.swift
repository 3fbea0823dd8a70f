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

    /// Prints the entries of a page with one write.
    /// - Parameter entries: The JSON of each.
    /// - Returns: How many entries it has printed.
    package func show(_ entries: [[UInt8]]) -> Int {
        guard let text else {
            let shown = filter == EventFilter() ? entries : entries.filter { admitted($0) != nil }
            var lines: [UInt8] = []
            for entry in shown {
                if !lines.isEmpty { lines.append(UInt8(ascii: "\n")) }
                lines += entry
            }
            if !lines.isEmpty { Console.print(lines) }
            return shown.count
        }
        let lines: [String] = entries.compactMap { entry in
            switch admitted(entry) {
            case .event(let message): text.line(message)
            case .firstHeartbeats(let first): text.line(first)
            case nil: nil
            }
        }
        if !lines.isEmpty { Console.print(lines.joined(separator: "\n")) }
        return lines.count
    }

    private func admitted(_ entry: [UInt8]) -> HistoryReply.Content? {
        guard let content = HistoryReply.content(of: entry) else { return nil }
        return filter == EventFilter() || admits(content) ? content : nil
    }

    /// A summary of first heartbeats stands for transitions, and has no labels and no level.
    private func admits(_ content: HistoryReply.Content) -> Bool {
        guard case .event(let message) = content else {
            return filter.nodes == NodeSelection() && filter.levels.isEmpty && filter.kinds.contains(.transition)
        }
        // The notice of an incident has no labels of its own. Those that all its nodes share count instead.
        guard case .notice(var notice) = message, let incident = notice.incident else { return filter.admits(message) }
        notice.labels = incident.labels
        return filter.admits(.notice(notice))
    }
}
