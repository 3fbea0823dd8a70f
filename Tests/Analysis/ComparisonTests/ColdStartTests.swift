import PhiAccrual
import Testing

@testable import PhiComparison

@Suite struct `A cold start` {
    /// One heartbeat per second, and a pause of 7 s before every 30th.
    private func paused(_ count: Int) -> RecordedArrivals {
        var recording = RecordedArrivals(name: "paused", nodes: ["a"])
        var now: Int64 = 0
        for number in 0...count {
            recording.append(Int64(number), at: now, node: 0)
            now += (number + 1) % 30 == 0 ? 7_000_000_000 : 1_000_000_000
        }
        return recording
    }

    @Test func `counts the mistakes that follow each start`() throws {
        let life = ColdStart(paused(1500), profile: nil)
        let fixed = try #require(life.rows.first { $0.detector == "fixed, 5 intervals" })
        #expect(fixed.horizons.map(\.heartbeats) == [10, 100, 1000])
        #expect(fixed.horizons.map(\.starts) == [200, 141, 6])
        // The mean gap of 1.2 s is larger than the median. Five mean gaps are 6 s, less than every pause.
        #expect(fixed.horizons.allSatisfy { $0.timeout.map { abs($0 - 5) < 1e-6 } ?? false })
        for horizon in fixed.horizons {
            let starts = (0..<horizon.starts).map { (1500 - horizon.heartbeats) * $0 / horizon.starts }
            let pauses = starts.reduce(0) { sum, start in
                sum + (start + 1...start + horizon.heartbeats).count { $0 % 30 == 0 }
            }
            #expect(horizon.mistakes == Double(pauses) / Double(starts.count))
        }
    }

    @Test func `has a row for each detector, and another for those that use an announced interval`() {
        let rows = ColdStart(paused(130), profile: nil).rows
        let names = rows.filter(\.isAnnounced).map(\.detector)
        #expect(Set(names).count == names.count && names.first == "adaptive, default levels")
        #expect(rows.filter { !$0.isAnnounced }.map(\.detector) == names.filter { $0.hasPrefix("adaptive") })
        for name in ["adaptive initially=1/100hb", "fixed, 3 intervals", "akka phi=8", "cassandra phi=8"] {
            #expect(names.contains(name))
        }
    }

    @Test func `varies the initial budget of the default policy`() throws {
        let rows = ColdStart(paused(130), profile: nil).rows.filter {
            $0.isAnnounced && $0.detector.contains("initially")
        }
        #expect(try #require(rows.first?.horizons[1].timeout) < #require(rows.last?.horizons[1].timeout))
    }

    @Test func `weights recordings equally, and says how much they differ`() throws {
        let (long, short) = (ColdStart(paused(1050), profile: nil), ColdStart(paused(150), profile: nil))
        #expect(long.rows[0].horizons[0].mistakesRange == nil)
        let both = ColdStart([long, short])
        for (row, detector) in both.rows.enumerated() {
            let (a, b) = (long.rows[row].horizons[0], short.rows[row].horizons[0])
            #expect(detector.horizons[0].starts == a.starts + b.starts)
            #expect(abs(detector.horizons[0].mistakes - (a.mistakes + b.mistakes) / 2) < 1e-12)
            #expect(detector.horizons[0].mistakesRange == [a.mistakes, b.mistakes].sorted())
            let timeouts = try (#require(a.timeout), #require(b.timeout), #require(detector.horizons[0].timeout))
            #expect(abs(timeouts.2 / (timeouts.0 * timeouts.1).squareRoot() - 1) < 1e-9)
            // The short recording has no start that a thousand heartbeats follow.
            #expect(detector.horizons[2].mistakes == long.rows[row].horizons[2].mistakes)
        }
    }
}
