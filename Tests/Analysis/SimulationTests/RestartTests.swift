import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiSimulation

/// Two detectors hear the same random lives. One of them is persisted and restored at random instants, and the other one goes on.
@Suite struct `A restart of the detector` {
    private static let names = ["steady", "calm", "stalling", "lossy"]

    /// For each node, the seconds in which it is heard. Stalls and losses begin when the nodes are known.
    private func lives(using random: inout SplitMix64) -> [String: Set<Int64>] {
        let all = Set(0..<900 as Range<Int64>)
        var stalling = all
        for _ in 0..<Int.random(in: 1...3, using: &random) {
            let start = Int64.random(in: 40...800, using: &random)
            stalling.subtract(start..<start + .random(in: 5...70, using: &random))
        }
        let lossy = (0..<900 as Range<Int64>).filter { $0 < 40 || random.chance(0.9) }
        return ["steady": all, "calm": all, "stalling": stalling, "lossy": Set(lossy)]
    }

    @Test(.slow, arguments: seeds(40, quickly: 6)) func `changes no timeout, silence, or count`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let lives = lives(using: &random)
        var restarted = try DefaultDetector()
        var continued = restarted
        // It never stops, and also learns the gaps around each restart.
        var undisturbed = restarted
        var downtime: Range<Int64> = 0..<0
        var excused: Int64 = 0
        for second in 0..<900 as Range<Int64> {
            let now = Int64.seconds(second)
            if second > 20, second > downtime.upperBound, random.chance(0.01) {
                downtime = second..<second + .random(in: 0...20, using: &random)
                let stop = Instant(nanoseconds: now - .milliseconds(400))
                let start = stop + .seconds(downtime.count)
                restarted.apply(.advance(to: stop))
                restarted.detector = restarted.detector.restarted(
                    after: stop, at: start, expecting: [], into: &restarted.events)
                for name in Self.names { continued.detector.exemptSilence(of: .named(name)) }
                excused += Int64(downtime.count) + SelfObservation.reconnectionTime.components.seconds + 1
            }
            for (index, name) in Self.names.enumerated() where lives[name]?.contains(second) == true {
                let arrival = now + .milliseconds(Int64(10 * index)) + .random(in: 0...2_000_000, using: &random)
                undisturbed.hear(name, second, announcing: .seconds(1), at: arrival)
                guard !downtime.contains(second) else { continue }
                let silentSince = continued.status(name)?.lastArrival
                try #require(restarted.status(name)?.lastArrival == silentSince, "\(name) at \(second) s")
                restarted.events = []
                restarted.hear(name, second, announcing: .seconds(1), at: arrival)
                continued.hear(name, second, announcing: .seconds(1), at: arrival)
                for change in restarted.transitions where change.from == .suspected {
                    #expect(change.evidence.silence == silentSince.map { arrival - $0.nanoseconds })
                }
                let found = try #require(restarted.status(name))
                let expected = try #require(continued.status(name))
                try #require(found.levels.map(\.timeout) == expected.levels.map(\.timeout), "\(name) at \(second) s")
                try #require(found.samples == expected.samples)
                let lost = try #require(undisturbed.status(name)?.lost)
                try #require((lost - excused...lost).contains(found.lost), "\(name) at \(second) s")
            }
            if second > 30 {
                try #require(
                    abs(restarted.timeout("steady") - undisturbed.timeout("steady")) < .milliseconds(50),
                    "at \(second) s")
            }
        }
    }
}
