import Foundation
import PhiAccrual
import PhiArrivalFiles
import PhiTestSupport
import Testing

@testable import PhiComparison

@Suite struct `A detector comparison` {
    @Test(.slow) func `evaluates the whole recording, its halves, and bootstrap draws`() throws {
        let recording = SyntheticFamily.stationary.recording(seed: 4, nodes: 2, sent: 1400)
        var shares: [Double] = []
        let comparison = DetectorComparison(recording) { shares.append($0) }
        #expect(comparison.samples == recording.samples - 2 * DetectorComparison.warmUp)
        #expect(comparison.cells.map(\.rate) == [0.1, 0.03, 0.01])
        #expect(comparison.holdOut.map(\.rate) == [0.1, 0.03])
        #expect(comparison.baselines.map(\.detector) == ComparisonResults.baselineNames)
        for cell in comparison.cells {
            let interval = try #require(cell.resampled?.interval)
            #expect(interval.lowerBound > 0.5 && interval.upperBound < 3)
        }
        // The mistakes of a fixed timeout can be counted without a detector.
        let arrivals = recording.arrivalsByNode.map { $0.dropFirst(DetectorComparison.warmUp) }.joined()
        for point in comparison.baselines[0].points {
            #expect(point.mistakes == arrivals.count { $0.gap.seconds > point.timeout })
        }
        #expect(shares == shares.sorted() && shares.last == 1)
        var results = ComparisonResults()
        results.add(comparison)
        #expect(results.judgedShare == Double(arrivals.count) / Double(recording.heartbeats.count))
    }

    @Test(.slow, arguments: seeds(10, quickly: 1))
    func `counts no outage as a mistake, and names timeouts that give their rates`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let jitter = [1_000_000, 300_000_000].randomElement(using: &random)!
        let outages = Set((0..<3).map { _ in Int.random(in: 300..<2400, using: &random) })
        var (times, clock) = ([Int](), 0)
        for number in 0..<2400 {
            clock += outages.contains(number) ? 900_000_000_000 : 1_000_000_000
            times.append(clock + .random(in: 0...jitter, using: &random))
        }
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID().uuidString).csv")
        defer { try? FileManager.default.removeItem(at: file) }
        try ("arrival_ns\n" + times.map { "\($0)\n" }.joined()).write(to: file, atomically: false, encoding: .utf8)
        let comparison = DetectorComparison(try RecordedArrivals(ArrivalFile(file.path)))
        let gaps = zip(times.dropFirst(), times).map { Double($0 - $1) / 1e9 }.dropFirst(DetectorComparison.warmUp)
            .filter { $0 < 100 }
        #expect(comparison.samples == gaps.count && comparison.cells.count == 3)
        for cell in comparison.cells {
            let timeout = try #require(cell.baselines["fixed"])
            let allowed = cell.rate * Double(gaps.count)
            #expect(Double(gaps.count { $0 > timeout * (1 + 1e-9) }) <= allowed)
            #expect(Double(gaps.count { $0 > timeout * 0.99 }) > allowed)
        }
    }

    @Test func `adds all its results to the report`() {
        let comparison = DetectorComparison(SyntheticFamily.burstyLoss.recording(seed: 4, nodes: 1, sent: 900))
        var report = ComparisonResults()
        report.add(comparison)
        #expect(report.cells == comparison.cells && report.holdOut == comparison.holdOut)
        #expect(report.traces.map(\.name) == ["bursty-loss"])
    }
}
