import CMath

/// All timeouts available at one moment: for each edge of each family and state, the mean timeout and the share of
/// mistakes of suspecting there.
struct TimeoutCandidates: ~Copyable {
    /// Mean timeout after the last arrival, in intervals: for each edge of each family. Infinite where there is no edge.
    private var timeouts = InlineArray<36, SIMD4<Float>>(repeating: SIMD4(repeating: .infinity))
    /// Share of heartbeats that come later: for each edge of each state.
    private var shares = InlineArray<120, SIMD4<Float>>(repeating: SIMD4(repeating: 1))
    /// Share of heartbeats in each state.
    private var weights = InlineArray<10, Float>(repeating: 0)
    /// Number of heartbeats that the shares are based on.
    private var known: Float = 0
    /// Share of heartbeats that are so late that every price makes a mistake: for each family those beyond its last edge,
    /// but no more than those beyond the longest timeout of all.
    private var unavoidable = InlineArray<3, Float>(repeating: 0)
    /// The greatest lateness that the node and its group saw, in intervals, rounded down to an edge; infinite while they have
    /// too few heartbeats for it to say something.
    private var greatestLateness = Float.infinity
    /// The same share of the node's own heartbeats; 0 until there are `fewMistakes` of them.
    private(set) var outages: Float = 0

    /// Number of vectors that hold the values at all edges of a family.
    private static let vectorCount = 12
    /// Number of mistakes that are more than bad luck.
    static let fewMistakes: Float = 3
    /// Number of heartbeats of which the greatest lateness is rarely exceeded by far.
    private static let telling: Float = 1000
    /// Number of heartbeats that each state borrows from all states of the family together.
    private static let borrowedFromStates: Float = 10
    /// Share of the family's tail in a state's tail, for each heartbeat of the state's own: few heartbeats make a tail
    /// that looks too light. Heartbeats borrowed from the family have its tail.
    private static let familyTail: Float = 0.5

    /// Whether there is any data to choose from.
    static func isKnown(_ own: borrowing LatenessHistograms, _ group: borrowing GroupHistograms) -> Bool {
        if own.total > 0 { return true }
        return hasOthers(own, group)
    }

    /// Compares exact totals. Single one-byte counts may differ only because they are approximate.
    private static func hasOthers(_ own: borrowing LatenessHistograms, _ group: borrowing GroupHistograms) -> Bool {
        group.total - Float(own.total) > PooledHistogram.minGroup
    }

    /// - Precondition: `isKnown` is true of the histograms.
    /// - Parameters:
    ///   - centre: When the schedule expects the next heartbeat, in intervals.
    ///   - scale: The scale of that heartbeat's lateness, in intervals.
    ///   - lendable: Maximum number of the group's heartbeats that the node borrows for each state.
    init(
        _ own: borrowing LatenessHistograms, _ group: borrowing GroupHistograms, nextCentre centre: Float, scale: Float,
        lendable: Float
    ) {
        let counts = own.counts.values()
        let others = Self.hasOthers(own, group) ? group.others(than: counts.span) : .init(repeating: 0)
        for family in Family.allCases {
            let meanTimeout = own.meanTimeout(family, nextCentre: centre, scale: scale)
            let pool = PooledHistogram(family, counts.span, others.span, upTo: lendable)
            known = pool.known
            // `last` comes first and has the longest timeout. Heartbeats that are borrowed from nodes with another scale
            // may lie beyond its last edge and not beyond those of other families.
            let beyond = pool.beyond / known
            unavoidable[family.rawValue] = family == .last ? beyond : min(beyond, unavoidable[0])
            if family == .last {
                outages = pool.ownBeyond >= Self.fewMistakes ? pool.ownBeyond / pool.totals[0].own : 0
                if pool.seen >= Self.telling {
                    let edge = max(family.early, pool.longest - 1)
                    greatestLateness = Family.lastScale * LatenessBuckets.edge(edge, early: family.early)
                }
            }
            var means = BucketRow(repeating: .infinity)
            var prior = BucketRow(repeating: 0)
            for edge in family.firstEdge..<family.edgeCount {
                let timeout =
                    meanTimeout.intercept + meanTimeout.slope * LatenessBuckets.edge(edge, early: family.early)
                means[edge] = timeout
                prior[edge] = PseudoCountPrior.share(longerThan: timeout)
            }
            Self.copy(means.span, to: &timeouts, row: family.rawValue)
            // States that have no heartbeats and borrow none from the group all have the same shares. On a quiet network, these
            // are half of the states.
            var firstUnmet: Int?
            for state in family.states {
                let sum = pool.totals[state - family.firstState]
                let lent = PooledHistogram.lent(of: sum.others, upTo: lendable)
                let isUnmet = sum.own == 0 && lent == 0
                weights[state] = (sum.own + pool.lent * sum.others) / known
                if isUnmet, let firstUnmet {
                    for (to, from) in zip(Self.row(state), Self.row(firstUnmet)) { shares[to] = shares[from] }
                } else {
                    fit(state, pool, counts.span, others.span, prior, lent: lent)
                    if isUnmet { firstUnmet = state }
                }
            }
        }
    }

    /// Computes the shares of one state.
    private mutating func fit(
        _ state: Int, _ pool: borrowing PooledHistogram, _ own: Span<Float>, _ others: Span<Float>,
        _ prior: borrowing BucketRow, lent: Float
    ) {
        let family = pool.family
        let (edgeCount, early) = (family.edgeCount, family.early)
        let sum = pool.totals[state - family.firstState]
        let fromStates = family.states.count > 1 ? Self.borrowedFromStates / known : 0
        var counts = BucketRow(own, of: family, inState: state)
        let othersRow = BucketRow(others, of: family, inState: state)
        let (others, pooled, prior) = (othersRow.span, pool.counts.span, prior.span)
        let beyond = counts[edgeCount] + fromStates * pool.beyond + lent * others[edgeCount]
        for bucket in counts.indices {
            counts[bucket] = counts[bucket] + fromStates * pooled[bucket] + lent * others[bucket]
        }
        counts[edgeCount] = 0
        let total = max(1e-3, sum.own + fromStates * known + lent * sum.others)

        let survival = LatenessSurvival(counts.span, of: family, total: total)
        let (perHeartbeat, tail) = (1 / total, survival.tail)
        var shares = survival.countedShares
        let familyPart = 1 - (1 - Self.familyTail) * (1 - fromStates * known / total)
        let atTail = survival.shareAtTail(unseen: 0.5 * min(1, total / known))
        let familyShares = pool.shares.span
        let familyAtTail = atTail * familyPart / familyShares[survival.tailEdge]
        var ownTail = atTail * (1 - familyPart)
        for edge in survival.tailEdge..<edgeCount {
            shares[edge] = familyAtTail * familyShares[edge] + ownTail
            ownTail *= tail.fall(after: edge - early)
        }
        let priorPart = PseudoCountPrior.part(of: known)
        // Also where there is no edge. The timeout there is infinite, so no choice takes it.
        for edge in shares.indices {
            let share = min(1, shares[edge] + beyond * perHeartbeat)
            shares[edge] = share + priorPart * (prior[edge] - share)
        }
        Self.copy(shares.span, to: &self.shares, row: state)
    }

    @inline(__always) private static func copy<let count: Int>(
        _ values: Span<Float>, to rows: inout InlineArray<count, SIMD4<Float>>, row: Int
    ) {
        for vector in 0..<vectorCount {
            let edge = 4 * vector
            rows[row * vectorCount + vector] = SIMD4(values[edge], values[edge + 1], values[edge + 2], values[edge + 3])
        }
    }

    // MARK: Choosing

    /// The family, and the edge in each of its states, with the lowest mean of timeout plus price times share.
    ///
    /// Shares fall in steps, so there are many local minima, and all edges are compared. Of equal costs, the first
    /// wins.
    func minimumCost(at price: Float) -> TimeoutChoice {
        Self.minimumCost(at: price, timeouts.span, shares.span, weights.span)
    }

    /// The choice that has the lowest cost under a maximum timeout, in intervals.
    ///
    /// An edge beyond the maximum would be cut to the maximum, and then make the very mistakes that it was chosen to avoid. So only
    /// the first such edge stays a candidate, and stands for the maximum itself.
    func minimumCost(at price: Float, within maximum: Float) -> TimeoutChoice {
        let unbounded = minimumCost(at: price)
        guard maxTimeout(of: unbounded) > maximum else { return unbounded }
        var bounded = timeouts
        for family in Family.allCases {
            var replacement = maximum
            for edge in family.firstEdge..<family.edgeCount {
                let vector = family.rawValue * Self.vectorCount + edge / 4
                guard bounded[vector][edge & 3] > maximum else { continue }
                bounded[vector][edge & 3] = replacement
                replacement = .infinity
            }
        }
        return Self.minimumCost(at: price, bounded.span, shares.span, weights.span)
    }

    /// Natural logarithm of the lowest price whose choice makes no more than a share of mistakes, to a 4096th of the range.
    /// - Parameter start: Where the search begins: it is short if the price is near. Nil: a price that is not known.
    func lowestLogPrice(in range: ClosedRange<Float>, within target: Float, near start: Float?) -> Float {
        // Taken once, since each access to them copies the arrays.
        let (timeouts, shares, weights) = (timeouts.span, shares.span, weights.span)
        func price(_ place: Int) -> Float {
            range.lowerBound + (range.upperBound - range.lowerBound) * Float(place) / Float(Self.prices)
        }
        func isWithinTarget(_ place: Int) -> Bool {
            let choice = Self.minimumCost(at: expf(price(place)), timeouts, shares, weights)
            return Self.share(of: choice, shares, weights) - unavoidable[choice.family.rawValue] <= target
        }
        // The lowest price is above the place `low`, and at most at `high`.
        var (low, high) = (0, Self.prices)
        if let start {
            let share = (start - range.lowerBound) / (range.upperBound - range.lowerBound)
            let first = min(Self.prices - 1, max(1, Int(Int64(saturating: Double(Float(Self.prices) * share)))))
            var step = Self.prices / 512
            if isWithinTarget(first) {
                high = first
                while low == 0, high > step {
                    if isWithinTarget(high - step) { high -= step } else { low = high - step }
                    step *= 2
                }
            } else {
                low = first
                while high == Self.prices, low + step < Self.prices {
                    if isWithinTarget(low + step) { high = low + step } else { low += step }
                    step *= 2
                }
            }
        }
        while high - low > 1 {
            let middle = (low + high) / 2
            if isWithinTarget(middle) { high = middle } else { low = middle }
        }
        return price(high)
    }
    /// Number of prices that a search distinguishes.
    private static let prices = 4096

    private static func minimumCost(
        at price: Float, _ timeouts: Span<SIMD4<Float>>, _ shares: Span<SIMD4<Float>>, _ weights: Span<Float>
    ) -> TimeoutChoice {
        // Costs first. Finding the edges where they are least takes longer, and only the best family needs it.
        var costs = InlineArray<10, Float>(repeating: 0)
        // Not a loop over the families: their rows are then constants.
        let ofFamilies: InlineArray<3, Float> = [
            leastCost(of: .last, at: price, timeouts, shares, weights, &costs),
            leastCost(of: .schedule, at: price, timeouts, shares, weights, &costs),
            leastCost(of: .bursts, at: price, timeouts, shares, weights, &costs),
        ]
        var (best, least): (Family?, Float) = (nil, .infinity)
        for number in ofFamilies.indices where ofFamilies[number] < least {
            (best, least) = (Family(rawValue: number), ofFamilies[number])
        }
        guard let family = best else { return TimeoutChoice() }
        var choice = TimeoutChoice(family)
        let timeouts = timeouts.extracting(row(family.rawValue))
        for state in family.states {
            let edges = firstEdges(costing: costs[state], at: price, timeouts, shares.extracting(row(state)))
            choice.edges[state - family.firstState] = UInt8(min(Float(family.edgeCount), minimum(of: edges)))
        }
        return choice
    }

    /// - Parameter costs: Gets the least cost in each of the family's states.
    @inline(always) private static func leastCost(
        of family: Family, at price: Float, _ timeouts: Span<SIMD4<Float>>, _ shares: Span<SIMD4<Float>>,
        _ weights: Span<Float>, _ costs: inout InlineArray<10, Float>
    ) -> Float {
        let timeouts = timeouts.extracting(row(family.rawValue))
        var cost: Float = 0
        for state in family.states {
            costs[state] = minimum(of: leastCosts(at: price, timeouts, shares.extracting(row(state))))
            cost += weights[state] * costs[state]
        }
        return cost
    }

    // These two compare four edges at a time. Where they are inlined, the compiler splits the vectors, and they take several times
    // as long.

    @inline(never) private static func leastCosts(
        at price: Float, _ timeouts: Span<SIMD4<Float>>, _ shares: Span<SIMD4<Float>>
    ) -> SIMD4<Float> {
        var least = SIMD4<Float>(repeating: .infinity)
        let (timeouts, shares) = (timeouts.extracting(row(0)), shares.extracting(row(0)))
        for vector in 0..<vectorCount {
            let costs = timeouts[vector] + price * shares[vector]
            least.replace(with: costs, where: costs .< least)
        }
        return least
    }

    /// For each lane, the first edge with this cost; infinite without one.
    @inline(never) private static func firstEdges(
        costing cost: Float, at price: Float, _ timeouts: Span<SIMD4<Float>>, _ shares: Span<SIMD4<Float>>
    ) -> SIMD4<Float> {
        var (first, edges) = (SIMD4<Float>(repeating: .infinity), SIMD4<Float>(0, 1, 2, 3) + Float(4 * vectorCount))
        let (timeouts, shares) = (timeouts.extracting(row(0)), shares.extracting(row(0)))
        for vector in (0..<vectorCount).reversed() {
            edges -= 4
            first.replace(with: edges, where: timeouts[vector] + price * shares[vector] .<= cost)
        }
        return first
    }

    /// The vectors of a family's timeouts, or of a state's shares.
    @inline(__always) private static func row(_ number: Int) -> Range<Int> {
        number * vectorCount..<number * vectorCount + vectorCount
    }

    @inline(__always) private static func minimum(of lanes: SIMD4<Float>) -> Float {
        // `min` takes a branch.
        func less(_ a: Float, _ b: Float) -> Float { a < b ? a : b }
        return less(less(lanes[0], lanes[1]), less(lanes[2], lanes[3]))
    }

    private static func share(
        of choice: TimeoutChoice, _ shares: Span<SIMD4<Float>>, _ weights: Span<Float>
    ) -> Float {
        var share: Float = 0
        for state in choice.family.states {
            let edge = Int(choice.edges[state - choice.family.firstState])
            share += weights[state] * shares[state * vectorCount + edge / 4][edge & 3]
        }
        return share
    }

    /// Share of heartbeats for which a choice makes a mistake that another choice would avoid: in total, and without
    /// the part that only the prior predicts.
    /// - Parameter limit: Maximum timeout, in intervals.
    func share(of choice: TimeoutChoice, limit: Float = .infinity) -> (all: Float, seen: Float) {
        let limited = limit < .infinity ? shortened(choice, to: limit) : choice
        let all = Self.share(of: limited, shares.span, weights.span)
        let (timeouts, weights) = (timeouts.span, weights.span)
        var possible: Float = 0
        for state in limited.family.states {
            possible +=
                weights[state] * PseudoCountPrior.part(of: known)
                * PseudoCountPrior.share(longerThan: Self.timeout(of: limited, inState: state, timeouts))
        }
        let unavoidable = unavoidable[choice.family.rawValue]
        return (max(0, all - unavoidable), max(0, all - possible - unavoidable))
    }

    /// The choice with timeouts of at most one interval and twice the greatest lateness so far, but two intervals at least.
    ///
    /// Little is known of anything rarer than what was seen, and a tail that is fitted to a few stops reaches very far.
    func bounded(_ choice: TimeoutChoice) -> TimeoutChoice { shortened(choice, to: 1 + max(1, 2 * greatestLateness)) }

    /// - Parameter longest: Maximum timeout, in intervals.
    private func shortened(_ choice: TimeoutChoice, to longest: Float) -> TimeoutChoice {
        let timeouts = timeouts.span
        var shortened = choice
        for state in choice.family.states {
            while Self.timeout(of: shortened, inState: state, timeouts) > longest,
                shortened.edges[state - choice.family.firstState] > choice.family.firstEdge
            {
                shortened.edges[state - choice.family.firstState] -= 1
            }
        }
        return shortened
    }

    /// Mean timeout in a state, in intervals.
    private static func timeout(of choice: TimeoutChoice, inState state: Int, _ timeouts: Span<SIMD4<Float>>) -> Float {
        let edge = Int(choice.edges[state - choice.family.firstState])
        return timeouts[choice.family.rawValue * Self.vectorCount + edge / 4][edge & 3]
    }

    /// Maximum of a choice's mean timeouts, over the states that occur; in intervals.
    func maxTimeout(of choice: TimeoutChoice) -> Float {
        let (timeouts, weights) = (timeouts.span, weights.span)
        var longest: Float = 0
        for state in choice.family.states where weights[state] > 0.001 {
            longest = max(longest, Self.timeout(of: choice, inState: state, timeouts))
        }
        return longest
    }
}
