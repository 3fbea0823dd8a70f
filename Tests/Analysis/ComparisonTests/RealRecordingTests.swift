import Foundation
import PhiAccrual
import PhiArrivalFiles
import PhiComparison
import PhiNetworkProfiles
import PhiTestSupport
import Testing

private let folder = ProcessInfo.processInfo.environment["PHI_TRACES"] ?? ""
private let recordings = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [])
    .filter { $0.hasSuffix(".csv.gz") }.sorted()

/// Generated lives contain only what someone has thought of. So `tools/release` requires this test.
@Suite(.enabled(if: !recordings.isEmpty, "no recordings: set PHI_TRACES to a directory of *.csv.gz"))
struct `The default detector on a real recording` {
    /// In intervals.
    private static let longMeanTimeouts = ["jvm-pauses-a-100ms.csv.gz": 48.5, "training-face.csv.gz": 39.1]

    @Test(arguments: recordings) func `neither waits far too long nor suspects far too often`(name: String) throws {
        let trace = try RecordedArrivals(ArrivalFile("\(folder)/\(name)"))
        let parameters = AdaptiveModel.Parameters(profile: NetworkProfile.any?.lateness)
        var cost = SweepCost()
        var outages = 0
        for (node, arrivals) in zip(trace.nodes, trace.arrivalsByNode) where arrivals.count > 400 {
            let interval = node.interval
            var sweep = PolicySweep<AdaptiveModel>(
                AdaptiveModel.levelRules(for: Level.standard.map(\.policy)),
                group: AdaptiveModel.makeGroupState(parameters))
            sweep.run(arrivals, with: AdaptiveModel(parameters), unit: interval, warmUp: 200)
            cost += sweep.costs[0]
            outages += arrivals.dropFirst(200).count { Double($0.gap) > 30 * interval }
        }
        let meanTimeout = try #require(cost.meanTimeout)
        if let known = Self.longMeanTimeouts[name] {
            knownLoss(
                "The crash of a node that announces no interval and often stalls is found only after its longest usual stall.",
                measured: meanTimeout, known: known, acceptable: 30)
        } else {
            #expect(meanTimeout < 30)
        }
        #expect(cost.mistakes - outages < cost.deadlines / 250)
    }
}
