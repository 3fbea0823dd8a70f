import PhiAccrual
import Testing

@testable import PhiDetectorCluster
@testable import PhiEvents

private let heard = NoticeMeaning.heardAgain(seconds: 63)
private let silent = NoticeMeaning.silentAgain(silenceSeconds: 3)

private func instant(_ second: Int) -> Instant { Instant(nanoseconds: 0) + .seconds(second) }

@Suite struct `A suspected node that a cluster hears again` {
    private let node: NodeIdentity
    private var notices = HeardAgainNotices()

    init() throws { node = try NodeIdentity(group: "g", name: "n") }

    private func event(_ meaning: NoticeMeaning) -> EventMessage {
        .notice(NoticeMessage(meaning, about: node, at: .unknown))
    }

    private func transition(to verdict: Verdict) -> TransitionMessage {
        var transition = TransitionMessage(about: node, level: "suspect")
        transition.to = verdict
        transition.silenceSeconds = 3
        return transition
    }

    private mutating func receive(common event: EventMessage, at second: Int) {
        notices.note(common: event, firstLevel: "suspect", at: instant(second))
    }

    private mutating func unwritten(at second: Int) -> [NodeNotice.Change] {
        notices.notices(at: instant(second)).map(\.change)
    }

    @Test mutating func `is written with the time that is left, and not after that`() {
        notices.noteHeard(node, seconds: 63, at: instant(0))
        #expect(unwritten(at: 20) == [.heardAgain(seconds: 43)])
        #expect(unwritten(at: 63).isEmpty && !notices.hasUnwritten)
    }

    @Test mutating func `is written by one detector, and so is each repetition`() {
        receive(common: event(heard), at: 0)
        notices.noteHeard(node, seconds: 63, at: instant(1))
        #expect(unwritten(at: 1).isEmpty)
        notices.noteHeard(node, seconds: 63, at: instant(31))
        #expect(unwritten(at: 31) == [.heardAgain(seconds: 63)])
        receive(common: event(heard), at: 31)
        #expect(unwritten(at: 31).isEmpty)
    }

    @Test(arguments: [false, true]) mutating func `is silent again in one notice`(isFirst: Bool) {
        notices.noteHeard(node, seconds: 63, at: instant(0))
        receive(common: event(heard), at: 0)
        if !isFirst { receive(common: event(silent), at: 5) }
        notices.noteSilent(node, silenceSeconds: 3)
        #expect(unwritten(at: 5) == (isFirst ? [.silentAgain(silenceSeconds: 3)] : []))
        #expect(notices.contradictedNodes.isEmpty)
    }

    @Test mutating func `is silent again even if the earlier notice is still on its way to etcd`() {
        notices.noteHeard(node, seconds: 63, at: instant(0))
        notices.noteSilent(node, silenceSeconds: 3)
        receive(common: event(heard), at: 5)
        #expect(unwritten(at: 5) == [.silentAgain(silenceSeconds: 3)])
    }

    @Test mutating func `is silent again when a detector that had trusted it suspects it`() {
        notices.note(own: transition(to: .suspected), of: node)
        #expect(unwritten(at: 0).isEmpty)
        receive(common: event(heard), at: 0)
        notices.note(own: transition(to: .trusted), of: node)
        notices.note(own: transition(to: .suspected), of: node)
        #expect(unwritten(at: 5) == [.silentAgain(silenceSeconds: 3)])
    }

    @Test(arguments: [false, true]) mutating func `needs a newer heartbeat to contradict the feed`(isSuspicion: Bool) {
        notices.noteHeard(node, seconds: 63, at: instant(0))
        receive(common: isSuspicion ? .transition(transition(to: .suspected)) : event(silent), at: 5)
        notices.noteHeartbeat(of: node, at: instant(4))
        #expect(unwritten(at: 6).isEmpty && notices.contradictedNodes == [node])
        notices.noteHeartbeat(of: node, at: instant(6))
        #expect(unwritten(at: 7) == [.heardAgain(seconds: 56)] && notices.contradictedNodes.isEmpty)
    }

    @Test func `reaches the feed before the evidence that has ended it`() throws {
        var cluster = SimulatedCluster(["a"])
        try cluster.publish(.trusted, by: "a")
        cluster.settle()
        try cluster.publish(.suspected, by: "a")
        cluster.settle()
        let closed = NoticeMeaning.connectionClosed(graceSeconds: 0)
        cluster.members["a"]?.receive(.published([closed, heard, silent, closed].map(event)), at: cluster.now)
        let written = cluster.members["a"]?.noticesToWrite(at: cluster.now).map(\.change)
        #expect(written == [.silentAgain(silenceSeconds: 3), .connectionClosed(graceSeconds: 0)])
    }

    @Test func `has only its last word in the state of the feed`() {
        func state(_ events: EventMessage...) -> [NoticeMeaning] {
            events.map { ClusterEvent(message: $0) }.presentState(withAmendments: true).compactMap(\.message.meaning)
        }
        let suspicion = EventMessage.transition(transition(to: .suspected))
        let failure = event(.failureReported)
        #expect(state(suspicion, event(silent), failure, event(heard), event(heard)) == [heard])
        #expect(state(suspicion, event(heard), event(silent), failure) == [silent, .failureReported])
        #expect(state(event(heard), suspicion).isEmpty)
    }

    @Test(arguments: [false, true]) func `is shown after the suspicion of a detector that is alone`(dies: Bool) {
        let time = Timestamp(unixNanoseconds: 0)
        var table = FleetTable(levels: ["suspect"])
        var packer = OwnTransition.Packer()
        var local = LocalNode(levels: 1)
        // Enough nodes are heard, so the detector is not cut off.
        let others = (0..<9).compactMap { try? NodeIdentity(group: "g", name: "other-\($0)") }
        for node in others + [node] {
            var trust = TransitionMessage(about: node, level: "suspect")
            trust.to = .trusted
            local.apply(trust, level: 0, packer: &packer, at: instant(0))
            table[own: node] = local
            table.receive(common: .transition(trust), at: instant(0))
        }
        table.advance(aloneSince: time, holds: [], to: instant(10), time: time)
        local.apply(transition(to: .suspected), level: 0, packer: &packer, at: instant(20))
        table[own: node] = local
        table.note(own: .transition(transition(to: .suspected)), at: instant(20))
        for meaning in dies ? [heard, silent] : [heard] { table.note(own: event(meaning), at: instant(21)) }
        _ = table.dequeueChanges()
        table.advance(aloneSince: time, holds: [], to: instant(24), time: time)
        let shown = table.dequeueChanges().compactMap { if case .event(let event) = $0 { event } else { nil } }
        #expect(shown.map(\.meaning) == (dies ? [nil] : [nil, heard]))
    }
}
