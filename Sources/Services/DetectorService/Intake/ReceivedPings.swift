import PhiAccrual
import PhiEvents

/// Puts the frames of jobs together to pings, and keeps them until their batch is applied.
///
/// A job sends its options and the reason of a failure in frames of their own, just before the ping.
struct ReceivedPings {
    struct Entry {
        var ping: Ping
        /// Why some of its options are left out; nil if they are valid.
        var problem: String?
        var source: Connections.ConnectionID?
    }
    private var entries: [Entry] = []
    /// The options that wait for their pings.
    private var options: [NodeKey: [String: String]] = [:]

    private var outputs: [NodeKey: String] = [:]
    /// Only a sender that leaves its ping out makes more than a few wait.
    private static let maxWaitingOptions = 10_000

    var isEmpty: Bool { entries.isEmpty }

    mutating func note(optionsIn frame: SideFrame) {
        if options.count >= Self.maxWaitingOptions { options.removeAll() }
        options[frame.node.key] = frame.node.labels
    }

    mutating func note(output piece: String, of node: NodeKey) {
        if outputs.count >= Self.maxWaitingOptions { outputs.removeAll() }
        if outputs[node]?.utf8.count ?? 0 < 2 * Ping.maxOutputBytes { outputs[node, default: ""] += piece }
    }

    mutating func takeOutput(of node: NodeKey) -> String { outputs.removeValue(forKey: node) ?? "" }

    mutating func append(_ ping: Ping, from source: Connections.ConnectionID?) {
        var entry = Entry(ping: ping, source: source)
        if let texts = options.removeValue(forKey: ping.node.key) {
            var problems: [String] = []
            entry.ping.options = JobOptions(texts: texts, problems: &problems)
            if !problems.isEmpty { entry.problem = problems.joined(separator: "; ") }
        }
        entries.append(entry)
    }

    mutating func dequeue() -> [Entry] { entries.isEmpty ? [] : exchange(&entries, with: []) }
}
