import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorCluster

@Suite struct `The notice of a failed run` {
    @Test(arguments: [(nil, false), ("timed out", false), ("disk full", true)] as [(String?, Bool)])
    func `is dropped only if the suspicion of the cluster is about that run`(ownFailure: String?, stays: Bool) throws {
        let job = try NodeIdentity(group: "jobs", name: "backup")
        var suspicion = TransitionMessage(about: job, level: "suspect")
        suspicion.to = .suspected
        suspicion.failure = ownFailure
        var local = LocalNode(levels: 1)
        var packer = OwnTransition.Packer()
        local.apply(suspicion, level: 0, packer: &packer, at: nil)
        var table = FleetTable(levels: ["suspect"])
        table[own: job] = local
        var notices = PendingNotices()
        notices.append(NodeNotice(.runFailed(reason: "disk full"), job))

        suspicion.failure = "disk full"
        notices.dropFailure(quotedIn: .transition(suspicion), own: table)
        #expect(notices.pending.count == (stays ? 1 : 0))
    }
}
