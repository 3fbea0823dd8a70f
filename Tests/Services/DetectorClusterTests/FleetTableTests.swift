import HeartbeatProtocol
import PhiAccrual
import Testing

@testable import DetectorCluster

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
        verdicts.advance(isAlone: false, to: instant(30), time: time)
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
        verdicts.advance(isAlone: losesEtcd, to: instant(8), time: time)
        #expect(shownLives() == [2])

        verdicts.advance(isAlone: false, to: instant(9), time: time)
        verdicts.receive(common: .transition(first), at: instant(9))
        verdicts.receive(common: restart, at: instant(9))
        #expect(shownLives() == (losesEtcd ? [] : [2]))
    }
}
