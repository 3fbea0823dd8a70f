import BinaryCoding

/// The end of an `AdaptiveModel` in the layouts before `StateLayout.contract`. Each of them added fields to the one before.
struct FormerModel {
    private(set) var hasLongGap = true
    private(set) var runs = DeliveryRuns()
    private(set) var lastOutage = ShortFloat.zero
    private(set) var formerUnit = ShortFloat.zero
    private(set) var habits = Habits()

    /// - Parameters:
    ///   - unit: The model's interval, in nanoseconds.
    ///   - observed: Number of gaps that the model has observed.
    init(from reader: inout BinaryReader, unit: Float, observed: UInt32) throws(CorruptData) {
        _ = try reader.bool()  // whether the last gap was learned
        guard reader.layout >= StateLayout.initialBudgets else { return }
        _ = try reader.magnitude()  // the interval that was assumed before the first gap
        hasLongGap = try reader.bool()
        guard reader.layout >= StateLayout.lives else { return }
        runs = try DeliveryRuns(formerFrom: &reader, interval: unit, observed: observed)
        guard reader.layout >= StateLayout.outages else { return }
        try readOutage(from: &reader)
        guard reader.layout >= StateLayout.paces else { return }
        // Three counts of calm gaps, and how often a calm has made the model start anew.
        for _ in 0..<3 { _ = try reader.integer(UInt16.self) }
        _ = try reader.integer(UInt8.self)
        formerUnit = try reader.state()
        habits = try reader.state()
    }

    private mutating func readOutage(from reader: inout BinaryReader) throws(CorruptData) {
        lastOutage = try reader.state()
        guard lastOutage != .zero else { return }
        for _ in Family.allCases { _ = try reader.integer(UInt16.self) }  // its buckets
        _ = try reader.integer(UInt8.self)  // heartbeats since it ended
        _ = try reader.magnitude()  // the time since it ended
        _ = try reader.bool()  // whether its queue was still draining
    }
}
