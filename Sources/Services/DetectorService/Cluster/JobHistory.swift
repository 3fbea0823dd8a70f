import PhiAccrual
import PhiEvents

/// A job as its cluster has it: a checkpoint, and the pings since then in their order.
package struct JobHistory: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package let ping: Ping
        /// When it arrived, in Unix nanoseconds.
        package let time: Int64

        package init(_ ping: Ping, at time: Int64) {
            self.ping = ping
            self.time = time
        }
    }

    /// With its latest labels.
    package var node: NodeAnnouncement
    package var checkpoint: SharedJob?
    package var pings: [Entry] = []
    /// False if a detector may know more: etcd has no checkpoint yet, was restored, or has one of version 0.5.
    package var isComplete = false

    package init(of node: NodeAnnouncement) { self.node = node }

    /// When the job said goodbye, if it has not succeeded since.
    private var lastGoodbye: Int64? {
        let last = pings.last { [.alive, .leaving].contains($0.ping.report) }
        return last?.ping.report == .leaving ? last?.time : nil
    }

    /// Whether a detector's own copy of the job excuses a run that the result of this history still awaits.
    /// A goodbye ends the excuses from before it.
    fileprivate func lacksExcuse(of own: SharedJob, in result: SharedJob, listeningSince: Int64?) -> Bool {
        guard let listeningSince else {
            // The detector has caught up, so each downtime that it still counts was one of the whole cluster.
            return lastGoodbye == nil && own.hasExcuse(missingIn: result, listeningSince: .max)
        }
        if let lastGoodbye, lastGoodbye > listeningSince { return false }
        return own.hasExcuse(missingIn: result, listeningSince: listeningSince)
    }

    fileprivate func lacksPings(of own: SharedJob) -> Bool {
        guard !isComplete else { return false }
        if let checkpoint { return own.lastPing.subtractingSaturated(checkpoint.lastPing) > 0 }
        return own.firstPing.addingSaturated(SharedJob.maxDelay) < pings.first?.time ?? .max
    }
}

extension WatchedFleet {
    /// Makes a job what its history says. Past pings cause no events: only the result does.
    ///
    /// - Parameter listeningSince: Since when some detector has always listened, in Unix nanoseconds. It is nil once this detector
    ///   has caught up with etcd.
    /// - Returns: Whether the job has changed.
    mutating func replay(_ history: JobHistory, listeningSince: Int64?, at now: Instant) -> Bool {
        let node = history.node
        guard watches(node.key) else { return false }
        let own = detector.inspector.sharedJob(of: node.key)
        var history = history
        if let own, history.lacksPings(of: own) {
            history.checkpoint = own
            history.pings.removeAll { $0.time <= own.lastPing }
            sharing?.report(.jobChanged(node.identity, isGone: false))
        }
        guard let job = result(of: history, at: now) else {
            if own != nil { receive(Ping(.leaving, of: node), at: now) }
            return own != nil
        }
        guard !isNews(inPing: node) || announce(node, at: now) else { return false }
        if let own, history.lacksExcuse(of: own, in: job, listeningSince: listeningSince) {
            sharing?.report(.jobChanged(node.identity, isGone: false))
            return false
        }
        // The history has the runs that a pause has excused. A detector that ended the pause only now would excuse further ones.
        updatePause(of: node.identity, at: now)
        guard detector.inspector.sharedJob(of: node.key)?.isEquivalent(to: job) != true else { return false }
        apply(.sharedJob(job, of: node.key, at: now))
        return true
    }

    /// The transitions at the first level that a job would have had if each ping had come in time. Another detector finds them.
    func transitions(in history: JobHistory) -> [TransitionMessage] {
        guard var time = history.checkpoint?.lastPing ?? history.pings.first?.time else { return [] }
        var configuration = detector.configuration
        let start = time
        configuration.wallOffset = start
        var now = Instant(nanoseconds: 0)
        var other = WatchedFleet(
            Detector(configuration), labels: NodeLabels(), pauses: PausePlan([], windows: [], wallOffset: start),
            wallOffset: start, at: now)
        _ = other.announce(history.node, at: now)
        if let job = history.checkpoint { other.apply(.sharedJob(job, of: history.node.key, at: now)) }
        var transitions: [TransitionMessage] = []
        for entry in history.pings {
            time = max(time, entry.time)
            now = Instant(nanoseconds: time.subtractingSaturated(start))
            other.advance(to: now)
            other.receive(entry.ping, at: now)
            guard let batch = other.dequeueEvents(at: now) else { continue }
            for event in batch.events {
                let message = EventMessage(event, levels: detector.levels) { _, instant in
                    EventPosition(epoch: 0, sequence: 0, previous: 0, at: other.civilTime(of: instant))
                }
                guard case .transition(var change) = message, change.level == detector.levels[0].name else { continue }
                change.labels = history.node.labels
                if change.to == .suspected, let failure = batch.failures[history.node.identity] {
                    change.quote(failure: failure)
                }
                transitions.append(change)
            }
        }
        return transitions
    }

    /// Nil if the job has said goodbye.
    private mutating func result(of history: JobHistory, at now: Instant) -> SharedJob? {
        let present = civilTime(of: now).unixNanoseconds
        let terms = detector.configuration.rules.jobs[history.node.identity]
        var job = history.checkpoint
        job?.limitTimes(to: present)
        var hasLeft = false
        for entry in history.pings {
            let time = min(entry.time, present)
            job = job ?? SharedJob(configured: terms, at: time)
            job?.apply(input(for: entry.ping, at: now), at: time, followsGoodbye: hasLeft)
            hasLeft = entry.ping.report == .leaving
        }
        return hasLeft ? nil : job
    }
}
