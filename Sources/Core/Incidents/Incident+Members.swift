import PhiAccrual

// The fields of an incident that follow from its nodes. Each has a bounded size.

extension Incident {
    /// The most groups, and the most values of one label, that are listed.
    private static let maxListed = 32
    private static let maxOutputs = 8
    /// The most bytes of all label names, and of all label values, in `labelValues`.
    private static let maxLabelBytes = 4096
    private static let anyLabel: [String: [String]] = ["*": []]

    /// Sets the count, the names, the runs and their times, the line about hosts, and the shared labels.
    package mutating func name(_ members: [IncidentState.Member]) {
        count = members.count
        nodes = members.prefix(Self.maxNamedNodes).map(\.identity.description)
        let jobs = members.filter { $0.failedRun != nil && !$0.isInSummary }
        let newest = jobs.sorted { $0.failedRun?.time ?? .distantPast > $1.failedRun?.time ?? .distantPast }
        runs = newest.prefix(Self.maxRuns).map { "\($0.identity): \($0.failedRun?.description ?? "")".escapingControls }
        for member in members where runs.count < Self.maxRuns && kind != .blind && !member.isInSummary {
            if let failure = member.failure, !member.isPaused {
                runs.append("\(member.identity): \(failure)".escapingControls)
            }
        }
        let described = members.filter(\.isInSummary) + newest.prefix(Self.maxRuns)
        times.all += Set(described.flatMap { $0.failedRun?.times ?? [] }).subtracting(times.all)
        host = members.hostLine
        outputs = []
        var seen: Set<String> = []
        for member in members where outputs.count < Self.maxOutputs {
            guard let output = member.failedRun?.output, seen.insert(output).inserted else { continue }
            outputs.append("Output of \(member.identity):\n\(output)")
        }
        labels = members.first?.labels ?? [:]
        for member in members where !labels.isEmpty {
            for (name, value) in labels where member.labels?[name] != value { labels[name] = nil }
        }
    }

    /// Sets the pause that silences the incident. Of several, it is the one that ends first, because the alert fires again then.
    package mutating func notePause(of members: [IncidentState.Member], among pauses: [NodeKey: Pause]) {
        let own = isSilenced ? members.compactMap { pauses[$0.key] } : []
        pause = own.min { $0.until < $1.until }
    }

    /// Lists the groups and label values of these nodes, by which `phi incidents` selects.
    ///
    /// - Parameter labelsOfOthers: Those of further nodes that the incident concerns.
    package mutating func listValues(of members: [IncidentState.Member], and labelsOfOthers: [[String: String]] = []) {
        var names: Set<String> = []
        var values: [String: Set<String>] = [:]
        var fullNames: Set<String> = []
        func add(_ labels: [String: String]) {
            for (name, value) in labels where values[name]?.contains(value) != true && !fullNames.contains(name) {
                guard values[name] != nil || values.count <= 2 * Self.maxListed else { continue }
                values[name, default: []].insert(value)
                if values[name]?.count ?? 0 > Self.maxListed { fullNames.insert(name) }
            }
        }
        for member in members {
            if names.count <= Self.maxListed { names.insert(member.identity.group) }
            add(member.labels ?? [:])
        }
        labelsOfOthers.forEach(add)
        groups = members.isEmpty ? group.map { [$0] } ?? [] : Self.listed(names)
        let isUnheard = kind != .blind && labelsOfOthers.isEmpty && members.allSatisfy { $0.labels == nil }
        labelValues = isUnheard ? Self.anyLabel : Self.bounded(values.mapValues(Self.listed))
    }

    /// Says that the incident has too many nodes to list their groups and label values.
    package mutating func listNoValues() {
        groups = group.map { [$0] } ?? []
        labelValues = Self.anyLabel
    }

    /// Adds the groups and label values of an earlier version, so that a search finds an incident by each node that it ever had.
    mutating func keepValues(of earlier: Incident) {
        // An empty list stands for too many values.
        func union(_ a: [String], _ b: [String]) -> [String] { a.isEmpty || b.isEmpty ? [] : Self.listed(Set(a + b)) }
        groups = union(groups, earlier.groups)
        let merged = labelValues.merging(earlier.labelValues, uniquingKeysWith: union)
        labelValues = merged["*"] == nil ? Self.bounded(merged) : Self.anyLabel
    }

    private static func listed(_ texts: Set<String>) -> [String] { texts.count > maxListed ? [] : texts.sorted() }

    /// Empties the longest lists until the rest is small enough.
    private static func bounded(_ values: [String: [String]]) -> [String: [String]] {
        let bytesOfNames = values.keys.reduce(0) { $0 + $1.utf8.count }
        guard values.count <= 2 * maxListed, bytesOfNames <= maxLabelBytes else { return anyLabel }
        var kept = values
        var freeBytes = maxLabelBytes
        let sizes = values.map { name, texts in (texts.reduce(0) { $0 + $1.utf8.count }, name) }
        for (size, name) in sizes.sorted(by: <) {
            if size <= freeBytes { freeBytes -= size } else { kept[name] = [] }
        }
        return kept
    }
}
