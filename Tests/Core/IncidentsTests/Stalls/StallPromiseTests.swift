import PhiAccrual
import PhiIncidents
import PhiTestSupport
import PhiTuning
import Testing

/// Says when an episode must page, from what really happened and from the rule as the manual states it.
private struct WaitJudge {
    let stated: [String: Double]
    let interval: Double
    private(set) var groupsWithStalls: Set<String> = []

    /// - Parameter suspicion: The silence after which the node was suspected.
    /// - Returns: The silence after which a person is told; nil if no one is.
    func page(for episode: Episode, suspectedAfter suspicion: Double) -> Double? {
        let usual = suspicion + (stated[episode.group] ?? 10)
        guard usual < episode.length else { return nil }
        guard stated[episode.group] == nil, groupsWithStalls.contains(episode.group) else { return usual }
        let endOfMereSilence: Double =
            switch episode.kind {
            case .failedDomain: 0
            case .reportedFailure: episode.evidenceAt
            case .kill: min(episode.evidenceAt + max(1, 2 * interval), episode.length)
            case .silentCrash: episode.length
            case .stall, .stallWithNewConnection, .stallBehindRelay, .stallAfterPause: .infinity
            }
        let page = max(usual, min(60, endOfMereSilence))
        return page <= episode.length ? page : nil
    }

    mutating func learn(from episode: Episode, suspectedAfter suspicion: Double) {
        let isStall =
            switch episode.kind {
            case .stall, .stallWithNewConnection, .stallBehindRelay: true
            // No incident has named the common cause of a shorter silence.
            case .failedDomain: episode.length < suspicion + 10
            case .stallAfterPause, .silentCrash, .kill, .reportedFailure: false
            }
        if isStall, episode.length <= 60 { groupsWithStalls.insert(episode.group) }
    }
}

@Suite struct `The wait for an alert` {
    private func episode(_ number: Int, interval: Double, _ random: inout SplitMix64) -> Episode {
        let kind = Episode.Kind.allCases[.random(in: Episode.Kind.allCases.indices, using: &random)]
        let group = StallWorld.groups[.random(in: 0...1, using: &random)]
        // The nodes take turns, so that none flaps.
        let first = number % 2 * 3
        let three = Array(StallWorld.nodes(of: group)[first..<first + 3])
        let length = 2 * Double(Int.random(in: 3...(random.chance(0.7) ? 28 : 50), using: &random)) + 1
        let evidenceAt = Double.random(in: 0.01..<length - 2 * interval, using: &random)
        let restart = random.chance(0.2) ? Double.random(in: 0..<length - 2 * interval, using: &random) : nil
        return Episode(
            kind: kind, group: group, nodes: kind == .failedDomain ? three : [three[number / 2 % 3]], length: length,
            evidenceAt: evidenceAt, observerRestartsAt: kind == .stall || kind == .silentCrash ? restart : nil)
    }

    @Test(arguments: historySeeds(40, quickly: 8)) func `spares stalls, and hides no other trouble`(seed: UInt64) throws
    {
        var random = SplitMix64(seed: seed)
        let interval = seed % 4 == 3 ? 0.25 : 1
        let stated = seed % 3 == 2 ? ["db": random.chance(0.5) ? 10.0 : 25] : [:]
        var waits = AlertWaits()
        for (group, time) in stated { waits.stated[.group(group)] = .seconds(time) }
        var world = StallWorld(interval: interval, waits: waits)
        var judge = WaitJudge(stated: stated, interval: interval)
        var alertedNodes = 0
        var isReplayComparable = true
        for number in 0..<24 {
            let episode = episode(number, interval: interval, &random)
            let start = world.now
            let earlier = world.watch.messages.count
            try world.play(episode)
            world.live(for: 160)
            let pages = world.watch.messages[earlier...].filter { $0.change.step == .opened }.map { $0.at - start }
            alertedNodes += pages.count * episode.nodes.count
            #expect(world.watch.tracker.open.isEmpty, "\(episode)")
            let suspicions = episode.nodes.map { (world.suspicions[$0] ?? 0) - start }
            guard let first = suspicions.min(), let last = suspicions.max(), last > 0 else {
                #expect(pages.isEmpty, "\(episode)")
                continue
            }
            // Nodes that have learned different stalls do not fail together.
            guard last - first < 0.5, abs(first + 10 - episode.length) > 0.5 else { break }
            expect(pages, judge.page(for: episode, suspectedAfter: first), in: episode)
            judge.learn(from: episode, suspectedAfter: first)
            // A replay knows nothing of the observer, whose wait begins anew.
            if episode.observerRestartsAt != nil { isReplayComparable = false }
            guard isReplayComparable else { continue }
            let costs = world.log.costs(causesAlerts: true, at: Int64(world.now * 1e9)) { _ in true }
            #expect(costs.alerts == alertedNodes, "\(episode)")
        }
    }

    private func expect(_ pages: [Double], _ expected: Double?, in episode: Episode) {
        let comment: Comment = "\(episode) must page after \(expected.map { "\($0) s" } ?? "no time")"
        guard let expected else { return #expect(pages.isEmpty, comment) }
        // A restart of the observer begins the usual wait anew, which is at most 25 s here.
        let latest = max(expected, episode.observerRestartsAt.map { $0 + 25 } ?? 0)
        if latest > episode.length, expected < episode.length, pages.isEmpty { return }
        #expect(pages.count == 1 && pages[0] > expected - 0.01 && pages[0] < latest + 0.5, "\(pages): \(comment)")
    }
}
