import PhiAccrual
import PhiTestSupport
import Testing

/// A node sends regularly, and then its path is cut for longer than its timeout.
@Suite struct `After a partition` {
    private struct Scene {
        var watch: DefaultDetector
        var random: SplitMix64
        let interval: Int64
        /// The first heartbeat that is not delivered.
        let cut: Int64
        /// For how many intervals the path is cut.
        let length: Int64
        private let clockOffset: Int64
        private let clockRate: Double

        init(seed: UInt64, hasSendTimes: Bool = true) throws {
            random = SplitMix64(seed: seed)
            watch = try DefaultDetector()
            interval = [.milliseconds(100), .seconds(1), .seconds(30)][Int(seed % 3)]
            cut = .random(in: 40...400, using: &random)
            length = .random(in: 6...100, using: &random)
            clockOffset = .random(in: 1...Int64.days(400), using: &random)
            clockRate = .random(in: 0.999...1.001, using: &random)
            for number in 0..<cut { deliver(number, sent: hasSendTimes ? number : nil, at: number * interval) }
        }

        var healed: Int64 { (cut + length) * interval }

        /// - Parameter sent: What the sender's clock shows, in intervals.
        mutating func deliver(_ number: Int64, sent: Int64?, at now: Int64) {
            let time = sent.map { clockOffset + Int64(Double($0 * interval) * clockRate) }
            watch.hear("a", number, sent: time, announcing: interval, at: now)
        }
    }

    @Test(arguments: 0..<90 as Range<UInt64>) func `the queue of a dead node ends no suspicion`(seed: UInt64) throws {
        var scene = try Scene(seed: seed)
        let queued = Int64.random(in: 1...scene.length - 4, using: &scene.random)
        // One packet of the queue may be lost once more.
        let repeated = Int64.random(in: 0...queued, using: &scene.random)
        for index in 0..<queued {
            let delay = index + (index < repeated ? 0 : scene.interval)
            scene.deliver(scene.cut + index, sent: scene.cut + index, at: scene.healed + delay)
            #expect(scene.watch.status("a")?.levels[0].verdict == .suspected)
        }
        #expect(!scene.watch.transitions.contains { $0.from == .suspected })
        #expect(scene.watch.status("a")?.lastArrival?.nanoseconds == (scene.cut - 1) * scene.interval)
    }

    @Test(arguments: 0..<90 as Range<UInt64>)
    func `a living node is trusted by its first recent heartbeat`(seed: UInt64) throws {
        var scene = try Scene(seed: seed)
        let last = scene.cut + scene.length
        // A full queue has dropped the rest.
        let queued = Int64.random(in: 0...scene.length, using: &scene.random)
        for number in Array(scene.cut..<scene.cut + queued) + [last] {
            scene.deliver(number, sent: number, at: scene.healed)
        }
        #expect(scene.watch.trusts("a"))
        let recovery = try #require(scene.watch.transitions.last)
        #expect(recovery.evidence.silence == (scene.length + 1) * scene.interval)
    }

    @Test(arguments: 0..<9 as Range<UInt64>) func `a node without send times is trusted at once`(seed: UInt64) throws {
        var scene = try Scene(seed: seed, hasSendTimes: false)
        scene.deliver(scene.cut, sent: nil, at: scene.healed)
        #expect(scene.watch.trusts("a"))
    }

    /// The machine was suspended, or its path stays slower, so that every further heartbeat looks old.
    @Test(arguments: 0..<30 as Range<UInt64>, [1, 2, 10] as [Int64])
    func `a node that lags for good is trusted by its third delivery`(seed: UInt64, batch: Int64) throws {
        var scene = try Scene(seed: seed)
        for number in scene.cut..<scene.cut + 3 * batch {
            let delivery = (number - scene.cut) / batch + 1
            scene.deliver(number, sent: number, at: scene.healed + delivery * batch * scene.interval)
        }
        #expect(scene.watch.trusts("a"))
    }

    @Test func `an old goodbye still counts`() throws {
        var scene = try Scene(seed: 1, hasSendTimes: true)
        let goodbye = Heartbeat(key: .named("a"), incarnation: 1, sequence: UInt32(scene.cut), sent: 1, isLeaving: true)
        scene.watch.apply(.heartbeats([goodbye], at: Instant(nanoseconds: scene.healed)))
        #expect(scene.watch.status("a")?.levels[0].verdict == .left)
    }
}

@Suite struct `On a link that loses packets` {
    @Test(arguments: 0..<40 as Range<UInt64>) func `the announced interval bounds the timeouts`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var watch = try DefaultDetector()
        var arrival: Int64 = 0
        for number in 0..<200 as Range<Int64> {
            let sent = Int64.seconds(number + 1)
            var delay: Int64 = 0
            while number > 0, random.chance(0.4), delay < .seconds(20) { delay = 2 * delay + .milliseconds(200) }
            arrival = max(arrival + 1, sent + delay)
            watch.hear("a", number, sent: sent, announcing: .seconds(1), at: arrival)
            #expect(watch.timeout("a") <= .seconds(15), "after heartbeat \(number)")
        }
    }
}
