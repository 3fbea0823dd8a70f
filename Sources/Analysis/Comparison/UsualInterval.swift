import PhiAccrual

/// A recorded node's mean time per sequence number, apart from its outages.
///
/// Comparisons count timeouts in this interval. With a plain mean, one hole of three months would make every timeout of a sensor look
/// short. A median of the gaps would fail for batches. So the gaps are summed in stretches, and exceptionally slow stretches are left out.
struct UsualInterval: Sendable {
    private var stretches: [Stretch] = []
    private var gaps = 0

    private struct Stretch {
        var time: Int128 = 0  // ns
        var steps: Int128 = 0

        var interval: Double { Double(time) / Double(steps) }
    }

    private static let gapsPerStretch = 200
    /// A stretch contains an outage if it is this many times as slow as the median one.
    private static let outage = 2.0

    /// It is 0 without a gap.
    var nanoseconds: Double {
        guard let median = stretches.map(\.interval).median else { return 0 }
        var usual = Stretch()
        for stretch in stretches where median == 0 || stretch.interval <= Self.outage * median {
            usual.time += stretch.time
            usual.steps += stretch.steps
        }
        return usual.interval
    }

    mutating func add(_ arrival: Arrival) {
        if gaps.isMultiple(of: Self.gapsPerStretch) { stretches.append(Stretch()) }
        stretches[stretches.count - 1].time += Int128(arrival.gap)
        stretches[stretches.count - 1].steps += Int128(arrival.step)
        gaps += 1
    }
}
