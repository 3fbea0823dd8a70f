import PhiAccrual

extension Incident {
    private static let maxListed = 32
    /// Bytes of all label names and values in `labelValues`.
    private static let maxLabelBytes = 8192

    /// A draft, which has no id.
    init(_ kind: Kind, about subject: String, _ summary: String) {
        self.init()
        (self.kind, self.subject, self.summary) = (kind, subject, summary)
    }

    typealias Member = (identity: NodeIdentity, labels: [String: String])

    /// Sets what follows from its nodes.
    ///
    /// - Parameters:
    ///   - named: The most important first.
    ///   - others: Nodes that only count for its groups and labels.
    mutating func setNodes(_ named: [Member], concerning others: [Member] = []) {
        count = named.count
        nodes = named.prefix(Self.maxNamedNodes).map(\.identity.description)
        let members = named + others
        labels = Self.shared(by: members.lazy.map(\.labels))
        var names: Set<String> = []
        var values: [String: Set<String>] = [:]
        for member in members {
            if names.count <= Self.maxListed { names.insert(member.identity.group) }
            for (name, value) in member.labels {
                // One value more than is listed shows that there are too many.
                let known = values[name]?.count ?? (values.count < 8 * Self.maxListed ? 0 : .max)
                if known <= Self.maxListed { values[name, default: []].insert(value) }
            }
        }
        groups = Self.listed(names)
        labelValues = Self.bounded(values.mapValues(Self.listed))
    }

    /// For an incident whose nodes were never heard, and so may have any labels.
    mutating func concernAllLabels() { labelValues = ["*": []] }

    static func shared(by labels: some Sequence<[String: String]>) -> [String: String] {
        var shared: [String: String]?
        for next in labels where shared?.isEmpty != true {
            shared = shared?.filter { next[$0.key] == $0.value } ?? next
        }
        return shared ?? [:]
    }

    /// The incident with what may change in its life taken from a draft.
    func updated(to draft: Incident) -> Incident {
        func union(_ a: [String], _ b: [String]) -> [String] { a.isEmpty || b.isEmpty ? [] : Self.listed(Set(a + b)) }
        var incident = self
        incident.summary = draft.summary.escapingControls
        incident.count = draft.count
        incident.nodes = draft.nodes
        incident.isSilenced = draft.isSilenced
        incident.groups = union(groups, draft.groups)
        // A name that `*` has covered stays covered.
        let added = draft.labelValues.filter { labelValues["*"] == nil || labelValues[$0.key] != nil }
        let merged = labelValues.merging(added, uniquingKeysWith: union)
        incident.labelValues = Self.bounded(draft.labelValues["*"] == nil ? merged : ["*": []])
        return incident
    }

    private static func listed(_ texts: Set<String>) -> [String] { texts.count > maxListed ? [] : texts.sorted() }

    private static func bounded(_ values: [String: [String]]) -> [String: [String]] {
        guard values.count <= 2 * maxListed, values.keys.reduce(0, { $0 + $1.utf8.count }) <= maxLabelBytes / 2 else {
            return ["*": []]
        }
        var (kept, room) = (values, maxLabelBytes / 2)
        let sizes = values.map { name, texts in (texts.reduce(0) { $0 + $1.utf8.count }, name) }
        for (size, name) in sizes.sorted(by: <) {
            if size <= room { room -= size } else { kept[name] = [] }
        }
        return kept
    }
}
