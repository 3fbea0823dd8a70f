import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiRequests

// How a selection becomes requests. Each item of a list gets its own request, so that a mistyped one is reported, and so that a later
// command can undo one of them.

extension SelectionOptions {
    /// Each of them needs a request.
    private static let maxMatches = 1000

    func requireNodes() throws {
        guard try !selection.selectsAll else {
            throw ValidationError("name the nodes: write, for example, edge/edge-1, 'edge/*', or --group edge")
        }
    }

    /// For `pause`, `resume`, and `forget`.
    /// - Parameter service: Is asked for the group of a name that has none.
    func targets(at service: RequestOptions) throws -> [NodeTarget] {
        try requireNodes()
        return try parts(at: service).map { try Self.onlyNode(of: $0, at: service).map(NodeTarget.node) ?? .all($0) }
    }

    /// For `tune`. A group that is named without anything else is one scope, which also covers its later nodes.
    func scopes(at service: RequestOptions) throws -> [PolicyScope] {
        if let scope = try onlyScope(at: service) { return [scope] }
        let groups = NameList(group)
        if node.isEmpty, label.isEmpty, groups.excluded.isEmpty,
            groups.included.allSatisfy({ NameList([$0]).onlyName != nil })
        {
            return try groups.included.map(Parsing.group)
        }
        return try matches(at: service).map(PolicyScope.node)
    }

    /// Nil unless the options name all nodes, one group, or one node.
    func onlyScope(at service: RequestOptions) throws -> PolicyScope? {
        let selection = try selection
        if selection.selectsAll { return .everyone }
        guard node.isEmpty, label.isEmpty, group.count == 1 else {
            return try Self.onlyNode(of: selection, at: service).map(PolicyScope.node)
        }
        let isName = try selection.groups.onlyName != nil || service.watches(NodeSelection(.group(group[0])))
        return isName ? try Parsing.group(group[0]) : nil
    }

    /// The selected nodes, in order.
    func matches(at service: RequestOptions) throws -> [NodeIdentity] {
        var found: Set<NodeIdentity> = []
        for part in try parts(at: service) {
            let nodes =
                try Self.onlyNode(of: part, at: service).map { [$0] }
                ?? service.nodes(matching: part, limit: Self.maxMatches + 1)
            guard !nodes.isEmpty else { throw service.failure(part.noMatch) }
            found.formUnion(nodes)
        }
        guard found.count <= Self.maxMatches else {
            throw service.failure(
                "more than \(Self.maxMatches) nodes match \(try selection): use a narrower pattern, or tune a whole --group"
            )
        }
        return found.sorted { $0.description < $1.description }
    }

    /// One selection for each item that names nodes, or else for each that names groups. Exclusions apply to all of them.
    private func parts(at service: RequestOptions) throws -> [NodeSelection] {
        func split(_ lists: [String], select: ([String]) throws -> NodeSelection) throws -> [NodeSelection] {
            let items = try lists.flatMap { list in
                let items = NameList([list]).included
                guard items.count > 1 else { return NameList([list]).excluded.isEmpty ? [list] : items }
                let isOneName = try (try? select([NameList.escaping(list)])).map(service.watches) == true
                return isOneName ? [list] : items
            }
            guard items.count > 1 else { return [try select(lists)] }
            return try items.map { try select([$0] + NameList(lists).excluded.map { "!\($0)" }) }
        }
        guard NameList(node).included.isEmpty else {
            return try split(node) { try NodeSelection(groups: group, nodes: $0, labels: label) }
        }
        return try split(group) { try NodeSelection(groups: $0, nodes: node, labels: label) }
    }

    private static func onlyNode(of selection: NodeSelection, at service: RequestOptions) throws -> NodeIdentity? {
        guard selection.groups.selectsAll, selection.labels.isEmpty, let text = selection.names.text else { return nil }
        if selection.names.onlyName != nil { return try NodeName.parse(text).identity(at: service) }
        // A name such as web/pod[0] looks like a pattern.
        guard !text.contains("*"), let exact = try? NodeIdentity(writtenAs: text) else { return nil }
        return try service.watches(NodeSelection(.node(exact))) ? exact : nil
    }
}

extension NodeSelection {
    var noMatch: String {
        let advice = bareName.map { "; for a group, write --group \($0)" } ?? ""
        return "no node matches \(self): 'phi status --all' lists the watched nodes\(advice)"
    }

    /// The only node's name if it has no group, and so might be the name of a group.
    var bareName: String? {
        guard groups.selectsAll, let name = names.onlyName, !name.contains("/") else { return nil }
        return name
    }
}

extension RequestOptions {
    /// False also if this key may only change nodes, and not list them.
    func watches(_ selection: NodeSelection) throws -> Bool {
        do {
            return try !nodes(matching: selection, limit: 1).isEmpty
        } catch let error as ControlError where error.code == .forbidden {
            return false
        }
    }

    /// Nil unless the word names a group, and no node.
    func advice(ifGroup word: String) -> String? {
        let name = NameList.escaping(word)
        guard (try? watches(NodeSelection(groups: [name], nodes: []))) == true else { return nil }
        guard (try? watches(NodeSelection(groups: [], nodes: [name]))) == false else { return nil }
        return "\(word) is a group, not a node: write --group \(word)"
    }

    func warnIfGroup(_ word: String) {
        if let advice = advice(ifGroup: word) { Console.warn(advice) }
    }

    func warnIfNothingMatches(_ selection: NodeSelection) throws {
        if try !selection.selectsAll && !watches(selection) { Console.warn(selection.noMatch) }
    }

    /// Sends one request for each target, and prints the answers. A target that matches no node does not keep the others from changing.
    func answer<Answer: Codable & Sendable>(
        _ targets: [NodeTarget], _ request: (NodeTarget) throws -> DetectorRequest,
        asText line: (Answer) -> String, forSelection: (NodeSelection, SelectionAnswer) -> String
    ) throws {
        func send(_ target: NodeTarget) throws {
            switch target {
            case .node: try answer(try request(target)) { (answer: Answer) in [line(answer)] }
            case .all(let selection):
                try answer(try request(target), defaultTimeout: Self.timeoutOfSelections) { (answer: SelectionAnswer) in
                    [forSelection(selection, answer)]
                }
            }
        }
        var failure: ExitCode?
        for target in targets {
            do { try send(target) } catch let status as ExitCode { failure = status }
        }
        if let failure { throw failure }
    }
}
