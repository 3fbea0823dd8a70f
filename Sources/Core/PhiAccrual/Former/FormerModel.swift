import PhiBinaryCoding

/// Reads the adaptive model, its levels, and its groups in the layouts before `StateLayout.oneHistogram`.
///
/// Those layouts have ten histograms for each node. The first one counts lateness in intervals, and is converted. So are the interval,
/// the longest recent gap, the regular stalls, and the contract. All other fields are skipped, and a comment names each of them.
struct FormerModel {
    private(set) var samples = 0
    private(set) var histogram = LatenessHistogram()
    private(set) var stalls = RegularStalls()
    private(set) var contract = Contract()
    private var interval = TimeSpan.zero
    private var meanGap = TimeSpan.zero
    private var peak = TimeSpan.zero
    private var hasBatches = false

    /// The number of buckets in all ten histograms.
    private static let bucketCount = 415

    var pace: Pace {
        guard interval > .zero else { return Pace() }
        let weight = UInt16(clamping: max(2, samples))
        return Pace(interval: interval, mean: meanGap, peak: peak, hasBatches: hasBatches, weight: weight)
    }

    // MARK: A node

    init(from reader: inout BinaryReader) throws(CorruptData) {
        try readHistograms(from: &reader)
        try reader.skip(bytes: 27)  // the sender's schedule
        if reader.layout >= StateLayout.contract {
            try readRest(from: &reader)
        } else {
            try readRestWithoutContract(from: &reader)
        }
    }

    private mutating func readRest(from reader: inout BinaryReader) throws(CorruptData) {
        try readBatches(from: &reader)
        try Self.skipTestOfPace(in: &reader)
        try reader.skip(bytes: 2)  // the last outage
        try readAverages(from: &reader)
        let unit = interval
        try reader.skip(bytes: 3)  // whether any gap was long, and the pace before the last change
        try readHabits(from: &reader)
        peak = max(peak, try reader.float(in: 1...8) * unit)
        try reader.skip(bytes: 4)  // a peak with a longer memory
        contract = try reader.state()
    }

    /// Each of these layouts added fields at the end.
    private mutating func readRestWithoutContract(from reader: inout BinaryReader) throws(CorruptData) {
        if reader.layout >= StateLayout.lives { try reader.skip(bytes: 2) }  // the last change of the schedule
        try Self.skipTestOfPace(in: &reader)
        try readAverages(from: &reader)
        try reader.skip(bytes: 1)  // whether the last gap was learned
        guard reader.layout >= StateLayout.initialBudgets else { return }
        try reader.skip(bytes: 5)  // the assumed interval, and whether any gap was long
        guard reader.layout >= StateLayout.lives else { return }
        try readBatches(from: &reader)
        guard reader.layout >= StateLayout.outages else { return }
        if try ShortTimeSpan(from: &reader) != .zero { try reader.skip(bytes: 12) }  // the last outage
        guard reader.layout >= StateLayout.paces else { return }
        try reader.skip(bytes: 9)  // counts of calm gaps, and the pace before the last change
        try readHabits(from: &reader)
    }

    private mutating func readHistograms(from reader: inout BinaryReader) throws(CorruptData) {
        let codes = try reader.bytes()
        guard codes.count == Self.bucketCount else {
            throw CorruptData("a histogram has the wrong number of buckets, \(codes.count)")
        }
        // A count below 32 is exact. Above that, four bits give the octave, and four the position in it.
        let counts = codes.prefix(ProfileBuckets.gaps.count).map { code -> Float in
            let octave = Int(code) / 16
            let position = Int(code) % 16
            return code < 32 ? Float(code) : Float((16 + position) << (octave - 1))
        }
        histogram = ProfileBuckets.gaps.histogram(of: counts)
        try reader.skip(bytes: 20)  // the total, and the sums of centres and scales
    }

    private mutating func readAverages(from reader: inout BinaryReader) throws(CorruptData) {
        interval = try reader.state()
        meanGap = try reader.state()
        try reader.skip(bytes: reader.layout < StateLayout.paces ? 16 : 8)  // measures of jitter
        samples = Int(try reader.integer(UInt32.self))
        try reader.skip(bytes: 2)  // when the next choice of timeouts was due
    }

    /// The silence between two batches becomes the peak, and a regular stall.
    private mutating func readBatches(from reader: inout BinaryReader) throws(CorruptData) {
        if reader.layout >= StateLayout.countdowns {
            try reader.skip(bytes: 6)  // the times of the present batch
            peak = try ShortTimeSpan(from: &reader).value
            try reader.skip(bytes: reader.layout >= StateLayout.contract ? 5 : 3)  // its counts and flags
            if reader.layout >= StateLayout.outages { try reader.skip(bytes: 3) }  // the evidence of batches
        } else {
            try reader.skip(bytes: 2)  // the time left of the present batch
            let silence = try ShortTimeSpan(from: &reader).value
            let isBetweenBatches = try reader.integer(UInt8.self, in: 0...15) & 2 != 0
            if isBetweenBatches { peak = silence }
        }
        peak = min(peak, .longest)
        hasBatches = peak > .zero
        guard hasBatches else { return }
        stalls.remember(RegularStalls.Stall(length: peak, distance: peak, count: RegularStalls.repetitions))
    }

    private static func skipTestOfPace(in reader: inout BinaryReader) throws(CorruptData) {
        guard reader.layout >= StateLayout.paces else { return try reader.skip(bytes: 11) }
        let hasContract = reader.layout >= StateLayout.contract
        // A streak of slow gaps and one of quick gaps each begin with their length.
        for _ in 0..<2 where try reader.integer(UInt8.self) > 0 { try reader.skip(bytes: hasContract ? 10 : 12) }
        if hasContract { try reader.skip(bytes: 5) }
    }

    /// A habit is a recurring stall, or the pace of a worker's slow phases, in which its timeouts were counted.
    private mutating func readHabits(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.integer(UInt8.self, in: 0...8)) {
            let isSlowPhase = try reader.bool()
            var stall = RegularStalls.Stall(age: try reader.integer(in: 0...(.max)))
            var wasExpected = true
            if reader.layout >= StateLayout.contract {
                stall.distance = try reader.state()
                let isRegular = try reader.integer(Int8.self) > 0
                let isFrequent = try reader.bool()
                wasExpected = isRegular || isFrequent
                try reader.skip(bytes: 4)  // the last two distances
            } else {
                // These layouts have a lifetime of eight distances.
                stall.distance = TimeSpan(wholeNanoseconds: try reader.integer(in: 0...(.max))) / 8
            }
            stall.length = try reader.state()
            try reader.skip(bytes: 4)  // the shortest length
            stall.count = try reader.integer()
            guard wasExpected, stall.count >= 3 else { continue }
            stall.keepExpected()
            guard stall.isExpected else { continue }
            if isSlowPhase { interval = max(interval, stall.length) } else { stalls.remember(stall) }
        }
    }

    // MARK: A level

    /// The level keeps its timeout until the node's next heartbeat, which chooses a threshold.
    static func level(from reader: inout BinaryReader) throws(CorruptData) -> AdaptiveLevel {
        let timeout: Int64? = try reader.optional { reader throws(CorruptData) in try reader.integer(in: 0...(.max)) }
        try reader.skip(bytes: 11)  // the choice of a timeout
        if try reader.bool() { try reader.skip(bytes: 4) }  // the price that met the budget
        let wasInfeasible = try reader.integer(UInt8.self) & 0x80 != 0
        try reader.skip(bytes: 2)  // for how long that has been so
        var isYoung = false
        if reader.layout >= StateLayout.initialBudgets {
            try reader.skip(bytes: 13)  // the controller's balance, prediction, provisional budget, and a flag
            isYoung = try reader.bool()
            try reader.skip(bytes: 1)  // whether the maximum limited the timeout
        } else {
            if try reader.bool() { try reader.skip(bytes: 4) }  // the maximum that the budget needed
            try reader.skip(bytes: 16)  // the controller's balance and predictions
        }
        try reader.skip(bytes: 8)  // the expected and the real mistakes
        // The bases 3 and 5 were corrections of the rule by recent gaps.
        let basis = TimeoutBasis(rawValue: try reader.integer(in: 0...7)) ?? .rule
        let controller = try controller(wasInfeasible: wasInfeasible)
        return AdaptiveLevel(timeout: timeout, basis: basis, isYoung: isYoung, controller: controller)
    }

    /// A controller that knows only what was last published about its budget. It is read from bytes of `StateLayout.oneHistogram`.
    private static func controller(wasInfeasible: Bool) throws(CorruptData) -> BudgetController {
        var writer = BinaryWriter()
        for _ in 0..<2 { writer.write(0 as Float) }  // no debt, and no heartbeats
        writer.write(wasInfeasible ? BudgetController.minMistakes : 0)  // the unavoidable mistakes
        writer.write(wasInfeasible)
        var reader = BinaryReader(writer.bytes)
        reader.layout = StateLayout.oneHistogram
        return try reader.state()
    }

    // MARK: A group

    /// - Parameter profileGaps: The number of gaps that a profile counts as. In these layouts, it counts as 140.
    static func groupHistogram(from reader: inout BinaryReader, profileGaps: Float) throws(CorruptData)
        -> LatenessHistogram
    {
        let total = try reader.float(in: 0...65_536)
        var counts: [Float] = []
        for _ in 0..<ProfileBuckets.gaps.count { counts.append(try reader.float(in: 0...2 * total)) }
        try reader.skip(bytes: 4 * (bucketCount - counts.count))  // the other histograms
        try reader.skip(bytes: 44)  // their totals, and the jitter
        if (StateLayout.initialBudgets..<StateLayout.contract).contains(reader.layout) {
            try reader.skip(bytes: 5)  // the interval that most nodes had
        }
        if reader.layout >= StateLayout.outages { try reader.skip(bytes: 4 * counts.count) }  // unconfirmed gaps
        try reader.skip(bytes: 64)  // the mistakes of eight levels
        return ProfileBuckets.gaps.histogram(of: counts).limited(toGaps: profileGaps + max(0, total - 140))
    }
}

extension BinaryReader {
    fileprivate mutating func skip(bytes count: Int) throws(CorruptData) {
        for _ in 0..<count { _ = try integer(UInt8.self) }
    }
}
