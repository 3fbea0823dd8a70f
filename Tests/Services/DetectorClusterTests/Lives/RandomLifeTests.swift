import PhiAccrual
import PhiPlatform
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster

/// `PHI_CLUSTER_LIVES` sets the number of seeds.
private let lives = 0..<(environmentValue("PHI_CLUSTER_LIVES").flatMap { UInt64($0) } ?? inFull(12, quickly: 2))

@Suite struct `A cluster in a random life` {
    @Test(arguments: lives) func `keeps its promises`(seed: UInt64) throws {
        var life = try RandomClusterLife(seed: seed)
        try life.run()
        #expect(
            life.world.broken.isEmpty, "\(life.world.broken.first ?? "")\n\(life.world.story.joined(separator: "\n"))")
    }
}
