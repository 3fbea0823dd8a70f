import PhiAccrual
import Testing

@testable import PhiHeartbeatProtocol

@Suite struct `The meaning of a notice` {
    private static let all: [NoticeMeaning] = [
        .restarted(.init(from: 1, to: .max, life: 3, heldSeconds: 0.5)),
        .restarted(.init(from: nil, to: nil, life: nil)),
        .relabelled, .forgotten, .paused(seconds: 2), .paused(seconds: nil), .resumed, .flapping, .runFailed,
        .runSucceeded, .connectionClosed(graceSeconds: 2), .failureReported,
        .probeFailed, .probesUnstable(seconds: 300), .probesSteady,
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
            known == [.restarted, .flapping, .paused, .resumed, .runSucceeded, .connectionClosed, .failureReported])
    }
}
