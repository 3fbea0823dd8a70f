import PhiAccrual
import PhiEvaluation
import Testing

@Suite struct `A followed node` {
    private let keys = (1...3).map { NodeKey(rawValue: $0) }
    private func instant(_ second: UInt32) -> Instant { Instant(nanoseconds: Int64(second) * 1_000_000_000) }

    /// All nodes beat each second, except that the second one loses ten heartbeats. The detector is away from second 80 to 90.
    private func run(_ followed: inout FollowedNodes) -> [NodeStatus] {
        let level = Level.suspect(.mistakes(MistakeBudget(.perHeartbeat(1e-3))))
        var (detector, events) = (Detector(.init(levels: [level], model: .adaptive())), [Event]())
        for second in Array(UInt32(1)...80) + Array(90...100) {
            if second == 90 { detector.ignoreSilence(from: instant(80), to: instant(90)) }
            detector.advanceIdeally(before: instant(second), into: &events)
            let batch = keys.filter { $0 != keys[1] || !(50..<60).contains(second) }.map {
                Heartbeat(key: $0, sequence: second)
            }
            let twice = batch + batch
            followed.pass(twice.span, to: &detector, at: instant(second), into: &events)
        }
        return detector.inspector.statuses(from: 0, limit: 3, at: instant(100)).page
    }

    @Test func `has each of its own gaps once, and is judged as if it were not followed`() throws {
        var (followed, none) = (FollowedNodes(), FollowedNodes())
        followed.follow(keys[1], until: instant(200))
        followed.follow(keys[2], until: instant(20))
        let (with, without) = (run(&followed), run(&none))
        #expect(with == without)
        let gaps = try #require(followed[keys[1]])
        #expect(gaps.map(\.seconds).reduce(0, +) == 89)
        #expect(gaps.filter { $0.ending == .mistake }.map(\.lost) == [10])
        #expect(followed[keys[2]] == nil)
    }

    @Test(arguments: [[0], [1, 1, 1], [1, 1.1, 1e9], [9e9, 9e9]] as [[Double]], [nil, -1, 0, 2] as [Double?])
    func `has all gaps in its histogram`(gaps: [Double], timeout: Double?) {
        #expect(GapHistogram(of: gaps, timeout: timeout) { $0 }.bins.map(\.observed).reduce(0, +) == gaps.count)
    }
}
