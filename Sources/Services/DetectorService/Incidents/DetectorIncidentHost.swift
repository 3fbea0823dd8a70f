import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiReceivingService
import PhiRequests
import PhiStateStore

/// Connects the `IncidentLoop` of a detector with the other threads of its service.
struct DetectorIncidentHost: IncidentHost {
    let link: IncidentLink
    let links: ServiceLinks
    let firstLevel: String
    let origin: AlertOrigin
    let cluster: ClusterLink?

    func time(of instant: Instant) -> Timestamp { links.clocks.civilTime(of: instant) }

    /// A beacon reports a stalled detector loop. Nothing reports a stalled event publisher, which a disk that hangs can cause.
    func checkSource(silence: Duration, at now: Instant) -> [IncidentTracker.Input] {
        link.report.noteTurn(at: now)
        if let cluster { follow(cluster, at: now) }
        let isStalled = silence > IncidentReport.maxBeaconAge
        links.losses.refresh()
        let loss = links.losses.problem.map { $0.prefix(1).uppercased() + $0.dropFirst() }
        let movedJobs = links.downNodes.movedJobs.withLock { $0.flatMap { now < $0.until ? $0.summary : nil } }
        return [
            .blindness(.source("the detector"), isStalled ? "The detector publishes no events" : nil),
            .blindness(.lostState, loss), .blindness(.movedJobs, movedJobs),
            .blindness(.dns, links.downNodes.probeWarnings.withLock { $0.dnsOutage }),
        ] + checkAccess(at: now) + checkRuns() + checkLimits()
    }

    private func checkLimits() -> [IncidentTracker.Input] {
        ServiceLimit.allCases.filter(\.refusesNodes).map { limit in
            var summary = links.limits.unwatched(by: limit)
            // The node that an earlier run has refused is still not watched, even if it tries again only tomorrow.
            if summary == nil, limit == .nodes, links.limits.isFullSinceStart {
                summary = link.report.open?.first { $0.isAbout([.limit(limit)]) }?.summary
            }
            return .blindness(.limit(limit), summary)
        }
    }

    private func checkRuns() -> [IncidentTracker.Input] {
        let present = links.downNodes.unknownRuns.withLock { $0 }
        let former = link.report.groupsWithUnknownRuns.withLock { exchange(&$0, with: Set(present.keys)) }
        return former.union(present.keys).map { .blindness(.unknownRuns(group: $0), present[$0]) }
    }

    private func checkAccess(at now: Instant) -> [IncidentTracker.Input] {
        links.access.senders.save(at: now)
        let former = link.report.accessAlerts.withLock { $0 }
        let (present, refused) = links.access.alerts(after: former, at: now)
        link.report.accessAlerts.withLock { $0 = Set(present.keys) }
        return [.refusedNodes(refused)]
            + former.union(present.keys).map { alert in
                switch alert {
                case .lockout: .blindness(.lockout, present[alert])
                case .refusal(let group): .blindness(.refusal(group: group), present[alert])
                case .expiry(let group): .blindness(.expiry(group: group), present[alert])
                }
            }
    }

    private func follow(_ cluster: ClusterLink, at now: Instant) {
        let standing = cluster.standing
        let role = standing.role(of: cluster.status.detector, at: now)
        link.notifier.setOrigin(origin.present)
        link.notifier.assume(role, isCovered: standing.isCovered(at: now), inheritance: standing.inheritance)
        let receivers = link.notifier.receivers
        cluster.receivers.withLock { $0 = receivers }
    }

    /// In a cluster, a snapshot comes together with the settings that need one.
    func requestSnapshot() {
        guard cluster == nil else { return }
        links.publisher.put(
            .reading { [link, firstLevel, clocks = links.clocks] feed in
                link.put(snapshotOf: feed.log, firstLevel: firstLevel, at: Timestamp(unixNanoseconds: clocks.wall()))
            })
    }

    /// A kill may have come between an operator's request about a dropped node and the next save of the incidents.
    func requestEvents(since time: Timestamp) {
        guard cluster == nil else { return }
        links.publisher.put(
            .reading { [link, firstLevel, links] feed in
                let now = Timestamp(unixNanoseconds: links.clocks.wall())
                let events = feed.log.requests(aboutNodesUnwatchedAt: firstLevel, since: time)
                link.put(.events(events.filter(\.isAboutPause).map { $0.continuingPause(at: now) }))
                link.put(.missedEvents(events.filter { !$0.isAboutPause }))
            })
    }

    func publish(_ notices: [IncidentChange], of tracker: IncidentTracker, at now: Instant) {
        let open = tracker.open
        link.report.note(open: open)
        cluster?.troubles.withLock { $0 = open.filter(\.impairsDetector).map(\.summary) }
        links.downNodes.replace(down: tracker.downNodes)
        let explained = links.downNodes.replace(withCommonCause: tracker.nodesWithCommonCause)
        if !explained.isEmpty { links.requests.put(.commonCause(explained)) }
        for notice in notices { links.publisher.put(.numbered(.incident(notice, at: now))) }
    }

    func share(incidentsOf tracker: IncidentTracker, at now: Instant) {
        guard let cluster, tracker.hasSnapshot else { return }
        cluster.reports.put(.incidents(tracker.savedForOthers(at: now, time: time(of: now))))
    }

    func note(replacedNodes: Set<NodeIdentity>, advice: [String]) {
        links.downNodes.replaced.withLock { $0 = replacedNodes }
        links.downNodes.advice.withLock { $0 = advice }
    }

    func note(warningOfUnwatchedNodes warning: String?) { links.downNodes.unprobed.withLock { $0 = warning } }

    func note(droppedNodes: [DroppedNode]) { links.downNodes.replace(dropped: droppedNodes) }

    func note(_ forecast: AlertForecast) { links.downNodes.forecast.withLock { $0 = forecast } }

    func request(_ probes: AwaitedProbes) { links.requests.put(.awaitedProbes(probes)) }

    func warn(_ sentence: String) { links.logger.warning("\(sentence)") }
}

extension EventLog {
    /// The events since a time that forget, pause, or resume a node which has no verdict now.
    fileprivate func requests(aboutNodesUnwatchedAt level: String, since time: Timestamp) -> [EventMessage] {
        recentEvents(since: 0, limit: .max).compactMap { packed in
            guard packed.at >= time.unixNanoseconds, packed.verdict == nil || packed.verdict == .forgotten,
                case (_, let group?, let node?) = packed.names,
                lastTransition(on: FeedTopic(level: level, group: group, node: node)) == nil,
                let event = try? EventMessage(packed.unpacked)
            else { return nil }
            return event.kind == .transition || event.meaning == .forgotten || event.isAboutPause ? event : nil
        }
    }
}

extension EventMessage {
    /// A notice of a pause as it would be at a later time, with the same end.
    fileprivate func continuingPause(at time: Timestamp) -> EventMessage {
        guard case .notice(var notice) = self, case .paused(let seconds?) = notice.meaning else { return self }
        let passed = time.unixNanoseconds.subtractingSaturated(notice.place.at.unixNanoseconds).seconds
        notice.meaning = .paused(seconds: max(0, seconds - passed))
        notice.place.at = time
        return .notice(notice)
    }
}
