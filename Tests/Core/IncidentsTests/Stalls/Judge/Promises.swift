/// Derives the `Promise` of each absence from the truth of a story and from the times of suspicions.
struct Promises {
    private typealias Window = Promise.Window

    /// In the order of their ends.
    private(set) var all: [Promise] = []

    private let configuration: Story.Configuration
    private let suspicions: [String: [Feed.Suspicion]]
    /// The promise leaves open which domain Phi finds. So the record says which nodes have shared an incident.
    private let record: AlertRecord
    /// By group, from when on it may have stalls, and from when on it has stalls for certain.
    private var firstStalls: [String: Window] = [:]
    /// By node, the silence that it carried at its last return.
    private var carried: [String: (silence: Double, since: Double)] = [:]
    /// By node, the absences that may count as flapping.
    private var earlier: [String: [Absence]] = [:]

    init(of story: Story, suspicions: [String: [Feed.Suspicion]], record: AlertRecord) {
        configuration = story.configuration
        self.suspicions = suspicions
        self.record = record
        for episode in story.episodes {
            for absence in episode.absences.sorted(by: { $0.end < $1.end }) {
                if let suspicion = suspicion(in: absence) { add(absence, suspicion, in: episode) }
                if absence.endsInNewLife || suspicion(in: absence) != nil {
                    earlier[absence.node.path, default: []].append(absence)
                }
            }
        }
    }

    private func suspicion(in absence: Absence) -> Feed.Suspicion? {
        suspicions[absence.node.path]?.first { $0.at > absence.start && $0.at <= absence.end }
    }

    private mutating func add(_ absence: Absence, _ suspicion: Feed.Suspicion, in episode: Story.Episode) {
        let node = absence.node
        let statedWait = configuration.statedWait(of: node)
        let wait = statedWait ?? Promise.usualWait
        let start = startOfWait(for: absence, suspectedAt: suspicion.at, in: episode)
        let lasted = max(start + wait, nextChance(ofJob: absence, in: episode) ?? 0)
        let usual = Window(at: lasted).notBefore(chanceAfterRepair(absence, suspicion, dueAt: lasted))
        let carriedSilence = carriedSilence(before: absence)
        let endOfMinute = endOfMinute(of: absence, carrying: carriedSilence)
        let minute = statedWait == nil ? minute(endingAt: endOfMinute, of: absence, dueAt: usual, in: episode) : usual

        let opening = addingLastWaits(to: usual.notBefore(minute), of: absence, wait: wait, in: episode)
        var promise = Promise(
            absence: absence, episode: episode, suspicion: suspicion, lasted: lasted, opening: opening)
        promise.loop = downInLoop(absence, wait: wait).map { max($0, suspicion.at) }
        all.append(promise)

        var withoutMinute = addingLastWaits(to: usual, of: absence, wait: wait, in: episode)
        // The alert of a loop is not needless.
        if promise.loop ?? .infinity < absence.end + Promise.tolerance { withoutMinute.latest = .infinity }
        learn(from: absence, dueAt: withoutMinute, endOfMinute: endOfMinute)
        carried[node.path] = (min(Promise.minute, carriedSilence + absence.end - absence.start), absence.end)
    }

    /// From when on the node may have been away for most of the time since the first of its last five absences.
    /// The product counts each absence only from its first missing heartbeat, so this is a lower bound.
    private func downInLoop(_ absence: Absence, wait: Double) -> Double? {
        let last = earlier[absence.node.path, default: []].suffix(4)
        guard absence.node.role != .job, last.count == 4, let first = last.first else { return nil }
        let away = last.reduce(0) { $0 + $1.end - $1.start }
        let up = absence.start - first.start - away
        return absence.start + max(up - away, wait - away, 0)
    }

    // MARK: The next chance

    /// A job that has failed in a pause gets its next run first. Another failure ends that wait. So does a restart that forgets the pause.
    private func nextChance(ofJob absence: Absence, in episode: Story.Episode) -> Double? {
        guard absence.node.role == .job, absence.pause != nil, let failure = absence.reports.first else { return nil }
        let deadline = failure + absence.node.interval + WorldNode.graceOfJobs
        let chance = absence.reports.dropFirst().first ?? deadline + Promise.usualWait
        return min(chance, restart(afterPauseOfJob: absence, in: episode) ?? chance)
    }

    /// The time of a pause does not count, unless a restart has forgotten that pause.
    private func startOfWait(for absence: Absence, suspectedAt: Double, in episode: Story.Episode) -> Double {
        guard restart(afterPauseOfJob: absence, in: episode) != nil else { return suspectedAt }
        return absence.reports.first ?? suspectedAt
    }

    /// An observer that restarts after the pause of a job no longer knows that the job's run has failed in that pause.
    private func restart(afterPauseOfJob absence: Absence, in episode: Story.Episode) -> Double? {
        guard absence.node.role == .job, let pause = absence.pause, let restart = episode.restart else { return nil }
        return restart > pause.upperBound && restart < absence.end ? restart : nil
    }

    /// A node that has no alert when its domain is repaired gets its timeout again. Only an incident proves that Phi saw the repair.
    private func chanceAfterRepair(_ absence: Absence, _ suspicion: Feed.Suspicion, dueAt due: Double) -> Window {
        guard let cause = absence.commonCause, cause.kind != .coincidence, absence.end > cause.repair.upperBound,
            due > cause.repair.lowerBound
        else { return Window(at: 0) }
        let time = suspicion.timeout + max(Promise.usualWait, configuration.waitOfAll ?? 0)
        let isSeen = cause.isMostOfDomain && record.hasCommonIncident(at: cause.repair.lowerBound - Promise.tolerance)
        let earliest = cause.repair.lowerBound + suspicion.timeout + Promise.usualWait
        return Window(isSeen ? earliest : 0, cause.repair.upperBound + time)
    }

    // MARK: The minute

    /// Each second that a node is up removes one second of its earlier silences.
    private func carriedSilence(before absence: Absence) -> Double {
        guard let earlier = carried[absence.node.path] else { return 0 }
        return max(0, earlier.silence - (absence.start - earlier.since))
    }

    /// When the absence stops being mere silence of less than a minute.
    private func endOfMinute(of absence: Absence, carrying silence: Double) -> Double {
        if absence.node.role == .job { return absence.start }
        var ends = [absence.start - silence + Promise.minute]
        ends += absence.reports.prefix(1)
        if let closing = absence.closing { ends.append(closing.at + Promise.graceOfClosing) }
        if absence.endsInNewLife { ends.append(absence.end) }
        return ends.min() ?? absence.start
    }

    /// Until when the stalls of its group delay the alert of a node.
    private func minute(
        endingAt end: Double, of absence: Absence, dueAt due: Window, in episode: Story.Episode
    ) -> Window {
        guard let firstStall = firstStalls[absence.node.group] else { return due }
        let isCertain = firstStall.latest < due.earliest - Promise.tolerance
        let isPossible = firstStall.earliest < due.latest + Promise.longestWaitForDomain
        let isOutage = isInFailedDomain(absence, dueAt: due, in: episode)
        return Window(isCertain && !isOutage ? end : 0, isPossible && !isOutage ? end : 0)
    }

    /// Whether three nodes of a domain are down for as long as the alert may wait for them.
    private func isInFailedDomain(_ absence: Absence, dueAt due: Window, in episode: Story.Episode) -> Bool {
        guard let cause = absence.commonCause, cause.kind != .coincidence else { return false }
        let downNodes = episode.absences.count { other in
            guard other.commonCause == cause, let suspicion = suspicion(in: other) else { return false }
            return suspicion.at < due.earliest && other.end > due.latest + Promise.longestWaitForDomain
        }
        return downNodes >= 3
    }

    /// A stall is an alert that was needless, or would have been.
    private mutating func learn(from absence: Absence, dueAt due: Window, endOfMinute: Double) {
        let end = absence.end
        guard !absence.endsInNewLife, absence.pause == nil, !record.hasCommonIncident(for: absence) else { return }
        guard end > due.earliest - Promise.tolerance, end < endOfMinute + Promise.tolerance else { return }
        let isCertain = end > due.latest + Promise.tolerance && end < endOfMinute - Promise.tolerance
        var first = firstStalls[absence.node.group] ?? Window(at: .infinity)
        first.earliest = min(first.earliest, end)
        if isCertain { first.latest = min(first.latest, end) }
        firstStalls[absence.node.group] = first
    }

    // MARK: Restarts, probes, and domains

    private func addingLastWaits(to due: Window, of absence: Absence, wait: Double, in episode: Story.Episode) -> Window
    {
        // The waits for a probe and for a failing domain run side by side. Three nodes may look like such a domain.
        func latestOpening(ifDueAt due: Double) -> Double {
            let forDomain = episode.nodes.count >= 3 ? Promise.longestWaitForDomain : 0
            return max(due + forDomain, nextProbe(of: absence, after: due + Promise.tolerance) ?? due)
        }
        let earliest = nextProbe(of: absence, after: due.earliest - Promise.tolerance) ?? due.earliest
        let latest = latestOpening(ifDueAt: due.latest)
        guard let restart = episode.restart, restart < latest + Promise.tolerance else {
            return Window(earliest, latest)
        }
        return Window(earliest, max(latest, latestOpening(ifDueAt: restart + min(wait, Promise.usualWait))))
    }

    /// When the wait for a probe ends. Nil unless the node is probed.
    private func nextProbe(of absence: Absence, after time: Double) -> Double? {
        guard absence.node.role == .probed else { return nil }
        let failure = absence.failedProbes.first { $0 >= time }
        return min(failure ?? .infinity, time + Promise.longestWaitForProbe)
    }
}

extension AlertRecord {
    fileprivate func hasCommonIncident(for absence: Absence) -> Bool {
        alerts[absence.node.path, default: []].contains { alert in
            alert.start < absence.end + Promise.tolerance && alert.end > absence.start
                && alert.parts.contains(where: \.isCommon)
        }
    }

    fileprivate func hasCommonIncident(at time: Double) -> Bool {
        alerts.values.joined().contains { $0.end > time && $0.parts.last { $0.start <= time }?.isCommon == true }
    }
}
