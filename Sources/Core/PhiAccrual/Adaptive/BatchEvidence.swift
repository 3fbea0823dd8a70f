import PhiBinaryCoding

/// Tells `Pace` whether the peak may lift the maximum timeout.
///
/// After a gateway's silence, the late heartbeats arrive in a batch, so the node was alive all the time. After a freeze, they stay
/// missing. Each new silence is judged by its own heartbeats, so an earlier one cannot decide for long.
struct BatchEvidence: Sendable {
    /// The length of the last silence.
    private var silence = TimeSpan.zero
    /// The part of that silence whose heartbeats have not arrived, but at most the peak.
    private var missing = TimeSpan.zero
    /// How many silences have followed each other with hardly any punctual heartbeats between them. It needs an announced interval.
    private var silencesInARow: Float = 0

    /// A gap is a silence if it exceeds this many announced intervals. The default maximum covers shorter gaps anyway.
    private static let shortestSilence: Float = 10
    /// A gateway may lose up to this share of the heartbeats.
    private static let maxMissing: Float = 2 / 3
    /// Up to this many silences in a row are outages, even if the late heartbeats arrive.
    private static let maxOutages: Float = 2
    private static let maxSilencesInARow: Float = 4

    init() {}

    /// The evidence about a node that is known to deliver in batches.
    init(period: TimeSpan) {
        silence = period
        silencesInARow = Self.maxSilencesInARow
    }

    /// The last silence if it has followed another one, and otherwise zero.
    var repeatedSilence: TimeSpan { silencesInARow > 1 ? silence : .zero }

    /// A node without an announced interval has promised nothing, so its long gaps need not come in a row.
    func excuses(peak: TimeSpan, isAnnounced: Bool) -> Bool {
        guard missing < Self.maxMissing * min(silence, peak) else { return false }
        return !isAnnounced || silencesInARow > Self.maxOutages
    }

    @inline(always) mutating func observe(_ arrival: Arrival, interval: TimeSpan, peak: TimeSpan, announced: TimeSpan) {
        let gap = arrival.length
        if announced > .zero {
            countSilences(gap, peak: peak, announced: announced)
            missing += gap - arrival.worth * announced
        } else {
            // Only skipped sequence numbers show that heartbeats are missing.
            let skipped = Float(arrival.step - 1) * interval
            let earliness = max(.zero, interval - gap)
            missing += skipped - earliness
            silence = peak
            silencesInARow = 0
        }
        missing = min(max(.zero, missing), min(silence, peak))
    }

    @inline(always) private mutating func countSilences(_ gap: TimeSpan, peak: TimeSpan, announced: TimeSpan) {
        if gap > Self.shortestSilence * announced {
            silence = min(gap, .longest)
            silencesInARow = min(silencesInARow + 1, Self.maxSilencesInARow)
        } else if silencesInARow > 0, gap.isWithin(factor: Pace.tolerance, of: announced) {
            // Punctual heartbeats for half as long as the peak make up for one silence.
            silencesInARow = max(0, silencesInARow - gap / (peak / 2))
        }
    }
}

extension BatchEvidence: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(silence)
        writer.write(missing)
        writer.write(silencesInARow)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        silence = try reader.state()
        missing = try reader.state()
        silencesInARow = try reader.float(in: 0...Self.maxSilencesInARow)
    }
}
