import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests

/// A node as a user names it: `edge/edge-1`, or only `edge-1` if no other group has such a node.
enum NodeName: Hashable, Sendable {
    case whole(NodeIdentity)
    case withoutGroup(String)

    /// An error lists at most so many nodes.
    private static let maxListed = 5

    static func parse(_ text: String) throws -> NodeName {
        guard NodeIdentity.invalidity(ofName: text) == nil else {
            return .whole(try Parsing.node(text))
        }
        return .withoutGroup(text)
    }

    /// Asks the detector for the group, if that is missing.
    func identity(at service: RequestOptions) throws -> NodeIdentity {
        switch self {
        case .whole(let identity): return identity
        case .withoutGroup(let name):
            let found: [NodeIdentity]
            do {
                found = try service.nodes(
                    matching: NodeSelection(groups: [], nodes: [NameList.escaping(name)]), limit: Self.maxListed + 1)
            } catch let error as ControlError
                where error.code == .forbidden
            {
                throw ControlError(.forbidden, "this key may not look up the group of a node: write GROUP/\(name)")
            }
            if found.count == 1 { return found[0] }
            if found.isEmpty {
                throw service.failure(
                    service.advice(ifGroup: name)
                        ?? "unknown node \(name): 'phi status --all' lists the watched nodes. If the detector no longer watches it, write GROUP/\(name)"
                )
            }
            let listed = found.prefix(Self.maxListed).map(\.description).joined(separator: ", ")
            throw service.failure(
                "several groups have a node \(name): write one of \(listed)\(found.count > Self.maxListed ? ", …" : "")"
            )
        }
    }
}

extension RequestOptions {
    /// The watched nodes of a selection, in order. It stops asking once it has `limit` of them.
    func nodes(matching selection: NodeSelection, limit: Int) throws -> [NodeIdentity] {
        var client = try makeClient()
        var search = ControlFrame(.detector(.nodes(from: 0, limit: limit)))
        search.nodes = selection.names.text
        search.group = selection.groups.text
        if !selection.labels.isEmpty { search.labels = selection.labels.map(\.description) }
        var found: [NodeIdentity] = []
        while search.cursor != nil, found.count < limit {
            let answer: NodesAnswer = try client.request(search, within: timeout ?? .seconds(3))
            found += answer.nodes.compactMap { try? NodeIdentity(group: $0.group ?? "", name: $0.node ?? "") }
            search.cursor = answer.cursor
        }
        return found.sorted { $0.description < $1.description }
    }
}
