import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiZeroMQ

/// Asks a detector for the changes of members, and turns to the next one if it fails. It belongs to one thread.
package struct MemberSubscriber: ~Copyable {
    /// A detector answers at least once a second.
    private static let timeout = Duration.seconds(3)
    /// How often to look for a better detector while the present one cannot reach its cluster.
    private static let searchInterval = Duration.seconds(30)

    private var client: ControlClient
    private var membership: Membership
    private let detectorCount: Int
    private var refusalsInRow = 0
    private var search: (began: Instant, turnsLeft: Int)?

    /// - Parameter detectors: Their endpoints for requests; at least one.
    package init(_ membership: Membership, at detectors: [Endpoint]) throws(ZeroMQError) {
        client = try ControlClient(anyOf: detectors, monitoring: .always)
        self.membership = membership
        detectorCount = detectors.count
    }

    /// Whether any detector has answered so far.
    package var hasAnswer: Bool { membership.query.epoch != nil }

    /// The header of the answer from which the last changes follow.
    package var lastHeader: MembersPage.Header { membership.lastHeader }

    /// Returns after one request, possibly without a change.
    /// - Throws: `ControlError` if all detectors refuse the request for good.
    package mutating func next() throws -> [MemberChange] {
        do {
            let page = try client.members(membership.query, within: Self.timeout)
            refusalsInRow = 0
            guard shouldTryAnotherDetector(after: page.header) else { return membership.apply(page) }
            try client.turnToNextDetector()
            return []
        } catch let error as NoAnswer {
            refusalsInRow = 0
            return membership.noteSilence("\(error)")
        } catch let error as ConnectionClosed {
            refusalsInRow = 0
            return try retry(after: error)
        } catch let error as HandshakeFailure {
            return try retry(after: error)
        } catch let error as ControlError {
            let isTemporary = error.code == .busy || error.code == .refused
            refusalsInRow = isTemporary ? 0 : refusalsInRow + 1
            guard refusalsInRow < detectorCount else { throw error }
            return try retry(after: error)
        }
    }

    private mutating func retry(after error: any Error) throws -> [MemberChange] {
        usleep(300_000)
        try client.turnToNextDetector()
        return membership.noteSilence("\(error)")
    }

    /// If no detector can reach etcd, the verdicts of one are better than none.
    private mutating func shouldTryAnotherDetector(after header: MembersPage.Header) -> Bool {
        guard header.scope == .local, detectorCount > 1 else {
            search = nil
            return false
        }
        let now = MonotonicClock.now
        if search.map({ now - $0.began > Self.searchInterval }) ?? true { search = (now, detectorCount) }
        guard search?.turnsLeft != 0 else { return false }
        search?.turnsLeft -= 1
        return true
    }
}
