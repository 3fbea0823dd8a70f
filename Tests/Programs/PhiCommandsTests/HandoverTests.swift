import PhiAccrual
import PhiEvents
import Testing

@testable import PhiWatching

@Suite struct `A watcher of suspicions that turns to another detector` {
    private static let verdicts: [Verdict] = [.learning, .trusted, .suspected, .left]

    @Test(arguments: verdicts, verdicts)
    func `gets a verdict exactly if it begins or ends a suspicion`(before: Verdict, after: Verdict) throws {
        var handover = Handover(states: WantedStates([.suspected]))
        var change = TransitionMessage(about: try NodeIdentity(group: "edge", name: "n"), level: "suspect")
        change.to = before
        _ = handover.pass(.event(.transition(change), json: []))
        _ = handover.pass(.moved)
        change.to = after
        var passed: TransitionMessage?
        if case .event(.transition(let news), _) = handover.pass(.event(.transition(change), json: [])) {
            passed = news
        }
        #expect((passed != nil) == ((before == .suspected) != (after == .suspected)))
        if let passed, before == .suspected { #expect(passed.from == .suspected) }
    }
}
