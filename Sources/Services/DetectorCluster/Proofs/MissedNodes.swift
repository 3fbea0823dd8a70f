import PhiAccrual
import PhiDetectorService

/// The nodes that this detector hears, and that other detectors lastingly do not. Pure.
///
/// The detector that hears a node words the warning, because only it knows how the node sends. Its report takes the warning to the others.
struct MissedNodes: Sendable {
    private struct Entry {
        var detectors: [String]
        let since: Instant
        var route: ClusterLink.Route?
    }
    /// The nodes of one sentence.
    private struct Kind: Hashable {
        let detectors: [String]
        let route: ClusterLink.Route
    }

    /// A detector that has restarted, or has lost a few heartbeats, hears its nodes again within this time.
    private static let delay = Duration.seconds(20)
    private static let maxSentences = 5

    private var entries: [NodeIdentity: Entry] = [:]
    private var lasting: [NodeIdentity] = []
    private var findings: [(kind: Kind, example: NodeIdentity, count: Int)] = []

    /// The nodes to ask the detector about.
    var nodesWithoutRoute: [NodeIdentity] { lasting.filter { entries[$0]?.route == nil }.sortedByName() }

    /// - Parameter detectors: Those that miss the node, sorted.
    mutating func note(_ node: NodeIdentity, by detectors: [String], at now: Instant) {
        guard !detectors.isEmpty else { return entries[node] = nil }
        entries[node, default: Entry(detectors: [], since: now)].detectors = detectors
    }

    mutating func note(_ route: ClusterLink.Route, of node: NodeIdentity) { entries[node]?.route = route }

    mutating func advance(to now: Instant) {
        lasting = entries.compactMap { now - $1.since >= Self.delay ? $0 : nil }
        var nodes: [Kind: [NodeIdentity]] = [:]
        for node in lasting {
            guard let entry = entries[node], let route = entry.route else { continue }
            nodes[Kind(detectors: entry.detectors, route: route), default: []].append(node)
        }
        findings = nodes.compactMap { kind, nodes in nodes.min { $0.precedes($1) }.map { (kind, $0, nodes.count) } }
        findings.sort { $0.example.precedes($1.example) }
    }

    /// Nil if the other detectors hear all that this one hears.
    func warning(of listener: String) -> String? {
        let sentences = findings.map { kind, example, count in
            let verb = kind.detectors.count == 1 ? "does" : "do"
            let others = count > 1 ? " and \(counted(count - 1, "other node"))" : ""
            return
                "\(kind.detectors.joined(separator: ", ")) \(verb) not hear \(example)\(others), which \(listener) hears: "
                + kind.route.advice
        }
        return sentences.isEmpty ? nil : sentences.prefix(Self.maxSentences).joined(separator: "; ")
    }
}

extension ClusterLink.Route {
    fileprivate var advice: String {
        switch self {
        case .direct:
            "check the network between them, and if the sender knows only some detectors, join with a new invitation and restart it"
        case .relay: "let the relay forward to all detectors, and check the network between them"
        case .http: "let each sender call all detectors itself, and not through a load balancer"
        case .probe: "give all detectors the same probes, and check the network between each of them and the target"
        }
    }
}

extension ClusterBallot {
    /// The detectors that listen for the node in vain, if this one hears it. Of several that hear it, only the first gets that answer.
    func detectors(missingWhatIsHeardBy listener: String) -> [String] {
        let listening = voters.filter { $0.absence != .silent && $0.absence != .notListening }
        let first = listening.first { voter in
            guard let opinion = voter.opinion, opinion.isUp else { return false }
            return ![.missed, .paused].contains(opinion.answer(atLevel: 0))
        }
        guard first?.name == listener, let start = first?.opinion?.incarnation else { return [] }
        return listening.filter { $0.opinion?.lacks(start) == true }.map(\.name)
    }
}
