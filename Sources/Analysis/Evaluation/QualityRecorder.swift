import PhiAccrual

/// Records the deadlines of a detector, heartbeat by heartbeat, and computes its quality of service.
///
/// Every node is assumed to be up from its first to its last arrival. Sums are whole nanoseconds in 128 bits: they
/// neither drift nor overflow. Equal input gives an equal report.
package struct QualityRecorder: Sendable {
    private let warmUp: Int
    private var nodes: [NodeRecord] = []
    private var indices = KeyTable()  // in `nodes`, by the number that identifies a node
    /// The nodes before this index have their index as their number, as those of a trace do. They need no look-up.
    private var numberedInOrder = 0
    private var mistakes = MistakeSums()
    private var timeouts = TimeoutSample()
    private var samples = 0
    private var lost: Int128 = 0
    private var delay: Int128 = 0  // ns, sum over samples
    private var isEveryDelayKnown = true  // over all arrivals
    private var deadlines = 0
    private var margin: Int128 = 0  // ns, sum over samples with a deadline
    private var phis = 0
    private var exceedances = Calibration.levels.map { _ in 0 }

    /// - Parameter warmUp: Number of fresh arrivals of each node that count only towards the interval. The first
    ///   arrival after them is judged completely, with the φ and the deadline that the warm-up produced.
    package init(warmUp: Int = 0) { self.warmUp = warmUp }

    /// Records one fresh arrival. Arrivals of one node must be in order; nodes may be interleaved in any way.
    /// - Returns: The gap that it ends; nil during the warm-up, and unless it follows a heartbeat of the same start.
    @discardableResult
    package mutating func record(_ arrival: JudgedArrival) -> JudgedGap? {
        let mistakesBefore = mistakes.count
        let node = index(of: arrival.node)
        let (isSample, last) = nodes[node].record(arrival, warmUp: warmUp, into: &mistakes)
        isEveryDelayKnown = isEveryDelayKnown && arrival.delay != nil
        guard isSample else { return nil }

        samples += 1
        lost += Int128(max(arrival.step ?? 1, 1)) - 1
        delay += Int128(arrival.delay ?? 0)
        if let deadline = arrival.deadline, !arrival.isStarting {
            deadlines += 1
            margin += Int128(deadline) - Int128(arrival.at)
            timeouts.insert(node: node, delay: arrival.delay ?? 0, from: arrival.at, until: deadline)
        }
        if let phi = arrival.phi, !phi.isNaN {
            phis += 1
            for (index, level) in Calibration.levels.enumerated() where phi > Double(level) { exceedances[index] += 1 }
        }
        guard let last, let step = arrival.step else { return nil }
        return JudgedGap(
            end: arrival.at, seconds: max(0, arrival.at.subtractingSaturated(last)).seconds,
            lost: max(step, 1) - 1, phi: arrival.phi,
            timeout: arrival.previousDeadline.map { MistakeRule.timeout(from: last, until: $0).seconds },
            isLate: mistakes.count > mistakesBefore)
    }

    private mutating func index(of node: Int) -> Int {
        if (0..<numberedInOrder).contains(node) { return node }
        let key = UInt64(truncatingIfNeeded: node)
        if let known = indices[key] { return known }
        if node == nodes.count, node == numberedInOrder { numberedInOrder += 1 }
        indices.insert(key, slot: nodes.count)
        nodes.append(NodeRecord())
        return nodes.count - 1
    }

    /// The quality of everything recorded so far. Every late heartbeat is a mistake.
    package func report() -> QualityReport { report(with: mistakes) }

    /// The same with the false suspicions and outages that the events of a detector show.
    func report(with tally: MistakeTally) -> QualityReport {
        var sums = tally.sums
        (sums.gaps, sums.observedTime) = (mistakes.gaps, mistakes.observedTime)
        var report = report(with: sums)
        report.closingMistakes = tally.counts.closingMistakes
        report.outages = tally.counts.outages + tally.unnoticedOutages
        report.unnoticedOutages = tally.unnoticedOutages
        return report
    }

    private func report(with mistakes: MistakeSums) -> QualityReport {
        let intervals = nodes.map(\.interval)  // s
        let isDelayIncluded = isEveryDelayKnown && samples > 0
        let detection = timeouts.detectionTimes(intervals: intervals, includingDelays: isDelayIncluded)
        return QualityReport(
            samples: samples,
            nodes: nodes.count,
            losses: Int(clamping: lost),
            undefinedDeadlines: samples - deadlines,
            undefinedPhis: samples - phis,
            interval: median(intervals.compactMap(\.self)),
            observedTime: seconds(mistakes.observedTime),
            mistakes: mistakes.count,
            mistakeRate: ratio(Double(mistakes.count), seconds(mistakes.observedTime)),
            mistakesPerHeartbeat: ratio(Double(mistakes.count), Double(mistakes.gaps)),
            mistakeDuration: mean(mistakes.duration, of: mistakes.count),
            mistakeRecurrence: mean(mistakes.recurrence, of: mistakes.recurrences),
            queryAccuracy: ratio(seconds(mistakes.duration), seconds(mistakes.observedTime)).map { 1 - min($0, 1) },
            margin: mean(margin, of: deadlines), medianTimeout: median(timeouts.meanTimeouts),
            delay: isDelayIncluded ? mean(delay, of: samples) : nil,
            detectionTime: detection?.mean,
            detectionTimeMedian: detection?.median, detectionTimeP90: detection?.p90,
            detectionTimeP99: detection?.p99,
            calibration: zip(Calibration.levels, exceedances).map {
                Calibration(phi: $0, samples: phis, exceedances: $1)
            })
    }
}

private func mean(_ sum: Int128, of count: Int) -> Double? { ratio(seconds(sum), Double(count)) }

private func ratio(_ part: Double, _ whole: Double) -> Double? { whole > 0 ? part / whole : nil }

private func median(_ values: [Double]) -> Double? {
    guard !values.isEmpty else { return nil }
    let sorted = values.sorted()
    return (sorted[(sorted.count - 1) / 2] + sorted[sorted.count / 2]) / 2
}

func seconds(_ nanoseconds: Int128) -> Double {
    // Nearly all values fit 64 bits. `Double(Int128)` goes through generic integer code that costs more than everything
    // else here.
    (Int64(exactly: nanoseconds).map { Double($0) } ?? Double(nanoseconds)) / 1e9
}
