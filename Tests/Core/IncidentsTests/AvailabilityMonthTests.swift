import PhiAccrual
import PhiAvailability
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

private let (minute, day): (Int64, Int64) = (60_000_000_000, 86_400_000_000_000)

/// The events of the real detector over 30 days, in which nodes crash, leave, are paused and forgotten, groups are cut off, and the
/// detector is stopped, killed, and suspended.
private struct SimulatedMonth {
    static let start: Int64 = 1_800_000_000_000_000_000
    static let levels = [Level.suspect(.phi(3)), try? Level(name: "evict", policy: .phi(200))].compactMap(\.self)
    private static let interval = 5 * minute

    private struct Node {
        let identity: NodeIdentity
        var heartbeat: Heartbeat
        var silentUntil: Int64 = 0
    }
    private var detector: Detector
    private var nodes: [Node]
    private var random: SplitMix64
    private(set) var events: [EventMessage] = []
    private var lastOfTopic: [FeedTopic: UInt64] = [:]
    private var now: Int64 = 0

    init(seed: UInt64) {
        var configuration = Detector.Configuration(levels: Self.levels, model: .normal(floor: 0.1))
        configuration.rules.all.hold = HoldRule(maxDuration: 20 * minute)
        (detector, random) = (Detector(configuration), SplitMix64(seed: seed))
        nodes = (0..<16).map { number in
            let node = identity("\(number < 8 ? "db" : "web")/n\(number)")
            let heartbeat = Heartbeat(
                key: NodeKey(of: node), incarnation: 1, sequence: 0, announcedInterval: Self.interval)
            return Node(identity: node, heartbeat: heartbeat, silentUntil: number % 5 == 4 ? Int64(number) * day : 0)
        }
        publish(.started(away: nil))
        while now < 30 * day {
            for index in nodes.indices { step(index) }
            disturb()
        }
    }

    private mutating func happens(inMonth times: Int) -> Bool { Int.random(in: 0..<8640, using: &random) < times }
    private mutating func minutes(upTo limit: Int64) -> Int64 { .random(in: minute...limit * minute, using: &random) }

    private mutating func step(_ index: Int) {
        now += Self.interval / Int64(nodes.count)
        let (instant, key) = (Instant(nanoseconds: now), nodes[index].heartbeat.key)
        apply(.advance(to: instant))
        if happens(inMonth: 8) {
            apply(.pause(key, until: instant + .nanoseconds(minutes(upTo: 900)), reason: "", at: instant))
        }
        if happens(inMonth: 30) { apply(.resumption(key, at: instant)) }
        if happens(inMonth: 1) { apply(.forgetting(key, at: instant)) }
        guard now >= nodes[index].silentUntil else { return }
        nodes[index].heartbeat.sequence += 1
        let next = nodes[index].heartbeat
        let heartbeat = Heartbeat(
            key: key, incarnation: next.incarnation, sequence: next.sequence, announcedInterval: Self.interval,
            isLeaving: happens(inMonth: 4))
        if !detector.knows(key) { apply(.announcement(nodes[index].identity, key, at: instant)) }
        apply(.heartbeats([heartbeat], at: instant))
        guard heartbeat.isLeaving || happens(inMonth: 12) else { return }
        nodes[index].silentUntil = now + minutes(upTo: 700)
        nodes[index].heartbeat.incarnation += 1
    }

    private mutating func disturb() {
        if happens(inMonth: 12) {
            let (cut, end) = ([0..<8, 8..<16, 0..<16][Int.random(in: 0..<3, using: &random)], now + minutes(upTo: 50))
            for index in cut { nodes[index].silentUntil = max(nodes[index].silentUntil, end) }
        }
        guard happens(inMonth: 30) else { return }
        let (kind, away) = (Int.random(in: 0..<3, using: &random), minutes(upTo: 240))
        if kind == 0 { publish(.stopped) }
        apply(.ignoredSilence(from: Instant(nanoseconds: now), to: Instant(nanoseconds: now + away)))
        now += away
        publish(kind == 2 ? .observed(.machineSuspended(.nanoseconds(away))) : .started(away: .nanoseconds(away)))
    }

    private mutating func apply(_ input: DetectorInput) {
        var found: [Event] = []
        detector.apply(input, into: &found)
        for event in found {
            let message = EventMessage(event, levels: Self.levels) { place($0, at: $1.nanoseconds) }
            events.append(message)
        }
    }

    private mutating func publish(_ notice: ServiceNotice) {
        let message = EventMessage(notice) { place($0, at: now) }
        events.append(message)
    }

    private mutating func place(_ topic: FeedTopic, at time: Int64) -> EventPosition {
        let sequence = UInt64(events.count + 1)
        let previous = lastOfTopic.updateValue(sequence, forKey: topic) ?? 0
        return EventPosition(
            epoch: 1, sequence: sequence, previous: previous, at: Timestamp(unixNanoseconds: Self.start + time))
    }
}

extension EventMessage {
    fileprivate var time: Int64 { place.at.unixNanoseconds }
}

/// The definition once more, without the code under test: it walks through time, and adds each step to what holds for a node then.
private struct PlainAvailability {
    /// By column, the seconds in each bucket.
    var bar: [String: [Double]]
    var outages: [Double] = []

    init(of node: NodeIdentity, at level: String, in events: [EventMessage], edges: [Int64]) {
        let zeros = edges.dropFirst().map { _ in 0.0 }
        bar = ["trusted": zeros, "suspected": zeros, "paused": zeros, "left": zeros, "unknown": zeros]
        var steps: [(at: Int64, what: String)] = edges.map { ($0, "edge") }
        var holds: [String?: UInt64] = [:]
        var lastChanges: [String: Int64] = [:]
        /// A held silence that proves to be an outage counts from the time at which the node would have been suspected.
        func addHeldOutage(seconds: Double?, before end: Int64, at heldLevel: String) {
            guard let seconds, seconds > 0 else { return }
            let start = min(end, max(end - Int64(seconds * 1e9), lastChanges[heldLevel] ?? 0))
            steps += [(start, "proved"), (end, "unproved")]
            if heldLevel == level { steps.append((start, "suspected")) }
        }
        for event in events {
            switch event {
            case .transition(let change) where change.node == node.name:
                addHeldOutage(seconds: change.hold?.heldSeconds, before: event.time, at: change.level)
                lastChanges[change.level] = event.time
                let isDropped = change.from == .suspected && change.to == .forgotten && change.cause != nil
                if change.level == level, !isDropped { steps.append((event.time, change.to.rawValue)) }
            case .notice(let notice) where notice.node == node.name:
                steps.append((event.time, notice.code))
                guard let held = notice.numbers["held_seconds"] else { continue }
                addHeldOutage(seconds: held, before: event.time, at: "suspect")
                lastChanges["suspect"] = event.time
                if level == "suspect" { steps.append((event.time, "trusted")) }
            case .notice(let notice) where notice.kind == .hold && [nil, node.group].contains(notice.group):
                // By sequence, a hold ends before the next one begins. By time, they may overlap.
                if notice.code == "begins" {
                    holds[notice.group] = notice.place.sequence
                    steps.append((event.time, "+\(notice.place.sequence)"))
                } else if let hold = holds.removeValue(forKey: notice.group) {
                    steps.append((event.time, "-\(hold)"))
                }
            case .notice(let notice) where ["detector-started", "suspended"].contains(notice.code):
                let away = notice.numbers["away_seconds"] ?? notice.numbers["seconds"] ?? 0
                steps += [(event.time - Int64(away * 1e9), "+away"), (event.time, "-away")]
                guard notice.code == "detector-started" else { continue }
                steps += exchange(&holds, with: [:]).values.map { (event.time, "-\($0)") }
            default: break
            }
        }
        walk(steps.sorted { $0.at < $1.at })
    }

    private mutating func walk(_ steps: [(at: Int64, what: String)]) {
        var (verdict, isPaused, blind, bucket) = ("new", false, Set<Substring>(), -1)
        var proofs = 0
        for (step, next) in zip(steps, steps.dropFirst()) {
            if step.what == "proved" { proofs += 1 }
            if step.what == "unproved" { proofs -= 1 }
            if step.what == "suspected", verdict != "suspected" { outages.append(0) }
            if step.what == "edge" { bucket += 1 }
            if Verdict(rawValue: step.what) != nil { verdict = step.what == "learning" ? "trusted" : step.what }
            if ["paused", "resumed", "forgotten"].contains(step.what) { isPaused = step.what == "paused" }
            if step.what.hasPrefix("+") { blind.insert(step.what.dropFirst()) }
            if step.what.hasPrefix("-") { blind.remove(step.what.dropFirst()) }
            guard let buckets = bar[verdict]?.indices, buckets.contains(bucket) else { continue }
            let isKnown = blind.isEmpty || proofs > 0 && verdict == "suspected"
            var column = isKnown ? verdict : "unknown"
            if isPaused { column = "paused" }
            let seconds = Double(next.at - step.at) / 1e9
            bar[column]?[bucket] += seconds
            if column == "suspected" { outages[outages.count - 1] += seconds }
        }
        outages.removeAll { $0 == 0 }
    }
}

@Suite struct `The availability of a simulated month` {
    private static let now = Timestamp(unixNanoseconds: SimulatedMonth.start + 30 * day + 300 * minute)

    @Test(.slow, arguments: [1] as [UInt64]) func `agrees with a plain computation from its events`(seed: UInt64) throws
    {
        let events = SimulatedMonth(seed: seed).events
        let seen = Set(events.map { if case .notice(let notice) = $0 { notice.code } else { "" } })
        let codes = [
            "paused", "resumed", "restarted", "begins", "released", "expired", "detector-stopped", "suspended",
        ]
        #expect(seen.isSuperset(of: codes), "\(seen)")
        var live = AvailabilityBook(levels: ["suspect", "evict"], maxAge: .seconds(40 * 86_400))
        var stored = live
        for event in events {
            live.apply(AvailabilityEvent(event, json: event.json))
            stored.apply(try #require(AvailabilityEvent(json: event.json, topic: event.topic, at: event.time)))
        }
        var random = SplitMix64(seed: seed)
        for round in 0..<6 {
            var request = AvailabilityRequest()
            request.buckets = round == 0 ? 30 : .random(in: 1...60, using: &random)
            let length = round == 0 ? day : .random(in: minute...day / 4, using: &random)
            let from = SimulatedMonth.start + (round == 0 ? 0 : .random(in: -day...15 * day, using: &random))
            let edges = (0...Int64(request.buckets)).map { from + $0 * length }
            (request.from, request.to) = (Timestamp(unixNanoseconds: from), Timestamp(unixNanoseconds: edges.last!))
            let level = SimulatedMonth.levels[round % 2].name
            let answer = try live.answer(request, defaultLevel: level, at: Self.now)
            #expect(try stored.answer(request, defaultLevel: level, at: Self.now).nodes == answer.nodes)
            let plain = answer.nodes.map {
                PlainAvailability(of: identity("\($0.group!)/\($0.node!)"), at: level, in: events, edges: edges)
            }
            for (row, plain) in zip(answer.nodes, plain) { expect(row, [plain]) }
            for group in answer.groups {
                expect(group, zip(answer.nodes, plain).filter { $0.0.group == group.group }.map(\.1))
            }
            expect(answer.total, plain)
            guard round == 0 else { continue }
            let total = answer.total.seconds
            #expect(answer.count == 16 && answer.total.outages > 100)
            #expect([total.suspected, total.paused, total.left, total.unknown].allSatisfy { $0 > 86_400 }, "\(total)")
        }
    }

    private func expect(_ row: AvailabilityAnswer.Row, _ nodes: [PlainAvailability]) {
        guard let bar = row.bar else { return _ = Issue.record("\(row) has no bar") }
        let columns = [
            ("trusted", row.seconds.trusted, bar.trusted),
            ("suspected", row.seconds.suspected, bar.suspected),
            ("paused", row.seconds.paused, bar.paused), ("left", row.seconds.left, bar.left),
            ("unknown", row.seconds.unknown, bar.unknown),
        ]
        var sums: [String: Double] = [:]
        for (name, sum, bar) in columns {
            let plain = bar.indices.map { bucket in nodes.reduce(0) { $0 + ($1.bar[name]?[bucket] ?? .nan) } }
            sums[name] = plain.reduce(0, +)
            #expect(
                zip(bar + [sum], plain + [plain.reduce(0, +)]).allSatisfy { abs($0 - $1) < 1e-4 },
                "\(name) of \(row): \(plain)")
        }
        let outages = nodes.flatMap(\.outages)
        #expect(row.outages == outages.count && abs(row.longestOutageSeconds - (outages.max() ?? 0)) < 1e-4)
        let trusted = sums["trusted"] ?? .nan
        let judged = trusted + (sums["suspected"] ?? .nan)
        let error = abs((row.availability ?? .nan) - trusted / judged)
        #expect(judged == 0 ? row.availability == nil : error < 1e-6)
    }
}
