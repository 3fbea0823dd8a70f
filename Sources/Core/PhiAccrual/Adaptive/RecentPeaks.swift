import BinaryCoding
import CMath

/// The longest recent gap of a node, with a short memory and with a long one. Lengths are in the model's unit.
///
/// Histograms weigh a gap by how often it happens, whenever that was. But a link that has just failed often fails again within a
/// minute, and a link that was repaired has no long gaps any more. So two peaks of lateness decay with each heartbeat. The quick one
/// gives a floor for the timeout, and the geometric mean of both gives a ceiling.
struct RecentPeaks: Sendable {
    private var quick: Float = 1
    /// Before any heartbeat, the ceiling is about the default maximum, so that the node's group decides.
    private var slow = Float(TimeoutRule.lastMaximum / 2)

    /// What is left of the lateness after one heartbeat. It halves in 24 heartbeats, and in 1,024.
    private static let quickDecay: Float = 0.9715
    private static let slowDecay: Float = 0.99932
    private static let floorPerPeak: Float = 2
    private static let ceilingPerPeak: Float = 4

    /// For a stored model whose recent gaps are not known. Neither the floor nor the ceiling changes its timeouts.
    static var unknown: RecentPeaks { RecentPeaks(quick: 1, slow: Family.maxTimeout) }

    @inline(__always) var floor: Float { Self.floorPerPeak * quick }
    @inline(__always) var ceiling: Float { Self.ceilingPerPeak * (quick * slow).squareRoot() }

    /// Whether about half of the quick peak's lateness, or more, is left from this gap.
    func floorFollows(_ gap: Float, heartbeatsAgo: Float) -> Bool {
        2 * (min(gap, AdaptiveModel.maxSurprise) - 1) * powf(Self.quickDecay, heartbeatsAgo) >= quick - 1
    }

    @inline(__always) mutating func note(_ gap: Float) {
        quick = max(1 + (quick - 1) * Self.quickDecay, min(gap, AdaptiveModel.maxSurprise))
        slow = max(1 + (slow - 1) * Self.slowDecay, min(gap, Family.maxTimeout))
    }
}

extension RecentPeaks: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(quick)
        writer.write(slow)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        quick = try reader.float(in: 1...AdaptiveModel.maxSurprise)
        slow = try reader.float(in: 1...Family.maxTimeout)
    }
}
