import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster

@Suite struct `A cluster in a random life` {
    @Test(arguments: historySeeds(12, quickly: 2)) func `keeps its promises`(seed: UInt64) throws {
        var life = try RandomClusterLife(seed: seed)
        try life.run()
        #expect(
            life.world.broken.isEmpty, "\(life.world.broken.first ?? "")\n\(life.world.story.joined(separator: "\n"))")
    }
}
