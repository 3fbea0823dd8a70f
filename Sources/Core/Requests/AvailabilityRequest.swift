import PhiAccrual
import PhiEvents

/// A request for how long nodes were trusted and suspected in some time.
package struct AvailabilityRequest: Hashable, Sendable {
    package static let maxBuckets = 200
    package static let maxOutages = 100
    package static let maxNodes = 500

    package var nodes = NodeSelection()
    /// Nil: the level of incidents.
    package var level: String?
    /// At most two of the beginning, the end, and the length are given. The end is not included.
    package var from: Timestamp?
    package var to: Timestamp?
    package var seconds: Double?
    /// Number of equal parts of each bar; 0 for no bars.
    package var buckets = 0
    /// Number of nodes to list.
    package var limit = 100
    /// Number of outages to list for each of them.
    package var outages = 0

    package init() {}

    /// `limit`, or less if the answer would exceed a few megabytes.
    package var listedNodes: Int { min(limit, 50_000 / max(1, buckets), 10_000 / max(1, outages)) }

    /// The time that it asks about, in Unix nanoseconds. By default, that is the day that ends now.
    ///
    /// - Throws: `.malformed` if that time is empty.
    package func range(at now: Timestamp) throws(ControlError) -> Range<Int64> {
        let length = Int64(saturating: (seconds ?? 86_400) * 1e9)
        let impliedEnd = seconds == nil ? nil : from?.unixNanoseconds.addingSaturated(length)
        let end = to?.unixNanoseconds ?? impliedEnd ?? now.unixNanoseconds
        let start = from?.unixNanoseconds ?? end.subtractingSaturated(length)
        guard start < end else {
            let (from, to) = (Timestamp(unixNanoseconds: start), Timestamp(unixNanoseconds: end))
            throw ControlError(.malformed, "invalid range of time: its end, \(to), is not after its beginning, \(from)")
        }
        return start..<end
    }
}

extension AvailabilityRequest {
    init(_ frame: ControlFrame, of nodes: NodeSelection) throws(ControlError) {
        (self.nodes, level) = (nodes, frame.level)
        (from, to, seconds) = (frame.from, frame.to, frame.seconds)
        guard from == nil || to == nil || seconds == nil else {
            throw ControlError(
                .malformed, "invalid range of time: send at most two of \"from\", \"to\", and \"seconds\"")
        }
        if let seconds, !(seconds > 0) {
            throw ControlError(
                .malformed, "invalid \"seconds\" (\(seconds.formattedToThreeDigits)): it must be above 0")
        }
        buckets = try Self.number(frame.buckets ?? 0, named: "buckets", upTo: Self.maxBuckets)
        outages = try Self.number(frame.outages ?? 0, named: "outages", upTo: Self.maxOutages)
        limit = min(max(0, frame.limit ?? limit), Self.maxNodes)
    }

    private static func number(_ value: Int, named name: String, upTo maximum: Int) throws(ControlError) -> Int {
        guard (0...maximum).contains(value) else {
            throw ControlError(.malformed, "invalid \"\(name)\" (\(value)): it must be from 0 to \(maximum)")
        }
        return value
    }
}
