import PhiAccrual
import PhiEvents

/// Compares the time of a goodbye at one detector with that of a heartbeat at another. Both are Unix nanoseconds.
enum Goodbye {
    /// The clocks of two detectors may differ by 2 s, and a call may be a second late.
    static let tolerance: Int64 = 3_000_000_000

    static func isOutdated(_ leftAt: Int64?, by heardAt: Int64?) -> Bool {
        guard let leftAt, let heardAt else { return false }
        return leftAt.addingSaturated(tolerance) < heardAt
    }

    /// When the recorded start of a node was last heard, as far as its record and this detector know.
    static func lastHeard(_ record: NodeRecord?, _ local: LocalNode?, at now: Instant, time: Timestamp) -> Int64? {
        // After the clocks were set back, the record would outdate each new goodbye.
        let recorded = record?.heardAt.flatMap { $0 <= time.unixNanoseconds.addingSaturated(tolerance) ? $0 : nil }
        guard let local, let arrival = local.heardAt, local.opinion?.incarnation == record?.incarnation else {
            return recorded
        }
        return max(time.unixNanoseconds.subtractingSaturated((now - arrival).nanoseconds), recorded ?? .min)
    }
}

extension Opinion {
    /// A detector whose goodbye is outdated knows no more about the node than one that has waited for it in vain.
    var asMiss: Opinion {
        Opinion(incarnation: incarnation, isHeard: false, levels: levels.map { _ in AtLevel(verdict: .suspected) })
    }
}
