import PhiAccrual

/// Describing incidents with many nodes is followed by a rest, so that it takes a bounded share of the time.
struct DescriptionRest: Sendable {
    private static let maxNodesWithoutRest = 256
    private static let restPerNode = Duration.microseconds(50)
    /// The rest is so many times as long if nodes have only come back. The repair of a zone would otherwise be described many times.
    private static let factorOfRepairs = 8

    private(set) var end = Instant(nanoseconds: .min)
    private(set) var endForRepairs = Instant(nanoseconds: .min)

    mutating func begin(afterDescribing nodeCount: Int, at now: Instant) {
        guard nodeCount > Self.maxNodesWithoutRest else { return }
        let length = Self.restPerNode * nodeCount
        end = now + length
        endForRepairs = now + length * Self.factorOfRepairs
    }
}
