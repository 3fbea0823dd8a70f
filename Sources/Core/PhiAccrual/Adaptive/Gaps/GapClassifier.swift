import BinaryCoding

/// What a gap between two heartbeats is, which decides what the model learns from it.
enum GapKind {
    /// The heartbeat is early, on time, or late in a way that the node has shown before.
    case ordinary
    /// The heartbeat has waited with the one before it, or is part of a burst. It says nothing about the node's interval.
    case hurried
    /// The gap lies between two batches of a gateway, or within one.
    /// - Parameter ended: The batch that the gap follows, if any.
    case ofBatches(ended: DeliveryRuns.Batch?)
    /// The gap proves that the node has another pace now, in nanoseconds per step.
    case newPace(Float)
    /// A long silence without a precedent.
    case outage
    /// The heartbeat has queued up behind an outage, or behind a silence with a known cause.
    case behindOutage
}

/// Says what each gap of a node is.
///
/// A node with 200 heartbeats and one outage looks as if one heartbeat in 200 were very late. It would get the longest timeout until
/// a thousand more heartbeats have diluted the outage. So a long silence is lateness only if the node has had a similar one before.
struct GapClassifier: Sendable {
    private var runs = DeliveryRuns()
    private var paceTest = PaceTest()
    /// The length of the last outage in nanoseconds; 0 without one.
    private(set) var lastOutage = ShortFloat.zero

    /// The shortest outage, in intervals; shorter gaps are everyday losses. Two outages are similar within the same factor.
    private static let shortestOutage: Float = 6

    /// The time between batches of heartbeats, in nanoseconds; 0 if they arrive one by one.
    @inline(__always) var batchPeriod: Float { runs.period }
    /// Whether any gap has fitted the unit.
    @inline(__always) var isUnitConfirmed: Bool { paceTest.isUnitConfirmed }

    /// The only place that interprets a gap. How it was delivered comes first, because a gap that the network made says nothing
    /// about the node. A lasting change comes next, because its gaps would otherwise be outages or lateness.
    ///
    /// - Parameters:
    ///   - unit: The node's interval, in nanoseconds.
    ///   - tables: Not changed: `inout` saves a copy.
    @inline(__always) mutating func classify(_ arrival: Arrival, unit: Float, _ tables: inout LatenessHistograms)
        -> GapKind
    {
        let delivery = runs.observe(arrival, interval: unit)
        let hasWaited = delivery == .together
        if hasWaited, runs.isIgnored { return .behindOutage }
        if runs.period > 0 {
            paceTest = PaceTest()
            return .ofBatches(ended: delivery.endedBatch)
        }
        if let pace = paceTest.observe(arrival, hasWaited: hasWaited, unit: unit) { return .newPace(pace) }
        let gap = Float(arrival.gap)
        if gap >= 2 * unit, hasPrecedent(gap, unit: unit, tables) {
            noteStep(arrival)
        } else if gap >= Self.shortestOutage * unit {
            lastOutage = ShortFloat(gap)
            runs.ignoreRun()
            return .outage
        }
        return hasWaited || paceTest.isBurst(gap, unit: unit) ? .hurried : .ordinary
    }

    @inline(never) private func hasPrecedent(_ gap: Float, unit: Float, _ tables: borrowing LatenessHistograms) -> Bool
    {
        if gap.isWithin(factor: Self.shortestOutage, of: lastOutage.value) { return true }
        return tables.count(from: Family.firstBucket(similarTo: gap / unit)) > 0
    }

    /// A gap has a known cause, and is not classified. It may still be the time between two batches.
    /// - Returns: The batch that it follows, if any.
    mutating func skip(_ arrival: Arrival, unit: Float) -> DeliveryRuns.Batch? { runs.skip(arrival, interval: unit) }

    /// Many other nodes were silent in this gap too.
    /// - Returns: The node's new pace, in nanoseconds per step, if such gaps have gone on for long enough.
    mutating func noteShared(_ arrival: Arrival, unit: Float) -> Float? {
        runs.period == 0 ? paceTest.observeShared(arrival, unit: unit) : nil
    }

    /// The gap is one of the node's usual steps, which a faster pace must outlast.
    mutating func noteStep(_ arrival: Arrival) { paceTest.allowBurst(after: arrival, step: Float(arrival.gap)) }

    mutating func beginSchedule() { runs.begin() }
    mutating func beginLife() { if runs.period == 0 { runs = runs.withoutRun } }
    mutating func noteFirstGap(_ arrival: Arrival) { runs.beginRun(after: arrival) }

    /// The model has another unit now.
    mutating func forgetPace() {
        if runs.period == 0 { runs = runs.withoutRun }
        paceTest = PaceTest()
        lastOutage = .zero
    }
}

extension GapClassifier: BinaryCodable {
    /// From an earlier layout, which has these parts in different places.
    init(_ runs: DeliveryRuns, _ paceTest: PaceTest, lastOutage: ShortFloat) {
        self.init(runs: runs, paceTest: paceTest, lastOutage: lastOutage)
    }

    func write(to writer: inout BinaryWriter) {
        writer.write(runs)
        writer.write(paceTest)
        writer.write(lastOutage)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        runs = try reader.state()
        paceTest = try reader.state()
        lastOutage = try reader.state()
    }
}

extension Float {
    /// Whether neither of two lengths is more than `factor` times the other.
    @inline(__always) func isWithin(factor: Float, of other: Float) -> Bool {
        self <= factor * other && other <= factor * self
    }
}
