import PhiAccrual
import PhiClient
import PhiRequests

/// What several detectors say about the same nodes, side by side.
struct OpinionTable {
    struct Entry: Encodable {
        var detector: String
        var service: StatusAnswer?
        var nodes: [NodesAnswer.Node]?
        var error: String?
    }
    let detectors: [Entry]
    private let required: Int
    /// The most suspected first, with an opinion for each detector.
    private let rows: [(name: String, opinions: [NodesAnswer.Node?], suspicions: Int)]

    init(of quorum: Quorum, _ reports: [Result<StatusReport, any Error>]) {
        required = quorum.required
        detectors = zip(quorum.detectors, reports).map { detector, report in
            switch report {
            case .success(let report):
                Entry(detector: detector.events.address, service: report.service, nodes: report.nodes)
            case .failure(let error): Entry(detector: detector.events.address, error: "\(error)")
            }
        }
        var byKey: [String: [NodesAnswer.Node?]] = [:]
        for (index, entry) in detectors.enumerated() {
            for node in entry.nodes ?? [] { byKey[node.key, default: reports.map { _ in nil }][index] = node }
        }
        rows = byKey.map { key, opinions in
            let known = opinions.compactMap(\.self)
            let name = known.first { $0.node != nil }.map { "\($0.group ?? "-")/\($0.node ?? "-")" } ?? key
            let suspicions = Dictionary(
                grouping: known.filter { $0.state == NodeStatus.State.suspected.rawValue }, by: \.incarnation)
            return (
                name: name.escapingControls, opinions: opinions, suspicions: suspicions.values.map(\.count).max() ?? 0
            )
        }.sorted { ($1.suspicions, $0.name) < ($0.suspicions, $1.name) }
    }

    /// Each detector with the nodes that it has in one of these states at any level; with all nodes if there is no state.
    func detectors(withNodesIn states: [NodeStatus.State]) -> [Entry] {
        guard !states.isEmpty else { return detectors }
        let names = Set(states.map(\.rawValue))
        return detectors.map { entry in
            var entry = entry
            entry.nodes?.removeAll { node in !node.levels.values.contains { names.contains($0.state) } }
            return entry
        }
    }

    private var answering: Int { detectors.count { $0.error == nil } }

    /// Nil unless most nodes can get no verdict, although all detectors answer.
    var warning: String? {
        let count = rows.count { $0.opinions.count { $0 != nil } < required }
        guard answering == detectors.count, 2 * count > rows.count else { return nil }
        return
            "\(count) of \(counted(rows.count, "node")) can get no verdict, because fewer than \(required) detectors know each: "
            + "shards cannot vote, so ask each of them alone"
    }

    var exitStatus: Int32 {
        guard answering >= required else { return 2 }
        return answering < detectors.count || warning != nil || rows.contains { $0.suspicions >= required } ? 1 : 0
    }

    func lines(listsAll: Bool, states: [NodeStatus.State], limit: Int?) -> [String] {
        let heads = detectors.enumerated().map { index, entry in
            let state = entry.error ?? counted(entry.service?.nodes ?? 0, "node")
            return "\(index + 1)  \(entry.detector): \(state)".escapingControls
        }
        let listed = rows.filter { row in
            let said = row.opinions.compactMap { $0?.state.flatMap(NodeStatus.State.init(rawValue:)) }
            guard states.isEmpty else { return said.contains(where: states.contains) }
            return listsAll || ![.trusted, .left].contains { state in said.count { $0 == state } == answering }
        }
        guard !listed.isEmpty else {
            return heads + (answering > 0 && states.isEmpty ? ["no node needs attention"] : [])
        }
        let cells = listed.prefix(limit ?? .max).map { row in
            [row.name, "\(row.suspicions) of \(detectors.count)"]
                + row.opinions.map { (($0?.state ?? "-") + ($0?.cause.map { " (\($0))" } ?? "")).escapingControls }
        }
        return heads + [""] + aligned([["NODE", "SUSPECTED BY"] + detectors.indices.map { "\($0 + 1)" }] + cells)
    }
}
