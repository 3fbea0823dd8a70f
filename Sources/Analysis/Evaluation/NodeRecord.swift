import PhiAccrual

/// The arrivals of one node as far as its next mistake depends on them. `MistakeRule` says what is a mistake.
struct NodeRecord: Sendable {
    private var arrivals = 0
    private var last: Int64 = 0  // ns, arrival
    private var rule = MistakeRule()
    private var lastMistake: Int64?  // ns, start
    private var gaps: Int128 = 0  // ns, sum of the gaps between numbered heartbeats
    private var steps: Int128 = 0  // sequence numbers within `gaps`
    private var blocks = BlockMeans()

    /// Seconds between two sequence numbers; nil before the first gap. The mean, or the median if holes, in which the sender or the
    /// recorder was stopped, distort the mean.
    var interval: Double? {
        guard steps > 0 else { return nil }
        let mean = seconds(gaps) / Double(steps)
        guard let median = blocks.median.map({ $0 / 1e9 }), mean > Self.distortion * median else { return mean }
        return median
    }
    /// Above what jitter and lost heartbeats do to the ratio of mean and median.
    private static let distortion = 1.5

    /// - Returns: Whether the arrival counts as a sample, that is, comes after the first `warmUp` arrivals; and the
    ///   arrival before it.
    mutating func record(_ arrival: JudgedArrival, warmUp: Int, into sums: inout MistakeSums) -> (
        isSample: Bool, previous: Int64?
    ) {
        let (isSample, previous) = (arrivals >= warmUp, arrivals > 0 ? last : nil)
        let now = arrivals == 0 ? arrival.at : max(arrival.at, last)
        if arrivals > 0, let step = arrival.step, step > 0 {
            gaps += Int128(now) - Int128(last)
            steps += Int128(step)
            blocks.insert(Double(now) - Double(last), steps: Double(step))
        }
        if arrivals > 0, isSample { judge(arrival, now: now, into: &sums) }
        arrivals += 1
        last = now
        return (isSample, previous)
    }

    private mutating func judge(_ arrival: JudgedArrival, now: Int64, into sums: inout MistakeSums) {
        guard let deadline = arrival.previousDeadline else {
            rule.setDeadline(nil, at: now)
            return
        }
        sums.gaps += 1
        sums.observedTime += Int128(now) - Int128(last)
        let punctuality = rule.receive(at: now, after: last, deadline: deadline)
        if punctuality.isLate {
            let start = MistakeRule.suspicionStart(deadline: deadline, last: last)
            sums.duration += Int128(now) - Int128(start)
            if punctuality == .mistake { begin(at: start, in: &sums) }
        }
        rule.setDeadline(arrival.deadline, at: now)
    }

    private mutating func begin(at start: Int64, in sums: inout MistakeSums) {
        sums.count += 1
        if let lastMistake {
            sums.recurrences += 1
            sums.recurrence += Int128(start) - Int128(lastMistake)
        }
        lastMistake = start
    }
}

/// Mean gaps of successive blocks of heartbeats, in bounded memory. A hole spoils one block, and heartbeats that arrive in batches spoil
/// none.
private struct BlockMeans {
    private var means: [Double] = []
    private var (gaps, steps, count) = (0.0, 0.0, 0)
    private var length = 64
    private static let capacity = 64

    mutating func insert(_ gap: Double, steps: Double) {
        (gaps, self.steps, count) = (gaps + gap, self.steps + steps, count + 1)
        guard count == length else { return }
        means.append(gaps / self.steps)
        (gaps, self.steps, count) = (0, 0, 0)
        guard means.count == Self.capacity else { return }
        means = stride(from: 0, to: means.count, by: 2).map { (means[$0] + means[$0 + 1]) / 2 }
        length *= 2
    }

    /// Nil with fewer than three blocks.
    var median: Double? { means.count < 3 ? nil : means.median }
}

/// Sums over the mistakes of all nodes.
struct MistakeSums: Sendable {
    var gaps = 0  // between arrivals, with a deadline in force
    var observedTime: Int128 = 0  // ns, sum of those gaps
    var count = 0
    var duration: Int128 = 0  // ns
    var recurrences = 0  // pairs of successive mistakes of one node
    var recurrence: Int128 = 0  // ns, from start to start
}
