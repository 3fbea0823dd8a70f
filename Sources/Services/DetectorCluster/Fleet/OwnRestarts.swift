import PhiAccrual
import PhiEvents

/// The restarts that this detector has seen, and that its cluster has not confirmed yet. Pure.
///
/// The detector shows them itself where the cluster cannot: while a node is being learned, and while the detector is alone. The cluster
/// may then lag behind. It must neither repeat such a restart, nor bring the earlier life back.
struct OwnRestarts: Sendable {
    private struct Restart {
        let notice: EventMessage
        let life: PresentLife
        var isShown: Bool
        var since: Instant
    }
    /// This is longer than a detector needs to notice that it is alone.
    private static let timeToConfirm = Duration.seconds(60)

    private var restarts: [NodeIdentity: Restart] = [:]

    /// Ignores events that are no restarts.
    mutating func note(own event: EventMessage, isShown: Bool, at now: Instant) {
        guard let node = event.node, let life = PresentLife(event), life.incarnation != nil else { return }
        restarts[node] = Restart(notice: event, life: life, isShown: isShown, since: now)
    }

    /// The cluster's event as it is to be shown; nil if it is no news.
    mutating func reconcile(common event: EventMessage) -> EventMessage? {
        guard let node = event.node, let restart = restarts[node], let own = restart.life.incarnation else {
            return event
        }
        var incarnation = PresentLife(event)?.incarnation
        if case .transition(let change) = event { incarnation = change.incarnation }
        guard let incarnation else { return event }
        // Where the numbers cannot tell, it is the cluster that lags behind.
        let isLater = Incarnation.precedes(own, incarnation)
        if isLater || incarnation == own { restarts[node] = nil }
        guard restart.isShown, !isLater else { return event }
        guard case .transition = event else { return nil }
        return incarnation == own ? event : restart.life.updating(event)
    }

    /// - Returns: The notices to show now, because the cluster has failed before it could confirm them.
    mutating func advance(isAlone: Bool, to now: Instant) -> [EventMessage] {
        guard isAlone else {
            restarts = restarts.filter { now - $0.value.since < Self.timeToConfirm }
            return []
        }
        let missed = restarts.values.filter { !$0.isShown }.map(\.notice)
        restarts = restarts.mapValues { Restart(notice: $0.notice, life: $0.life, isShown: true, since: now) }
        return missed.sorted { $0.place.sequence < $1.place.sequence }
    }

    mutating func forget(_ node: NodeIdentity) { restarts[node] = nil }
}
