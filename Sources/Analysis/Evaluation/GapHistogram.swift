/// The gaps of one node, beside what its model expects at present.
package struct GapHistogram: Hashable, Sendable {
    package struct Bin: Hashable, Sendable {
        /// In seconds.
        package var range: ClosedRange<Double>
        package var observed = 0
        /// Nil for a model without φ, and below the median: models fit the tail.
        package var expected: Double?
    }
    /// Of equal width; none without gaps.
    package private(set) var bins: [Bin] = []

    private static let count = 48

    /// - Parameters:
    ///   - gaps: In seconds. The last bin has all that are longer than twice the timeout: one outage must not hide the rest.
    ///   - phi: Of a silence in seconds.
    package init(of gaps: [Double], timeout: Double?, phi: (Double) -> Double?) {
        guard let shortest = gaps.min(), let longest = gaps.max() else { return }
        let end = max(shortest + 1e-6, timeout.map { min(max(longest, $0), 2 * $0) } ?? longest)
        let margin = (end - shortest) / 20
        let start = max(0, shortest - margin)
        let width = max(1e-9, (end + margin - start) / Double(Self.count))
        let edges = (0...Self.count).map { start + Double($0) * width }
        let longer = edges.map { phi($0).map(Calibration.promisedShare) }
        bins = (0..<Self.count).map { index in
            let share = longer[index + 1].flatMap { $0 > 0.5 ? nil : (longer[index] ?? 1) - $0 }
            return Bin(range: edges[index]...edges[index + 1], expected: share.map { max(0, $0) * Double(gaps.count) })
        }
        for gap in gaps { bins[Int(min(Double(Self.count - 1), max(0, gap - start) / width))].observed += 1 }
    }
}
