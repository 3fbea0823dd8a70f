import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTuning

/// Collects the present timeouts of nodes for `suggest` and `what-if`. Other threads do the rest, so neither delays a verdict.
struct TuningSurvey: FleetSurvey {
    enum Purpose: Sendable {
        case suggest
        case whatIf(WhatIfRequest, level: Int)
    }
    let purpose: Purpose
    let selection: NodeSelection
    let sink: ReplySink
    /// All nodes of the groups that the selection may touch. One array would be copied as a whole, on the detector's thread.
    private(set) var pages: [[TunedNode]] = []

    /// The replays that judge the suggestions of one answer read so many inputs at most. That takes a fraction of a second.
    private static let replayedBytes = 4 << 20

    func wants(_ node: NodeIdentity, in fleet: borrowing WatchedFleet) -> Bool { selection.admits(group: node.group) }

    mutating func add(_ page: [NodeGlance], from cursor: Int, in fleet: borrowing WatchedFleet, at now: Instant) -> Int?
    {
        var nodes: [TunedNode] = []
        for glance in page where !glance.isForeign {
            let isSelected = selection == NodeSelection() || fleet.isSelected(glance.identity, by: selection)
            nodes.append(TunedNode(glance, in: fleet.detector, isSelected: isSelected))
        }
        if !nodes.isEmpty { pages.append(nodes) }
        return nil
    }

    func answer(
        endingAt cursor: Int?, in fleet: borrowing WatchedFleet, at now: Instant, _ effects: inout Detection.Effects
    ) {
        let model = fleet.detector.model
        let policies = fleet.detector.policies
        do throws(ControlError) {
            guard selection == NodeSelection() || pages.joined().contains(where: \.isSelected) else {
                throw ControlError(.noMatch, "no node matches \(selection): 'phi status --all' lists the watched nodes")
            }
            switch purpose {
            case .suggest:
                let question = AvailabilityLink.Question.tuning { [recent = fleet.recorded.recent] past, alerts in
                    let nodes = Array(pages.joined())
                    var replays = recent.map { Self.replayedBytes / max(1, $0.size) } ?? 0
                    if let recent, past.isLonger(thanReplayOf: (now - recent.beginning.at).nanoseconds.seconds) {
                        replays = 0
                    }
                    let advice = Advisor.advise(
                        nodes, under: policies, after: past, isSupported: { model.refusal(of: $0) == nil }
                    ) { request in
                        guard replays > 0 else { return nil }
                        replays -= 1
                        let question = WhatIf(
                            model: model, recent: recent, request: request, level: 0, policies: policies, nodes: nodes,
                            now: now)
                        return try? question.replay().answer(after: past, alerts).effect
                    }
                    return try WireJSON.encode(advice)
                }
                effects.mail.feed.append(.answered(.past(question, to: sink)))
            case .whatIf(let request, let level):
                var job = BackgroundJob(kind: .whatIf) { [recent = fleet.recorded.recent] in
                    let whatIf = WhatIf(
                        model: model, recent: recent, request: request, level: level, policies: policies,
                        nodes: Array(pages.joined()), now: now)
                    let trial = Result { try whatIf.replay() }
                    let question = AvailabilityLink.Question.tuning {
                        try WireJSON.encode(trial.get().answer(after: $0, $1))
                    }
                    return Mail(feed: [.answered(.past(question, to: sink))])
                }
                job.refuse = { Mail(feed: [.refusal($0, to: sink)]) }
                effects.jobs.append(job)
            }
        } catch {
            effects.mail.feed.append(.refusal(error, to: sink))
        }
    }
}
