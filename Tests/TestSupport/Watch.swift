import PhiAccrual

/// A detector with shorthands for tests: nodes are given by name, instants in nanoseconds.
package struct Watch: Sendable {
    package var detector: Detector
    /// All events of the last step.
    package private(set) var events: [Event] = []
    /// Outcome of the last heartbeat.
    package private(set) var outcome: HeartbeatOutcome?
    /// Arrival of the last fresh heartbeat, in nanoseconds.
    package private(set) var lastArrival: Int64 = 0
    /// Sequence number of the last fresh heartbeat.
    package private(set) var lastSequence: UInt32 = 0

    package init(
        levels: [Level] = [.suspect()], model: NormalModel.Parameters = .init(), retention: Int64? = nil,
        capacity: Int = 1_000_000, recovery: RecoveryRule = .init(), hold: HoldRule? = nil,
        joinWithin: Int64? = nil
    ) {
        var configuration = Detector.Configuration(
            levels: levels, model: DetectorSpec(model), retention: retention, capacity: capacity)
        (configuration.rules.all.recovery, configuration.rules.all.hold) = (recovery, hold)
        configuration.rules.all.joinWithin = joinWithin
        detector = Detector(configuration)
    }

    /// A watch that trusts one node after perfectly regular heartbeats, the first at 0.
    package static func trusting(
        _ name: String, afterHeartbeats count: Int = 100, every interval: Int64 = .milliseconds(100),
        levels: [Level] = [.suspect()], retention: Int64? = nil
    ) -> Watch {
        var watch = Watch(levels: levels, retention: retention)
        watch.trust(name, afterHeartbeats: count, every: interval)
        return watch
    }
    /// Announces one more node and receives `count` regular heartbeats from it, the first at `start`.
    package mutating func trust(
        _ name: String, afterHeartbeats count: Int = 100, every interval: Int64 = .milliseconds(100),
        from start: Int64 = 0, group: String = "lab"
    ) {
        announce(name, group: group, at: start)
        for number in 0..<count {
            receive(name, UInt32(number), announcing: interval, at: start + Int64(number) * interval)
        }
    }

    // MARK: Steps

    package mutating func close(_ connection: ClosedConnection, at now: Instant) {
        detector.close(connection, at: now, into: &events)
    }

    @discardableResult
    package mutating func announce(
        _ name: String, as claimed: String? = nil, group: String = "lab", at now: Int64
    ) -> [Emitted] {
        events = []
        guard let identity = try? NodeIdentity(group: group, name: claimed ?? name) else { return [] }
        detector.announce(identity, key: .named(name), at: Instant(nanoseconds: now), into: &events)
        return events.emitted
    }

    @discardableResult
    package mutating func receive(
        _ name: String, _ sequence: UInt32, incarnation: UInt32 = 1, sent: Int64? = nil, announcing interval: Int64 = 0,
        isLeaving: Bool = false, at now: Int64
    ) -> [Emitted] {
        receive(
            Heartbeat(
                key: .named(name), incarnation: incarnation, sequence: sequence, sent: sent,
                announcedInterval: interval,
                isLeaving: isLeaving), at: now)
    }
    @discardableResult
    package mutating func receive(_ heartbeat: Heartbeat, at now: Int64) -> [Emitted] {
        events = []
        outcome = detector.receive(heartbeat, at: Instant(nanoseconds: now), into: &events)
        if outcome == .fresh { (lastArrival, lastSequence) = (now, heartbeat.sequence) }
        return events.emitted
    }

    @discardableResult
    package mutating func advance(to now: Int64) -> [Emitted] {
        events = []
        detector.advance(to: Instant(nanoseconds: now), into: &events)
        return events.emitted
    }

    @discardableResult
    package mutating func advanceIdeally(before instant: Int64) -> [Emitted] {
        events = []
        detector.advanceIdeally(before: Instant(nanoseconds: instant), into: &events)
        return events.emitted
    }

    // MARK: Queries

    package func deadline(_ name: String, level: Int = 0) -> Int64? {
        detector.deadline(of: .named(name), level: level)?.nanoseconds
    }
    package func phi(_ name: String, at now: Int64) -> Double? {
        detector.phi(of: .named(name), at: Instant(nanoseconds: now))
    }
    package func status(_ name: String, at now: Int64 = 0) -> NodeStatus? {
        detector.status(of: .named(name), at: Instant(nanoseconds: now))
    }
    package func verdict(_ name: String, level: Int = 0) -> Verdict? { status(name)?.levels[level].verdict }

    package func census(maxGroups: Int = 1000, maxNodes: Int = 1000, at now: Int64) -> NodeCensus {
        var census = NodeCensus(maxGroups: maxGroups, maxNodes: maxNodes)
        for _ in 0..<1000 where detector.inspector.proceed(with: &census, at: Instant(nanoseconds: now)) { break }
        return census
    }

    /// Evidence of the last transition in the last step.
    package var evidence: Evidence? {
        for case .transition(let transition) in events.reversed() { return transition.evidence }
        return nil
    }
}

/// An event reduced to the fields that most tests compare.
package enum Emitted: Hashable, Sendable {
    case change(String, level: Int = 0, Verdict, Verdict, at: Int64)
    case notice(Notice.Code, at: Int64)
    case hold(HoldChange.Phase, of: String?, at: Int64)
    case carrier(Carrier, isSilent: Bool, at: Int64)
}

extension [Event] {
    package var emitted: [Emitted] {
        map { event in
            switch event {
            case .transition(let change):
                .change(change.node.name, level: change.level, change.from, change.to, at: change.at.nanoseconds)
            case .notice(let notice): .notice(notice.code, at: notice.at.nanoseconds)
            case .hold(let hold): .hold(hold.phase, of: hold.group, at: hold.at.nanoseconds)
            case .carrier(let change): .carrier(change.carrier, isSilent: change.isSilent, at: change.at.nanoseconds)
            }
        }
    }
}

extension NodeKey {
    /// A key derived from the name with FNV-1a, so that tests need no cryptography.
    package static func named(_ name: String) -> NodeKey {
        NodeKey(rawValue: FNV1a.hash(of: name))
    }
}

extension Int64 {
    package static func microseconds(_ count: Int64) -> Int64 { count * 1_000 }
    package static func milliseconds(_ count: Int64) -> Int64 { count * 1_000_000 }
    package static func seconds(_ count: Int64) -> Int64 { count * 1_000_000_000 }
    package static func hours(_ count: Int64) -> Int64 { .seconds(count * 3600) }
    package static func days(_ count: Int64) -> Int64 { .hours(count * 24) }
}
