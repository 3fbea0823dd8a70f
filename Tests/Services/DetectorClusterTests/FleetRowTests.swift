import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorCluster

@Suite struct `The row of a node` {
    @Test(arguments: [Verdict.trusted, .suspected]) func `keeps its address for a snapshot`(verdict: Verdict) throws {
        let node = try NodeIdentity(group: "db", name: "a")
        let address = SharedAddress("10.0.0.5", isProxy: true)
        var change = TransitionMessage(about: node, level: "suspect")
        change.to = verdict
        change.note(address)
        var row = FleetRow(identity: node, levels: [FleetRow.Level()])
        row.show(change, atLevel: 0)
        #expect(SharedAddress(row.transition(to: row.levels[0].shown, level: "suspect")) == address)
    }
}
