import PhiArrivals
import PhiBasics

extension TraceSummary {
    /// The one check of a reading, for every format: heartbeats keep a pace, and visitors, measurements, or several nodes under
    /// one name keep none. Several nodes under one name may also have passed for copies.
    mutating func checkPace(copies: Int, plan: ReadingPlan) {
        let heard = nodes.filter { $0.heartbeats > 0 }
        let paceless = heard.filter { !$0.keepsPace }
        let areMost = paceless.count * 2 > heard.count || paceless.total(\.heartbeats) * 2 > heard.total(\.heartbeats)
        let busiest = paceless.max { $0.heartbeats < $1.heartbeats }
        let isIrregular = (areMost ? rows - repeated : busiest?.heartbeats ?? 0) >= NodePace.minHeartbeats
        guard isIrregular || copies * 10 >= max(100, rows) else { return }
        var finding = "\(copies) rows were taken for copies of a heartbeat (or the times have too few digits)"
        if let busiest, isIrregular {
            let some = "\(paceless.count) of \(heard.count) nodes \(paceless.count == 1 ? "is" : "are") irregular"
            finding = heard.count > 1 ? "\(some), such as \(quoted(busiest.name))" : "the heartbeats are irregular"
        }
        let mayBeMisread = isIrregular ? areMost : heard.count == 1 || !unused.isEmpty
        guard mayBeMisread, !plan.areNodesNamed else { return remarks.insert(finding, at: 0) }
        // A visitor comes only a few times, and far less often than a node.
        let visits = min(25, (heard.map(\.heartbeats).max() ?? 0) / 2)
        let command = plan.betterCommand(keeping: heard.filter { $0.heartbeats >= visits }.map(\.name))
        let selection = format.hasPrefix("pcap") ? "filter the capture" : "use --pattern"
        let hint = "if only some rows are heartbeats, \(selection); if several nodes share a name, use --node-column"
        let sentence = "\(finding): \(command.map { "try \($0)" } ?? hint)"
        if isIrregular || command != nil { doubts.append(sentence) } else { remarks.insert(sentence, at: 0) }
    }
}
