import PhiCMath

// Where a timeout will settle. A young node's tail comes mostly from the prior, so a threshold gives it a much longer timeout than later.

extension AdaptiveModel {
    package func timeoutAfterDay(atLevel level: Int, _ rules: Span<TimeoutRule>, _ levels: [AdaptiveLevel])
        -> NodeTimeout?
    {
        guard pace.isKnown, samples > 0, !rules[level].isPlain else { return nil }
        var older = self
        older.age(byGaps: Int(TimeSpan.seconds(86_400) / pace.mean))
        var levels = levels.map { AdaptiveLevel(isYoung: $0.isYoung, controller: $0.controller) }
        var states = levels.mutableSpan
        var group = GroupLateness()
        older.updateLevels(rules, &states, after: nil, timestampUncertainty: 0, in: &group)
        return NodeTimeout(timeout: states[level].timeout, basis: states[level].basis)
    }
}

extension LatenessHistogram {
    /// Where up to this many of the longest gaps have ended is mostly chance.
    private static let rareGaps: Float = 4
    /// The edges grow by a factor, so usual tails fall faster with each bucket.
    private static let steepening: Float = 0.85

    /// The counts that are expected after further gaps like the node's own so far.
    /// - Parameter age: The number of gaps that the node has had.
    func continued(byGaps gaps: Int, age: Int) -> LatenessHistogram {
        let shape = recurringCounts(age: age)
        let sum = shape.reduce(0, +)
        guard sum > 0 else { return self }
        let kept = Self.fading(inGaps: gaps)
        let added = (1 - kept) * Self.capacity
        var expected = counts
        for bucket in shape.indices { expected[bucket] = kept * counts[bucket] + added * shape[bucket] / sum }
        return LatenessHistogram(counts: expected)
    }

    private static func fading(inGaps gaps: Int) -> Float { exp2f(-Float(gaps) / halfLife) }

    private func recurringCounts(age: Int) -> [Float] {
        // A count below that of the node's oldest gap was only lent.
        let smallest = 0.9 * Self.fading(inGaps: age)
        var shape = counts.indices.map { counts[$0] < smallest ? 0 : counts[$0] }

        var firstRare = shape.count
        var rare: Float = 0
        while firstRare > Self.punctualEdge + 1, rare + shape[firstRare - 1] <= Self.rareGaps {
            firstRare -= 1
            rare += shape[firstRare]
        }
        guard rare > 0 else { return shape }
        let tail = firstRare..<shape.count
        let edgesPassed = tail.reduce(Float(0)) { $0 + shape[$1] * Float($1 - firstRare + 1) }

        let continuesOtherGaps = edgesPassed / rare <= Float(Self.edgesPerOctave)
        if continuesOtherGaps {
            // A smooth tail takes their place. It also has the longer gaps that a longer time will bring.
            var passing = edgesPassed / (edgesPassed + rare + shape[firstRare - 1])
            for bucket in tail {
                passing *= Self.steepening
                shape[bucket] = rare * (1 - passing)
                rare *= passing
            }
        } else if rare.rounded() <= GapDistribution.gapsInTail {
            // As in the distribution, so few outliers may be accidents.
            for bucket in tail { shape[bucket] = 0 }
        }
        return shape
    }
}
