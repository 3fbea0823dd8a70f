import PhiAccrual
import PhiBinaryCoding

// What a tracker saves, and how it continues the incidents of an earlier run or of another observer.

extension IncidentTracker {
    /// The open incidents with their nodes, and the recently closed ones. A snapshot supplies the rest after a restart.
    package func saved(at now: Instant, time: Timestamp) -> [UInt8] {
        let moment = Moment(now: now, time: time)
        let open = book.open.map { SavedIncidents.Open($0, in: book, troubles, at: moment) }
        return SavedIncidents(
            level: level, lastEventTime: lastEventTime, closed: book.closed, open: open,
            replaced: troubles.savedReplacements, stalls: stalls.times, waiting: troubles.waiting(for: open, moment),
            grace: unfinishedGrace, loops: SavedLoops(of: troubles.fleet, blindSpots.loops, at: moment),
            shortRuns: shortRuns.count
        ).bytes
    }

    /// The open incidents about nodes, and the stalls. Each observer knows the pauses itself, and one that has ended must not silence an incident.
    package func savedForOthers(at now: Instant, time: Timestamp) -> [UInt8] {
        let open = book.open.filter { $0.kind != .blind }.map { incident in
            var saved = SavedIncidents.Open(incident, in: book, troubles, at: Moment(now: now, time: time))
            for index in saved.nodes.indices { saved.nodes[index].pause = nil }
            return saved
        }
        return SavedIncidents(level: level, open: open, stalls: stalls.times).bytes
    }

    /// Its own incidents stay, because it may have sent alerts for them.
    mutating func adopt(_ bytes: [UInt8], at moment: Moment) {
        guard let saved = try? SavedIncidents(bytes, at: moment.time) else { return }
        troubles.fleet.alerts.stalls.adopt(saved.stalls, at: moment.time)
        guard !hasSnapshot else { return }
        for open in saved.open where isUnknown(open) { _ = restore(open, at: moment) }
    }

    private func isUnknown(_ open: SavedIncidents.Open) -> Bool {
        let slots = open.nodes.compactMap { troubles.fleet.slots[$0.verdict.node] }
        return !book.knows(open.incident.id) && slots.allSatisfy { troubles.fleet[$0].verdict == .new }
    }

    /// Continues the incidents of an earlier run, with their ids and beginnings. Apply a snapshot next.
    package init(_ settings: IncidentSettings, restoring bytes: [UInt8], at now: Instant, time: Timestamp)
        throws(CorruptData)
    {
        self.init(settings, at: now, time: time)
        let saved = try SavedIncidents(bytes, at: time)
        level = saved.level
        lastEventTime = saved.lastEventTime
        shortRuns = ShortRuns(after: saved.shortRuns, at: now)
        saved.loops.restore(
            into: &troubles.fleet, &blindSpots.loops, wait: settings.after, at: Moment(now: now, time: time))
        for incident in saved.closed { book.restore(closed: incident) }
        for open in saved.open {
            guard restore(open, at: Moment(now: now, time: time)) else {
                throw CorruptData("two incidents in it have the same subject or node, or one has no valid subject")
            }
        }
        troubles.restore(replaced: saved.replaced, at: now)
        troubles.fleet.alerts.stalls.adopt(saved.stalls, at: time)
        troubles.fleet.alerts.grace = saved.grace
        troubles.removeFormerDuplicates()
        troubles.restore(waiting: saved.waiting, at: Moment(now: now, time: time))
        troubles.fleet.stops.judgedUntil = saved.lastEventTime ?? .distantPast
    }

    /// A node may have recovered and failed again after the last event that the tracker has got. Its saved reason is then outdated.
    mutating func adoptReason(ofMissed verdict: NodeVerdict, at now: Instant) {
        guard verdict.verdict == .suspected, verdict.cause != Evidence.Cause.restored.rawValue,
            let reason = verdict.failure, let lastEventTime, verdict.suspectedAt > lastEventTime,
            let slot = troubles.fleet.slots[verdict.node]
        else { return }
        troubles.fleet.change(slot, at: now) { $0.failure = reason }
    }

    private mutating func restore(_ open: SavedIncidents.Open, at moment: Moment) -> Bool {
        let incident = open.incident
        let series = Flapping(failures: open.failures, longestPhase: open.longestPhase, isFailing: true, at: moment.now)
        guard book.restore(open: incident, largest: open.largest ?? incident, flapping: series) else { return false }
        switch incident.kind {
        case .node, .domain:
            return troubles.restore(outage: open, savedAt: lastEventTime ?? moment.time, at: moment)
        case .unstable:
            let members = open.nodes.map { troubles.restore($0, isDown: false, at: moment) }
            troubles.restoreUnstableProbes(among: members, at: moment.now)
            return troubles.unstable.restore(incident, members: members, in: troubles.fleet)
        case .group:
            for node in open.nodes { troubles.restore(stop: node, at: moment) }
            troubles.shortages.restore(incident.subject, isAfterStops: !open.nodes.isEmpty)
            return Subject(of: incident) == Shortages.subject(of: incident.subject)
        case .blind:
            blindSpots.restore(incident, at: moment.now)
            return true
        }
    }
}
