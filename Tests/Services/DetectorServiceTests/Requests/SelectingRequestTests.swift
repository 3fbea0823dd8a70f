import PhiAccrual
import PhiCivilTime
import PhiConfiguration
import PhiEvents
import PhiNotifications
import PhiRequests
import PhiTestSupport
import Testing

@testable import WholeServiceTests

/// A fleet with nodes in every state, which stands still while it is asked.
private struct MixedFleet {
    private enum Fate: CaseIterable { case dead, late, left, paused, pausedAlerts, young, nameless, job }

    let service: SimulatedService

    init(seed: UInt64, configure: (inout ServiceConfiguration) throws -> Void = { _ in }) throws {
        var random = SplitMix64(seed: seed)
        var configuration = ServiceConfiguration()
        try configure(&configuration)
        service = try SimulatedService(
            configuration, clock: SimulatedClock(at: .seconds(3600)), seed: seed, isPrompt: true)
        let nodes = try (0..<260).map { number in
            let identity = try NodeIdentity(group: "g\(number % 3)", name: "n\(number)")
            let fate = random.chance(0.6) ? Fate.allCases.randomElement(using: &random) : nil
            return (node: try NodeAnnouncement(identity: identity, labels: ["zone": "z\(number % 2)"]), fate: fate)
        }
        for second in 0..<16 {
            for (node, fate) in nodes { try act(node, fate, in: second) }
            service.run(until: service.now + .milliseconds(second < 15 ? 1000 : 300))
        }
    }

    private func act(_ node: NodeAnnouncement, _ fate: Fate?, in second: Int) throws {
        var heartbeat = Heartbeat(key: node.key, sequence: UInt32(second), announcedInterval: .seconds(1))
        switch (fate, second) {
        case (.dead, 9...), (.late, 14...), (.left, 13...), (.young, ..<15), (.job, 1...): return
        case (.nameless, _): return service.send(heartbeat, of: nil)
        case (.job, _): return service.send(Ping(.alive, of: node))
        case (.left, 12): heartbeat.report = .leaving
        case (.paused, 5), (.pausedAlerts, 5):
            let request = try PauseRequest(.node(node.identity), for: .seconds(60), isAlertsOnly: fate == .pausedAlerts)
            try service.command(.pause(request))
        default: break
        }
        service.send(heartbeat, from: node)
    }

    func answer<Answer: Decodable>(to request: DetectorRequest) throws -> Answer {
        let inbox = service.ask(try ControlFrame(.detector(request)).request())
        while inbox.reply == nil { service.run(until: service.nextStep) }
        return try #require(try inbox.answer(Answer.self))
    }

    func review(of selection: NodeSelection) throws -> FleetReview {
        try #require((try answer(to: .review(selection)) as ReviewAnswer).review)
    }

    func pages(_ filter: NodeFilter) throws -> [NodesAnswer] {
        var pages: [NodesAnswer] = []
        while let cursor = pages.isEmpty ? 0 : pages[pages.count - 1].cursor {
            pages.append(try answer(to: .matchingNodes(filter, from: cursor, limit: 17)))
        }
        return pages
    }

    func nodes(of selection: NodeSelection = NodeSelection()) throws -> [NodesAnswer.Node] {
        try pages(.all).flatMap(\.nodes).filter {
            selection.contains(group: $0.group, node: $0.node, labels: $0.labels)
        }
    }
}

private let selections = [
    NodeSelection(), NodeSelection(groups: ["g1"]), NodeSelection(groups: ["!g1"]),
    NodeSelection(names: NameList(["n1*"]), labels: [LabelPattern(name: "zone", value: "z0")]),
]

/// The promise: the detector selects exactly what a client would that had fetched all nodes.
@Suite struct `A request that lets the detector select` {
    @Test(.slow, arguments: 0..<2 as Range<UInt64>) func `lists the nodes with a trait, and counts each other one`(
        seed: UInt64
    ) throws {
        let fleet = try MixedFleet(seed: seed)
        let all = try fleet.nodes()
        #expect(Set(all.map(\.urgency)).isSuperset(of: [.suspected, .late, .paused, .new, .none]))
        #expect(all.contains { $0.node == nil })
        for selection in selections {
            let selected = try fleet.nodes(of: selection)
            for trait in NodeTrait.allCases {
                let pages = try fleet.pages(NodeFilter(nodes: selection, having: [trait]))
                #expect(pages.flatMap(\.nodes).map(\.key) == selected.filter { $0.has(trait) }.map(\.key), "\(trait)")
                #expect(pages.allSatisfy { $0.nodes.count <= 17 })
                var counts: [[String?]: Int] = [:]
                for (group, states) in pages.flatMap({ $0.others ?? [:] }) {
                    for (state, count) in states { counts[[group, state], default: 0] += count }
                }
                let others = Dictionary(grouping: selected.filter { !$0.has(trait) }) { [$0.group ?? "", $0.state] }
                #expect(counts == others.mapValues(\.count), "\(trait) in \(selection)")
            }
        }
    }

    @Test(.slow, arguments: selections) func `forgets the nodes in some states, and no other`(selection: NodeSelection)
        throws
    {
        let fleet = try MixedFleet(seed: 3)
        let before = try fleet.nodes()
        let doomed = try fleet.nodes(of: selection).filter {
            ["suspected", "left"].contains($0.state) && $0.node != nil
        }
        let answer: SelectionAnswer = try fleet.answer(to: .forgetInStates(selection, [.suspected, .left]))
        #expect(answer.removed?.map(\.node).sorted() == doomed.map { "\($0.group ?? "")/\($0.node ?? "")" }.sorted())
        #expect(try Set(fleet.nodes().map(\.key)) == Set(before.map(\.key)).subtracting(doomed.map(\.key)))
        #expect(throws: ControlError.self) { try fleet.service.command(.forgetInStates(selection, [.left])) }
    }

    @Test func `finds the filters that match no node, and the receivers that a selection does not concern`() throws {
        let fleet = try MixedFleet(seed: 4) { configuration in
            configuration.notify = try ["g0", "g1,typo"].map { group in
                var receiver = Receiver(.webhook, "http://\(group.prefix(2)).invalid")
                receiver.name = String(group.prefix(2))
                receiver.group = group
                try receiver.complete()
                return receiver
            }
            configuration.maintenance = try ["g0", "gone"].map {
                MaintenanceWindow(
                    nodes: NodeSelection(groups: [$0]), schedule: try CronSchedule(parsing: "0 0 29 2 *"),
                    duration: .seconds(60))
            }
        }
        let review = try fleet.review(of: NodeSelection(groups: ["g1,g7"]))
        #expect(
            review.unmatched
                == [
                    "the receiver g1 names group typo", "a maintenance window names group gone",
                    "the command names group g7",
                ]
                .map { "\($0), which matches no node" })
        #expect(review.unconcerned == ["g0"])
    }

    @Test(.slow) func `names a filter exactly if no node matches it, whichever nodes are asked for`() throws {
        // Some of these names, groups, and zones do not exist.
        var random = SplitMix64(seed: 6)
        func selection() -> NodeSelection {
            let number = Int.random(in: 0..<400, using: &random)
            let zone = LabelPattern(name: "zone", value: "z\(number % 3)")
            return NodeSelection(
                groups: random.chance(0.5) ? ["g\(number % 4)"] : [],
                names: NameList([["n\(number)", "g\(number % 5)/n\(number)", "n\(number)*"][number % 7 % 3]]),
                labels: random.chance(0.3) ? [zone] : [])
        }
        let filters = (0..<40).map { _ in selection() }
        let schedule = try CronSchedule(parsing: "0 0 29 2 *")
        let fleet = try MixedFleet(seed: 6) { configuration in
            configuration.maintenance = filters.map {
                MaintenanceWindow(nodes: $0, schedule: schedule, duration: .seconds(60))
            }
        }
        let nodes = try fleet.nodes()
        func isIdle(_ filter: NodeSelection) -> Bool {
            !nodes.contains { filter.contains(group: $0.group, node: $0.node, labels: $0.labels) }
        }
        let expected = filters.filter(isIdle).map { "a maintenance window names \($0), which matches no node" }
        #expect((5...35).contains(expected.count))
        for asked in selections + (0..<20).map({ _ in selection() }) {
            #expect(try fleet.review(of: asked).unmatched == expected, "\(asked)")
        }
    }

    @Test func `pauses each node of many windows that begin together, and no other`() throws {
        let fleet = try MixedFleet(seed: 5)
        let candidates = try fleet.nodes().filter { $0.node != nil && !$0.has(.pause) && $0.state == "trusted" }
        let chosen = candidates.enumerated().filter { $0.offset.isMultiple(of: 2) }.map(\.element)
        let schedule = try CronSchedule(parsing: "0 * * * *")
        fleet.service.reload { configuration in
            configuration.maintenance = chosen.map {
                MaintenanceWindow(
                    nodes: NodeSelection(names: NameList([$0.node ?? ""])), schedule: schedule, duration: .seconds(7200)
                )
            }
        }
        fleet.service.run(until: fleet.service.now + .milliseconds(200))
        let paused = try fleet.nodes().filter { $0.pause?.reason == "maintenance window" }
        #expect(chosen.count > 30 && paused.map(\.key) == chosen.map(\.key))
    }
}
