/// How much longer than the fastest heartbeats around them those of one node were on their way.
///
/// Sender and receiver need no common clock: what a hundred heartbeats in a row have in common is no delay.
package struct RecordedDelays: Hashable, Sendable {
    /// In order of arrival, in nanoseconds; at least two.
    package let delays: [Int64]

    /// - Parameter rows: Heartbeats of one node, in order of arrival.
    /// - Returns: Nil if there are not two heartbeats in order.
    package init?(_ rows: [TraceRow]) {
        guard let first = rows.first, let last = rows.last, last.sequence > first.sequence else { return nil }
        // A file may contain any numbers: differences wrap around, and delays are bounded.
        let interval = Double(last.arrival &- first.arrival) / (Double(last.sequence) - Double(first.sequence))
        let offsets = rows.map { row in
            if let sent = row.sent { return Double((row.arrival &- first.arrival) &- (sent &- (first.sent ?? 0))) }
            return Double(row.arrival &- first.arrival) - (Double(row.sequence) - Double(first.sequence)) * interval
        }
        let blocks = stride(from: 0, to: offsets.count, by: Self.block).map { start in
            offsets[start..<min(offsets.count, start + Self.block)].min() ?? 0
        }
        delays = offsets.enumerated().map { index, offset in
            let block = index / Self.block
            let least = blocks[max(0, block - 1)...min(blocks.count - 1, block + 1)].min() ?? offset
            return Int64(min(offset - least, Self.longest))
        }
    }

    private static let longest = 86_400e9  // ns
    /// Number of heartbeats whose clocks hardly drift apart.
    private static let block = 32
}
