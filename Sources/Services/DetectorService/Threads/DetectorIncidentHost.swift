import PhiAccrual
import PhiEvents
import PhiNotifications
import PhiReceivingService
import PhiRequests

/// Connects the `IncidentLoop` of a detector with the other threads of its service.
struct DetectorIncidentHost: IncidentHost {
    let notifier: Notifier
    let origin: AlertOrigin
    let losses: StoredLosses
    let cluster: ClusterLink?
    let links: ServiceLinks

    func time(of instant: Instant) -> Timestamp { links.clocks.civilTime(of: instant) }

    func look(after view: Alerting.View, at now: Instant) -> [Alerting.Input] {
        if let cluster { follow(cluster, at: now) }
        links.access.senders.save(at: now)
        let access = links.access.alerts(after: view.health, at: now)
        let outside = access.issues + losses.issues + links.limits.issues
        return [.tracker(.refusedNodes(access.refused)), view.nextHealth(of: links.detection.view, outside: outside)]
    }

    func carryOut(_ effects: Alerting.Effects, showing view: Alerting.View, at now: Instant) {
        links.alerting.show(view)
        links.send(Mail(after: effects, isInCluster: cluster != nil, at: now))
    }

    func answer(_ requests: Int, with incidents: IncidentsAnswer) {
        links.publisher.put(.incidents(incidents, requests: requests))
    }

    func warn(_ sentence: String) { links.logger.warning("\(sentence)") }

    private func follow(_ cluster: ClusterLink, at now: Instant) {
        let standing = cluster.standing
        let status = cluster.status
        notifier.setOrigin(origin.present(under: links.configuration.present, in: status))
        notifier.assume(
            standing.role(of: status.detector, at: now), isCovered: standing.isCovered(at: now),
            inheritance: standing.inheritance)
        cluster.note(receivers: notifier.receivers)
    }
}
