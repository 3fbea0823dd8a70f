import PhiAccrual
import PhiEvents

/// A node, a probed target, or a job in a `CarrierWorld`. Times are nanoseconds.
final class CarriedNode {
    enum Kind { case node, target, job }
    enum Frame {
        case heartbeat(Heartbeat, announces: Bool)
        case ping(Ping)
        /// A probe has got no answer.
        case error(FailureReason)
    }
    enum Run { case succeeds, fails, isMissed }

    let announcement: NodeAnnouncement
    let kind: Kind
    let interval: Int64
    private(set) var isAlive = true
    /// What the next run of a job does. The runs after it succeed.
    var nextRun = Run.succeeds
    /// How many runs have failed, and have been accepted by a subscriber.
    private(set) var deliveredFailures = 0
    /// Whether the job has given a report up, and has said so.
    var hasGivenUp = false

    private var heartbeat: Heartbeat
    private var due: Int64
    private var announcesUntil = Int64.min
    private var nextAnnouncement = Int64.min
    private var report: (ping: Ping, until: Int64)?
    /// When the sender will notice a new subscription.
    private var subscribedAt: Int64?

    init(_ kind: Kind, group: String, name: String, interval: Int64, firstDue: Int64) throws {
        announcement = try NodeAnnouncement(identity: NodeIdentity(group: group, name: name))
        heartbeat = Heartbeat(
            key: announcement.key, incarnation: kind == .target ? 0 : 1, sequence: 0, announcedInterval: interval)
        self.kind = kind
        self.interval = interval
        due = firstDue
    }

    var name: String { announcement.identity.description }

    func die() { isAlive = false }

    func revive() {
        guard !isAlive else { return }
        isAlive = true
        if kind == .node { heartbeat.incarnation += 1 }
        nextAnnouncement = .min
    }

    func noteSubscription(at instant: Int64) { subscribedAt = instant }

    /// - Parameter isWanted: Whether its connection has a subscription.
    func frames(at now: Int64, isWanted: Bool) -> [Frame] {
        let isWanted = isWanted && subscribedAt ?? now <= now
        let isNewlyWanted = isWanted && subscribedAt.take() != nil
        if isNewlyWanted { announcesUntil = now + .seconds(10) }
        let isDue = now >= due
        if isDue {
            due += interval
            heartbeat.sequence += 1
            heartbeat.sent = now
        }
        if kind == .job { return pings(at: now, isDue: isDue, isWanted: isWanted) }
        guard isWanted, isDue || isNewlyWanted else { return [] }
        guard isAlive else {
            let reason = FailureReason("timed out", of: announcement.identity, probing: "tcp://\(name)")
            return kind == .target ? [.error(reason)] : []
        }
        let announces = now < announcesUntil || now >= nextAnnouncement
        if announces { nextAnnouncement = now + .seconds(10) }
        return [.heartbeat(heartbeat, announces: announces)]
    }

    /// As `phi beat --once` does it.
    private func pings(at now: Int64, isDue: Bool, isWanted: Bool) -> [Frame] {
        if isDue, case let run = exchange(&nextRun, with: .succeeds), run != .isMissed {
            let ping = Ping(run == .fails ? .failed : .alive, of: announcement, interval: interval, reason: "exit 3")
            report = (ping, now + (run == .fails ? min(interval / 2, .seconds(120)) : .seconds(10)))
        }
        guard let (ping, until) = report, isWanted || now >= until else { return [] }
        report = nil
        if !isWanted { hasGivenUp = true }
        if isWanted, ping.report == .failed { deliveredFailures += 1 }
        return isWanted ? [.ping(ping)] : []
    }
}
