import Testing

@testable import PhiAccrual
@testable import PhiEvents

@Suite struct `The meaning of a notice` {
    private static let all: [NoticeMeaning] = [
        .restarted(.init(from: 1, to: .max, life: 3, heldSeconds: 0.5)),
        .restarted(.init(from: nil, to: nil, life: nil)),
        .relabelled, .forgotten, .paused(seconds: 2), .paused(seconds: nil), .resumed, .flapping, .runFailed,
        .runSucceeded, .connectionClosed(graceSeconds: 2), .failureReported,
        .heardAgain(seconds: 63), .silentAgain(silenceSeconds: 3),
        .probeFailed, .probesUnstable(seconds: 300), .probesSteady, .host(answers: true), .host(answers: false),
        .hold(.begins), .hold(.omitted), .detectorStarted(awaySeconds: nil), .detectorStarted(awaySeconds: 4),
        .detectorStopped, .detectorPaused(seconds: 1), .detectorPaused(seconds: 1, count: 2),
        .machineSuspended(seconds: 3),
        .overloaded, .caughtUp(seconds: 5), .clockStepped(seconds: -6), .stateStoreLost, .stateStoreRecovered,
        .incident(.opened), .incident(.changed), .incident(.closed), .undecided, .decided,
        .votesChanged(isLost: true, voting: 1, required: 2), .votesChanged(isLost: false, voting: 2, required: 2),
        .other(code: "of-a-later-version"),
    ]

    @Test(arguments: all) func `comes back from its JSON`(meaning: NoticeMeaning) throws {
        let event = EventMessage.notice(NoticeMessage(meaning, about: nil, at: .unknown))
        #expect(try EventMessage(json: event.json).meaning == meaning)
    }

    @Test func `is known for the codes of the detector on which other parts act`() {
        let known = Notice.Code.allCases.filter { NoticeMeaning(code: $0.rawValue) != .other(code: $0.rawValue) }
        #expect(
            known == [
                .restarted, .flapping, .paused, .resumed, .runSucceeded, .connectionClosed, .failureReported,
                .heardAgain, .silentAgain,
            ])
    }

    @Test func `keeps the times of a node that is heard again, also through a cluster`() throws {
        let node = try NodeIdentity(group: "g", name: "n")
        var heard = Notice(
            code: .heardAgain, key: NodeKey(of: node), node: node, incarnation: 1, at: .init(nanoseconds: 0))
        var silent = heard
        heard.validity = 63_000_000_000
        silent.code = .silentAgain
        silent.silence = 3_000_000_000
        let meanings: [NoticeMeaning] = [.heardAgain(seconds: 63), .silentAgain(silenceSeconds: 3)]
        for (notice, meaning) in zip([heard, silent], meanings) {
            let own = NoticeMessage(notice, levels: [], at: .unknown)
            #expect(own.meaning == meaning && meaning.amendsVerdicts)
            let common = NoticeMessage(try #require(NodeNotice(.notice(own))), at: .unknown)
            #expect(common.meaning == meaning && common.explanation == own.explanation)
        }
    }
}
