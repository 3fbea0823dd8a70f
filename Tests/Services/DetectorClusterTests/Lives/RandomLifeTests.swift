import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster

@Suite(.slow) struct `A cluster in a random life` {
    @Test(arguments: historySeeds(12, quickly: 2, kept: [2, 3, 4, 11])) func `keeps its promises`(seed: UInt64) throws {
        var life = try RandomClusterLife(seed: seed)
        try life.run()
        #expect(
            life.world.broken.isEmpty, "\(life.world.broken.first ?? "")\n\(life.world.story.joined(separator: "\n"))")
    }

    @Test(arguments: historySeeds(20, quickly: 4, kept: [4]))
    func `trusts a node while one detector hears it, and no longer`(
        seed: UInt64
    ) throws {
        var life = try ReachLife(seed: seed)
        let broken = try life.run()
        #expect(broken == nil, "\(life.world.story.joined(separator: "\n"))")
    }
}
