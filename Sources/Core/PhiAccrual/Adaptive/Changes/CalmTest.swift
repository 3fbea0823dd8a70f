import BinaryCoding

/// Decides when a model no longer fits its node, because the long gaps in its histograms have stopped.
///
/// Histograms learn new long gaps at once, but would need days to dilute those of a link that has been repaired.
struct CalmTest: Sendable {
    /// For each of `latenesses`, the number of checks since a gap was that late. It saturates.
    private var checks = InlineArray<3, UInt16>(repeating: 0)
    /// How often a calm has made the model start anew at this pace. Each time doubles the calm that it takes, because some links
    /// have good and bad times in turn.
    private var starts: UInt8 = 0

    /// Number of gaps from one check to the next.
    static let period: UInt32 = 64
    /// In the scale of `last`: gaps of about two, four, and seven intervals. Single heartbeats may still be lost when the stalls
    /// have ended, so the longer gaps are also counted apart.
    private static let latenesses: InlineArray<3, Float> = [1, 3, 6]
    /// Number of long gaps that must have stayed away. Far fewer would do if they were independent, but they come in bursts.
    private static let missing: Float = 20
    /// The shortest calm that can be a change, in gaps.
    private static let minGaps: Float = 256
    /// Fewer long gaps are soon diluted, and not worth a new start.
    private static let minLongGaps: Float = 8
    private static let maxStarts: UInt8 = 5

    /// The test for the model that starts anew.
    var morePatient: CalmTest {
        var next = CalmTest()
        next.starts = min(Self.maxStarts, starts + 1)
        return next
    }

    private static func lateness(of units: Float) -> Float { (units - 1) / Family.lastScale }

    mutating func noteLongGap(units: Float) {
        for index in checks.indices where Self.lateness(of: units) >= Self.latenesses[index] { checks[index] = 0 }
    }

    /// Call it once in each `period`. Returns whether the node has become calmer than its histograms allow.
    /// - Parameter expectedGap: Gaps of up to this many units have not stopped, however long ago the last one was.
    mutating func check(against tables: borrowing LatenessHistograms, expectedGap: Float) -> Bool {
        let patience = Float(1 << Int(starts))
        var isCalmer = false
        for index in checks.indices {
            let calmGaps = Float(checks[index]) * Float(Self.period)
            if checks[index] < .max { checks[index] += 1 }
            guard calmGaps >= patience * Self.minGaps, Self.lateness(of: expectedGap) < Self.latenesses[index] else {
                continue
            }
            let longGaps = tables.count(from: Family.last.bucket(of: Self.latenesses[index], inState: 0))
            let earlierGaps = max(Self.minGaps, Float(tables.total) - calmGaps)
            if longGaps >= Self.minLongGaps, longGaps * calmGaps >= patience * Self.missing * earlierGaps {
                isCalmer = true
            }
        }
        return isCalmer
    }
}

extension CalmTest: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        for index in checks.indices { writer.write(checks[index]) }
        writer.write(starts)
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for index in checks.indices { checks[index] = try reader.integer() }
        starts = try reader.integer(in: 0...Self.maxStarts)
    }
}
