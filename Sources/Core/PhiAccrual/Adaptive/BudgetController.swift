import BinaryCoding
import CMath

/// Counts of predicted and actual mistakes. Both are halved when their sum exceeds 200, so old mistakes fade.
struct MistakeRecord: Sendable {
    private(set) var expected: Float = 0
    private(set) var made: Float = 0

    /// Weight of the prior, in mistakes.
    private static let priorWeight: Float = 5
    private static let memory: Float = 200

    mutating func account(expected share: Float, wasMistake: Bool) {
        expected += share
        if wasMistake { made += 1 }
        if expected + made > Self.memory { (expected, made) = (expected / 2, made / 2) }
    }

    /// Whether enough mistakes were made to show that a predicted share of them exceeds a tolerated one.
    func shows(moreThan tolerated: Float, ofPredicted predicted: Float) -> Bool {
        made >= TimeoutCandidates.fewMistakes && predicted * made > tolerated * expected
    }

    /// Ratio of actual to predicted mistakes, limited to 0.125 ... 8.
    /// - Parameter prior: The ratio assumed before there is data.
    func correction(prior: Float) -> Float {
        min(8, max(0.125, (made + Self.priorWeight * prior) / (expected + Self.priorWeight)))
    }
}

/// Finds the price at which the mistake rate meets a budget.
///
/// It controls a price and not a rate. At one price, a calm minute makes fewer mistakes than its share and a volatile
/// minute more, and this gives the shortest timeouts that a budget can buy. Predictions are optimistic, because they
/// are made for the choice that looked best. The controller corrects them by the actual mistakes of the node and its
/// group.
struct BudgetController: Sendable {
    /// Natural logarithm of the price; nil before the first choice.
    private var logPrice: Float?
    /// What is published about the budget. Its counter `agreeingHeartbeats` is stored beside it, where the layout leaves
    /// room.
    private var hysteresis = Hysteresis()
    /// Number of consecutive heartbeats for which choices agreed whether the budget is feasible; saturates.
    private var agreeingHeartbeats: UInt16 = 0
    /// Mistakes allowed by the budget minus mistakes predicted, so far; limited to −0.5 ... 0.5.
    private var balance: Float = 0
    /// Share of mistakes predicted for the current choice, without correction.
    private var predicted: Float = 0
    private var record = MistakeRecord()
    /// The budget of a young node, in mistakes per heartbeat. It only falls. 1 before the first choice.
    private var initialBudget: Float = 1
    /// Whether the last choice was made at a price that was searched anew.
    private var isPriceNew = false
    /// Whether the budget of a young node is in force, because it is looser than the stated one.
    private(set) var isYoung = false
    /// Whether the maximum timeout breaks the budget, so that no price helps.
    private var isLimited = false

    private static let logPrices: ClosedRange<Float> = -3...27  // up to 5·10¹¹ intervals
    /// Number of heartbeats until which the price is searched anew at each choice: it must not lag behind what a young
    /// node learns.
    static let searchedUntil: UInt32 = 300
    /// Difference between predicted and wanted mistakes, as a natural logarithm, from which on the price is searched
    /// anew: two steps of control would not suffice.
    private static let farOff: Float = 2
    /// Factor by which a young node aims below its budget. With little evidence the choice that looks best flatters
    /// more, and there are no mistakes yet that could correct the prediction.
    private static let cautionOfYoung: Float = 1.25
    /// How much of its evidence a young node's budget claims: with n heartbeats it allows one mistake in 10 n.
    static let heartbeatsPerEvidence: Float = 10

    /// - Parameter initially: Whether the budget of a young node is in force until the first choice says otherwise.
    init(initially isYoung: Bool = false) { self.isYoung = isYoung }

    /// Records one heartbeat, for the node and for its group.
    mutating func account(wasMistake: Bool, in group: inout MistakeRecord) {
        guard logPrice != nil else { return }
        record.account(expected: predicted, wasMistake: wasMistake)
        group.account(expected: predicted, wasMistake: wasMistake)
    }

    /// A stated budget and what limits it, in mistakes per heartbeat and in intervals.
    struct Budget {
        var stated: Float
        /// Budget of a young node at the least; nil without one.
        var initially: Float?
        /// Number of heartbeats that give evidence.
        var evidence: Float
        /// Maximum timeout, in intervals.
        var limit: Float
        /// Whether the user stated it, and must hear if it cannot be met.
        var isPromised: Bool
        /// Whether silences beyond the longest timeout of the model are mistakes.
        var countsDropouts = true
    }

    /// The budget in force, in mistakes per heartbeat: the looser of the stated one and that of a young node.
    ///
    /// With n heartbeats a young node may make one mistake in 10 n, and thus (1 + ln 10)/10 mistakes in its first
    /// thousand. While the stated policy stays, the budget never becomes looser.
    private mutating func update(_ budget: Budget) -> Float {
        guard let initially = budget.initially else {
            isYoung = false
            return budget.stated
        }
        initialBudget = min(initialBudget, initially, 1 / (Self.heartbeatsPerEvidence * max(1, budget.evidence)))
        isYoung = initialBudget > budget.stated
        return max(initialBudget, budget.stated)
    }

    /// Whether the budget of a young node is still looser than the stated one.
    mutating func staysYoung(under budget: Budget) -> Bool { update(budget) > budget.stated }

    /// - Parameters:
    ///   - heartbeats: Number of heartbeats since the last choice.
    ///   - samples: Number of heartbeats in total.
    mutating func choose(
        from candidates: borrowing TimeoutCandidates, _ budget: Budget, heartbeats: UInt8, samples: UInt32,
        group: MistakeRecord
    ) -> TimeoutChoice {
        let target = update(budget)
        // The first choice counts all earlier heartbeats: a node with much data needs no further evidence.
        let heartbeatsHeard = logPrice == nil ? UInt16(clamping: samples) : UInt16(heartbeats)
        let correction = record.correction(prior: group.correction(prior: 1)) * (isYoung ? Self.cautionOfYoung : 1)
        balance = isYoung ? 0 : balance + Float(heartbeats) * (target - predicted * correction)
        // At most half a mistake, saved or overspent, is to be made good within the time of one mistake.
        balance = min(0.5, max(-0.5, balance))
        updatePrice(candidates, wanted: target * (1 + balance) / correction, samples: samples)
        let choice = affordable(from: candidates, target / correction)
        let isShort = isInfeasible(choice, candidates, target, correction, budget)
        if budget.isPromised { hysteresis.record(isShort, &agreeingHeartbeats, heartbeatsHeard) }
        return isYoung ? candidates.bounded(choice) : choice
    }

    private mutating func updatePrice(_ candidates: borrowing TimeoutCandidates, wanted: Float, samples: UInt32) {
        let error = logf(max(predicted, wanted * 1e-3)) - logf(wanted)
        // Shares fall in steps. If the price was searched and the prediction is still far off, there is nothing between.
        if samples < Self.searchedUntil || logPrice == nil || abs(error) >= Self.farOff && !isPriceNew {
            logPrice = candidates.lowestLogPrice(in: Self.logPrices, within: wanted, near: logPrice)
            isPriceNew = true
            return
        }
        if abs(error) < Self.farOff { isPriceNew = false }
        guard !isLimited else { return }
        // Far off the price moves faster: a share falls about as fast as its price grows.
        let step = (abs(error) > 0.7 ? 0.8 : 0.2) * min(Self.farOff, max(-Self.farOff, error))
        logPrice = min(Self.logPrices.upperBound, max(Self.logPrices.lowerBound, (logPrice ?? 0) + step))
    }

    /// The choice at the current price, or at the next higher price that predicts no more than twice the target. A
    /// choice lasts for many heartbeats, and one that makes far too many mistakes would spend the budget of weeks. If no
    /// price is high enough, it is the longest timeout.
    private mutating func affordable(from candidates: borrowing TimeoutCandidates, _ target: Float) -> TimeoutChoice {
        var price = logPrice ?? 0
        while true {
            let choice = candidates.minimumCost(at: expf(price))
            predicted = candidates.share(of: choice).all
            guard predicted > 2 * target else { return choice }
            guard price < Self.logPrices.upperBound else {
                predicted = candidates.share(of: .longest).all
                return .longest
            }
            price += 0.5
        }
    }

    /// Checks, with hysteresis, whether the budget cannot be met. Only mistakes that the node made can show that:
    /// a prior, a profile, or a fitted tail predicts some on a perfect link.
    private mutating func isInfeasible(
        _ choice: TimeoutChoice, _ candidates: borrowing TimeoutCandidates, _ target: Float, _ correction: Float,
        _ budget: Budget
    ) -> Bool {
        let limit = budget.limit
        let tolerated = target * (hysteresis.wasShort ? 1.2 : 1.5)
        var isProven = false
        isLimited = false
        if candidates.maxTimeout(of: choice) > limit {
            let limited = candidates.share(of: choice, limit: limit)
            predicted = limited.all
            balance = 0  // mistakes caused by the limit are not made good
            isLimited = limited.seen * correction > tolerated
            isProven = isLimited && record.shows(moreThan: tolerated, ofPredicted: limited.all)
        }
        return isProven || budget.countsDropouts && candidates.outages > tolerated
    }

    // MARK: What is published

    /// Whether the budget has been infeasible for long enough.
    var isInfeasible: Bool { hysteresis.isShort }

    /// The budget in force, in mistakes per heartbeat, if it is that of a young node.
    var budgetOfYoung: Float? { isYoung ? initialBudget : nil }

    /// What is possible instead of an infeasible budget.
    /// - Parameter unit: The node's interval, in nanoseconds.
    func shortfall(
        from candidates: borrowing TimeoutCandidates, _ budget: Budget, group: MistakeRecord, unit: Double
    ) -> BudgetShortfall {
        let correction = record.correction(prior: group.correction(prior: 1))
        let price = candidates.lowestLogPrice(in: Self.logPrices, within: budget.stated / correction, near: logPrice)
        let choice = candidates.minimumCost(at: expf(price))
        let limited = candidates.share(of: choice, limit: budget.limit).seen * correction + candidates.outages
        let isPossible = candidates.outages <= budget.stated
        let needed = Double(max(budget.limit, candidates.maxTimeout(of: choice))) * unit
        return BudgetShortfall(
            mistakesPerHeartbeat: Double(min(1, max(limited, budget.stated))),
            possibleWithin: isPossible ? Int64(saturating: needed.rounded(.up)) : nil)
    }
}

/// Decides when to publish that a budget is infeasible, or feasible again.
///
/// Single choices change their result, mostly near the border and during a cold start. Only a result that lasts is
/// published. The more often the published state changed, the longer a result must last.
///
/// It takes one byte, because every level of every node has one.
struct Hysteresis: Sendable {
    private var bits: UInt8 = 0

    /// Number of heartbeats for which a result must last before the first change is published.
    static let minHeartbeats: UInt16 = 256
    /// How often `minHeartbeats` can double; it ends at 2¹⁵ heartbeats.
    private static let maxTurns: UInt8 = 7

    /// Whether the budget is published as infeasible.
    private(set) var isShort: Bool {
        get { bits & 0x80 != 0 }
        set { bits = newValue ? bits | 0x80 : bits & ~0x80 }
    }
    /// Whether the budget was infeasible at the last choice.
    private(set) var wasShort: Bool {
        get { bits & 0x40 != 0 }
        set { bits = newValue ? bits | 0x40 : bits & ~0x40 }
    }
    /// Number of published changes, minus the number of times that the published state has lasted long since.
    private var flips: UInt8 {
        get { bits & 0x0F }
        set { bits = bits & 0xF0 | newValue }
    }

    /// - Parameters:
    ///   - isShortNow: Whether the budget is infeasible at this choice.
    ///   - alike: Number of heartbeats for which choices agreed.
    ///   - heartbeats: Number of heartbeats that this choice adds.
    mutating func record(_ isShortNow: Bool, _ alike: inout UInt16, _ heartbeats: UInt16) {
        if isShortNow != wasShort { (wasShort, alike) = (isShortNow, 0) }
        alike = alike.addingReportingOverflow(heartbeats).overflow ? .max : alike + heartbeats
        let minHeartbeats = Self.minHeartbeats << UInt16(flips)
        if isShortNow != isShort, alike >= minHeartbeats {
            (isShort, alike) = (isShortNow, 0)
            flips = min(Self.maxTurns, flips + 1)
        } else if isShortNow == isShort, flips > 0, alike / 2 >= minHeartbeats || alike == .max {
            (flips, alike) = (flips - 1, 0)
        }
    }
}

// MARK: Stored state

extension MistakeRecord: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(expected)
        writer.write(made)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        expected = try reader.float(in: 0...Self.memory)
        made = try reader.float(in: 0...Self.memory)
    }
}

extension BudgetController: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(logPrice) { $0.write($1) }
        writer.write(hysteresis)
        writer.write(agreeingHeartbeats)
        for number in [balance, predicted, initialBudget] { writer.write(number) }
        for flag in [isPriceNew, isYoung, isLimited] { writer.write(flag) }
        writer.write(record)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        // A price far outside this range would take forever to return to it.
        logPrice = try reader.optional { reader throws(CorruptData) in
            try reader.float(in: Self.logPrices)
        }
        hysteresis = try reader.state()
        agreeingHeartbeats = try reader.integer()
        guard reader.layout >= StateLayout.initialBudgets else {
            try readRest(ofEarlierLayout: &reader)
            return
        }
        balance = try reader.float(in: -0.5...0.5)
        predicted = try reader.magnitude()
        initialBudget = try reader.float(in: 0...1)
        isPriceNew = try reader.bool()
        isYoung = try reader.bool()
        isLimited = try reader.bool()
        record = try reader.state()
    }
    /// Earlier layouts hold what was published about an infeasible budget. It is computed when it is needed now.
    private mutating func readRest(ofEarlierLayout reader: inout BinaryReader) throws(CorruptData) {
        _ = try reader.optional { reader throws(CorruptData) in try reader.magnitude() }
        balance = try reader.float(in: -0.5...0.5)
        predicted = try reader.magnitude()
        for _ in 0..<2 { _ = try reader.magnitude() }
        record = try reader.state()
    }
}

extension Hysteresis: BinaryCodable {
    func write(to writer: inout BinaryWriter) { writer.write(bits) }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        bits = try reader.integer()
        guard flips <= Self.maxTurns, bits & 0x30 == 0 else { throw CorruptData("invalid budget state") }
    }
}
