import PhiAccrual
import PhiAvailability
import PhiIncidents
import Testing

@testable import PhiDetectorCluster
@testable import PhiEvents
@testable import WholeServiceTests

private func instant(_ number: Int) -> Instant { Instant(nanoseconds: 0) + .seconds(number) }

extension FleetTable {
    fileprivate mutating func dequeueEvents() -> [EventMessage] {
        dequeueChanges().compactMap { if case .event(let event) = $0 { event } else { nil } }
    }
}

extension EventMessage {
    fileprivate var transition: TransitionMessage? { if case .transition(let change) = self { change } else { nil } }
}

@Suite struct `A node that only one detector of a cluster has heard once` {
    @Test(arguments: [false, true]) func `stays up only while it lives`(dies: Bool) throws {
        let time = Timestamp(unixNanoseconds: 0)
        var verdicts = FleetTable(levels: ["suspect"])
        verdicts.receive(state: [], at: instant(0), time: time)
        var change = TransitionMessage(about: try NodeIdentity(group: "edge", name: "n"), level: "suspect")
        for verdict in dies ? [Verdict.learning, .suspected] : [.learning] {
            change.to = verdict
            verdicts.note(own: .transition(change), at: instant(1))
        }
        verdicts.advance(aloneSince: nil, holds: [], to: instant(30), time: time)
        #expect(
            verdicts.dequeueEvents().compactMap(\.transition).map(\.to)
                == (dies ? [.learning, .forgotten] : [.learning]))
    }
}

@Suite struct `A restart that the cluster confirms late` {
    @Test(arguments: [false, true]) func `is shown at once, and only once`(losesEtcd: Bool) throws {
        let time = Timestamp(unixNanoseconds: 0)
        var verdicts = FleetTable(levels: ["suspect"])
        func shownLives() -> [UInt32] {
            verdicts.dequeueEvents().compactMap { $0.transition?.incarnation ?? PresentLife($0)?.incarnation }
        }
        var first = TransitionMessage(about: try NodeIdentity(group: "edge", name: "n"), level: "suspect")
        first.to = .learning
        first.incarnation = 1
        var second = first
        second.incarnation = 2
        let restart = EventMessage.notice(try #require(NoticeMessage(from: first, to: second, at: time)))
        verdicts.receive(state: [], at: instant(0), time: time)
        verdicts.note(own: .transition(first), at: instant(1))
        first.to = .trusted
        if losesEtcd { verdicts.receive(common: .transition(first), at: instant(9)) }
        #expect(Set(shownLives()) == [1])

        verdicts.note(own: restart, at: instant(2))
        verdicts.advance(aloneSince: losesEtcd ? time : nil, holds: [], to: instant(8), time: time)
        #expect(shownLives() == [2])

        verdicts.advance(aloneSince: nil, holds: [], to: instant(9), time: time)
        verdicts.receive(common: .transition(first), at: instant(9))
        verdicts.receive(common: restart, at: instant(9))
        #expect(shownLives() == (losesEtcd ? [] : [2]))
    }
}

@Suite struct `A detector without etcd` {
    private var table = FleetTable(levels: ["suspect"])
    private let lastContact = Timestamp(virtual: instant(100))

    /// The cluster and the detector trust fifteen nodes in the group `large`, and three in `small`.
    init() throws {
        table.receive(state: [], at: instant(0), time: Timestamp(virtual: instant(0)))
        for (group, count) in [("large", 15), ("small", 3)] {
            for number in 0..<count {
                table.receive(common: try decide(.trusted, on: "\(group)/n\(number)", at: 0), at: instant(0))
            }
        }
        _ = table.dequeueEvents()
    }

    @discardableResult
    private mutating func decide(_ verdict: Verdict, on name: String, at second: Int, held: Double? = nil) throws
        -> EventMessage
    {
        let node = try NodeIdentity(writtenAs: name)
        var change = TransitionMessage(about: node, level: "suspect")
        change.to = verdict
        change.place.at = Timestamp(virtual: instant(second))
        if let held {
            change.hold = TransitionMessage.Hold()
            change.hold?.heldSeconds = held
        }
        var local = LocalNode(levels: 1)
        var packer = OwnTransition.Packer()
        local.apply(change, level: 0, packer: &packer, at: instant(second))
        table[own: node] = local
        table.note(own: .transition(change), at: instant(second))
        return .transition(change)
    }

    private mutating func stayAlone(holding groups: [String]) {
        for second in 105..<120 {
            table.advance(
                aloneSince: lastContact, holds: groups.map(GroupName.init), to: instant(second),
                time: Timestamp(virtual: instant(second)))
        }
    }

    @Test(arguments: [([], true), (["small"], true), (["large"], false), (["-"], false)])
    mutating func `reports a silent node unless it holds most others`(holds: [String], isReported: Bool) throws {
        try decide(.suspected, on: "small/n0", at: 104)
        stayAlone(holding: holds)
        #expect(table.dequeueEvents().compactMap(\.transition).map(\.to) == (isReported ? [.suspected] : []))
        #expect(table.isolation.isCutOff == !isReported)
    }

    @Test(
        arguments: [(50, nil, 100), (50, 30, 100), (104, nil, 104), (104, 3, 101), (104, 30, 100)]
            as [(Int, Double?, Int)])
    mutating func `dates no outage before it lost etcd`(suspected: Int, held: Double?, start: Int) throws {
        try decide(.suspected, on: "small/n0", at: suspected, held: held)
        stayAlone(holding: [])
        let shown = table.dequeueEvents().compactMap(\.transition).compactMap { NodeVerdict($0) }
        #expect(shown.map(\.since) == [Timestamp(virtual: instant(start))])
    }

    @Test(arguments: [("small", true), ("large", false)])
    mutating func `counts a hold before a restart as an outage unless it was cut off`(group: String, counts: Bool)
        throws
    {
        stayAlone(holding: [group])
        var first = TransitionMessage(about: try NodeIdentity(group: group, name: "n0"), level: "suspect")
        first.to = .trusted
        first.incarnation = 1
        var second = first
        second.incarnation = 2
        var restart = try #require(NoticeMessage(from: first, to: second, at: Timestamp(virtual: instant(120))))
        restart.numbers["held_seconds"] = 15
        table.note(own: .notice(restart), at: instant(120))
        guard case .notice(let shown)? = table.dequeueEvents().first else {
            Issue.record("the restart is not shown")
            return
        }
        #expect(shown.numbers["held_seconds"] == (counts ? 15 : nil))
    }
}
