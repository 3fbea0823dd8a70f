import PhiAccrual
import PhiEvents
import PhiRequests

extension AvailabilityBook {
    /// - Parameter defaultLevel: For a request without a level.
    /// - Throws: `.unknownLevel`, or `.malformed` for an empty range of time.
    package func answer(
        _ request: AvailabilityRequest, defaultLevel: String, at now: Timestamp
    ) throws(ControlError) -> AvailabilityAnswer {
        try AvailabilitySurvey(request, level: request.level ?? defaultLevel, in: self, at: now).answer
    }
}

/// Answers one request: it selects and ranks the nodes and groups, whose figures come from an `AvailabilityTally` each.
private struct AvailabilitySurvey {
    private typealias Row = AvailabilityAnswer.Row
    private typealias Member = (node: NodeIdentity, timeline: NodeTimeline)

    private let request: AvailabilityRequest
    private let book: AvailabilityBook
    private let level: UInt8
    private let range: Range<Int64>
    private let known: ClosedRange<Int64>
    private let buckets: Int
    private let blindTimes: [GroupName?: Spans]
    /// For groups that had no hold of their own.
    private let commonWindow: AvailabilityWindow

    init(
        _ request: AvailabilityRequest, level name: String, in book: AvailabilityBook, at now: Timestamp
    ) throws(ControlError) {
        guard let level = book.index(ofLevel: name) else {
            let levels = book.levels.joined(separator: ", ")
            throw ControlError(.unknownLevel, "unknown level \"\(name.escapingControls)\": expected one of \(levels)")
        }
        (self.request, self.book, self.level) = (request, book, level)
        range = try request.range(at: now)
        let now = max(0, now.unixNanoseconds)
        known = book.knownSince(at: now)...now
        buckets = max(1, request.buckets)
        blindTimes = book.blindTimes(until: now)
        commonWindow = AvailabilityWindow(range, buckets: buckets, known: known, blind: blindTimes[nil] ?? Spans())
    }

    var answer: AvailabilityAnswer {
        var total = AvailabilityTally(buckets: buckets)
        var (groups, watched): ([Row], [(suspected: Int64, node: NodeIdentity)]) = ([], [])
        for (group, members) in selectedNodes {
            var tally = AvailabilityTally(buckets: buckets)
            let (window, before) = (window(of: group), watched.count)
            for (node, timeline) in members {
                if let suspected = tally.add(timeline, at: level, in: window) { watched.append((suspected, node)) }
            }
            guard watched.count > before else { continue }
            total.add(tally)
            var row = tally.row(withBar: request.buckets > 0)
            (row.group, row.count) = (group.text, watched.count - before)
            groups.append(row)
            if groups.count > 2 * AvailabilityAnswer.maxGroups { groups = Self.worst(groups) }
        }
        var answer = AvailabilityAnswer(
            from: Timestamp(unixNanoseconds: range.lowerBound), to: Timestamp(unixNanoseconds: range.upperBound),
            level: book.levels[Int(level)], knownSince: Timestamp(unixNanoseconds: known.lowerBound),
            total: total.row(withBar: request.buckets > 0))
        let length = Double(Int128(range.upperBound) - Int128(range.lowerBound))
        answer.bucketSeconds = request.buckets > 0 ? length / Double(buckets) / 1e9 : nil
        answer.count = watched.count
        answer.groups = Self.worst(groups).sorted { $0.group ?? "" < $1.group ?? "" }
        if request.listedNodes > 0 {
            watched.sort { ($1.suspected, $0.node.group, $0.node.name) < ($0.suspected, $1.node.group, $1.node.name) }
            answer.nodes = watched.prefix(request.listedNodes).map { row(of: $0.node) }
        }
        return answer
    }

    private var selectedNodes: [GroupName: [Member]] {
        var groups: [GroupName: [Member]] = [:]
        for (node, timeline) in book.nodes
        where request.nodes.contains(group: node.group, node: node.name, labels: timeline.labels) {
            groups[GroupName(node.group), default: []].append((node, timeline))
        }
        return groups
    }

    private func window(of group: GroupName) -> AvailabilityWindow {
        guard let holds = blindTimes[group] else { return commonWindow }
        return AvailabilityWindow(
            range, buckets: buckets, known: known, blind: Spans(blindTimes[nil] ?? Spans(), holds))
    }

    private static func worst(_ groups: [Row]) -> [Row] {
        let ranked = groups.sorted { ($1.seconds.suspected, $0.group ?? "") < ($0.seconds.suspected, $1.group ?? "") }
        return Array(ranked.prefix(AvailabilityAnswer.maxGroups))
    }

    private func row(of node: NodeIdentity) -> Row {
        var (tally, outages) = (AvailabilityTally(buckets: buckets), [(began: Int64, ended: Int64?)]())
        _ = tally.add(book.nodes[node] ?? NodeTimeline(), at: level, in: window(of: GroupName(node.group))) {
            outages.append(($0, $1))
        }
        var row = tally.row(withBar: request.buckets > 0)
        (row.group, row.node) = (node.group, node.name)
        row.lastOutages = outages.reversed().prefix(request.outages).map { began, ended in
            AvailabilityAnswer.Outage(
                began: Timestamp(unixNanoseconds: began), ended: ended.map { Timestamp(unixNanoseconds: $0) },
                seconds: AvailabilityTally.seconds(Double((ended ?? known.upperBound).subtractingSaturated(began))))
        }
        return row
    }
}
