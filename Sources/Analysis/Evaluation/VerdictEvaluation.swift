import PhiAccrual

/// Compares the verdicts of one level with what really happened to the nodes.
///
/// A suspicion of a node that is up is a mistake, whatever caused it. A death is found if the node is suspected until it is
/// started again, or until the end. What is true and what a detector says may be recorded in any order.
///
/// Source: Chen, Toueg and Aguilera, “On the quality of service of failure detectors”, IEEE Transactions on Computers 51(1), 2002,
/// section 2.2.
package struct VerdictEvaluation: Hashable, Sendable {
    private struct Life: Hashable {
        var start: Int64
        var end: Int64 = .max
        var isDeath = false
    }
    private struct Suspicion: Hashable {
        var start: Int64
        var end: Int64 = .max
    }
    private struct Node: Hashable {
        var lives: [Life] = []
        var suspicions: [Suspicion] = []
        var cuts: [Range<Int64>] = []
        /// Whether the detector knows it.
        var isKnown = false
    }
    private var nodes: [Node] = []

    package init() {}

    // MARK: What is true. Times are nanoseconds.

    package mutating func start(_ node: Int, at instant: Int64) {
        grow(toContain: node)
        nodes[node].lives.append(Life(start: instant))
    }
    /// - Parameter isDeath: False if the node said goodbye, so that its silence is no failure.
    package mutating func end(_ node: Int, at instant: Int64, isDeath: Bool) {
        grow(toContain: node)
        guard let last = nodes[node].lives.indices.last, nodes[node].lives[last].end == .max else { return }
        (nodes[node].lives[last].end, nodes[node].lives[last].isDeath) = (instant, isDeath)
    }
    /// Nothing that the node sent in this time could arrive.
    package mutating func cut(_ node: Int, in time: Range<Int64>) {
        grow(toContain: node)
        nodes[node].cuts.append(time)
    }
    private mutating func grow(toContain node: Int) { while nodes.count <= node { nodes.append(Node()) } }

    // MARK: What the detector says

    package mutating func suspect(_ node: Int, at instant: Int64) {
        grow(toContain: node)
        nodes[node].isKnown = true
        nodes[node].suspicions.append(Suspicion(start: instant))
    }
    /// Any other verdict.
    package mutating func clear(_ node: Int, at instant: Int64) {
        grow(toContain: node)
        nodes[node].isKnown = true
        guard let last = nodes[node].suspicions.indices.last, nodes[node].suspicions[last].end == .max else { return }
        nodes[node].suspicions[last].end = instant
    }

    // MARK: Result

    /// - Parameter start: Mistakes and deaths before this instant do not count.
    package func report(from start: Int64 = .min, until end: Int64) -> VerdictReport {
        var report = VerdictReport()
        for node in nodes {
            var mistakes = 0
            for suspicion in node.suspicions where suspicion.start >= start {
                guard node.lives.contains(where: { $0.start <= suspicion.start && suspicion.start < $0.end }) else {
                    continue
                }
                mistakes += 1
                if node.cuts.contains(where: { $0.contains(suspicion.start) }) { report.mistakesInCuts += 1 }
                report.lastMistake = max(report.lastMistake ?? 0, suspicion.start.subtractingSaturated(start))
            }
            report.mistakes += mistakes
            report.mostMistakes = max(report.mostMistakes, mistakes)
            for suspicion in node.suspicions where suspicion.end >= start {
                report.longestRecovery = max(report.longestRecovery, recovery(node, from: suspicion, start, until: end))
            }
            for (index, life) in node.lives.enumerated() where life.isDeath && life.end >= start && life.end <= end {
                let next = index + 1 < node.lives.count ? node.lives[index + 1].start : nil
                let last = node.suspicions.last {
                    $0.start <= next ?? end && $0.end > life.end && $0.end >= next ?? end
                }
                if let last {
                    report.detectionTimes.append(max(0, last.start.subtractingSaturated(life.end)))
                } else {
                    report.missed += 1
                }
            }
            report.upTime += node.lives.reduce(0) {
                $0 + Double(max(0, min($1.end, end).subtractingSaturated(max($1.start, start)))) / 1e9
            }
        }
        report.detectionTimes.sort()
        return report
    }

    /// Nodes that were up or dead throughout a time, and on which the verdict was wrong at some instant of it.
    ///
    /// Without one, the detector was complete and accurate in that time. Source of these properties: Chandra and Toueg, “Unreliable
    /// failure detectors for reliable distributed systems”, Journal of the ACM 43(2), 1996, section 2.3.
    package func wronglyJudged(from start: Int64, until end: Int64) -> [Int] {
        nodes.indices.filter { index in
            let node = nodes[index]
            guard node.isKnown, let life = node.lives.last else { return false }
            if life.end == .max, life.start <= start {
                return node.suspicions.contains { $0.start <= end && $0.end > start }
            }
            guard life.isDeath, life.end <= start else { return false }
            return !node.suspicions.contains { $0.start <= start && $0.end > end }
        }
    }

    /// How long the node was up and could be heard while it was suspected.
    private func recovery(_ node: Node, from suspicion: Suspicion, _ start: Int64, until end: Int64) -> Int64 {
        var longest: Int64 = 0
        for life in node.lives where life.start < suspicion.end && life.end > suspicion.start {
            var back = max(suspicion.start, life.start, start)
            for cut in node.cuts where cut.contains(back) { back = cut.upperBound }
            longest = max(longest, min(suspicion.end, life.end, end).subtractingSaturated(back))
        }
        return longest
    }
}

/// How right the verdicts of one level were.
package struct VerdictReport: Hashable, Sendable {
    /// Mistakes (false suspicions): suspicions of nodes that were up.
    package internal(set) var mistakes = 0
    /// Those of them that began while the node was cut off.
    package internal(set) var mistakesInCuts = 0
    /// The most of them for one node.
    package internal(set) var mostMistakes = 0
    /// When the last of them began, in nanoseconds after the instant from which they count; nil without one.
    package internal(set) var lastMistake: Int64?
    /// The longest time for which a node was suspected although it was up and not cut off, in nanoseconds.
    package internal(set) var longestRecovery: Int64 = 0
    /// Deaths that were not found, among them those of nodes that were started again before.
    package internal(set) var missed = 0
    /// From each death that was found to the suspicion that stayed, in ascending order, in nanoseconds.
    package internal(set) var detectionTimes: [Int64] = []
    /// Sum over all nodes, in seconds.
    package internal(set) var upTime = 0.0

    package var deaths: Int { detectionTimes.count + missed }

    /// Adds the results of another run.
    package mutating func add(_ other: VerdictReport) {
        mistakes += other.mistakes
        mistakesInCuts += other.mistakesInCuts
        mostMistakes = max(mostMistakes, other.mostMistakes)
        lastMistake = other.lastMistake.map { max(lastMistake ?? 0, $0) } ?? lastMistake
        longestRecovery = max(longestRecovery, other.longestRecovery)
        missed += other.missed
        detectionTimes = (detectionTimes + other.detectionTimes).sorted()
        upTime += other.upTime
    }

    /// The detection time that a share of the found deaths did not exceed, in nanoseconds; nil if none was found.
    package func detectionTime(quantile share: Double) -> Int64? {
        guard !detectionTimes.isEmpty else { return nil }
        let rank = Int((share * Double(detectionTimes.count)).rounded(.up))
        return detectionTimes[min(max(rank, 1), detectionTimes.count) - 1]
    }
}
