/// A broken promise.
struct Fault: CustomStringConvertible {
    enum Kind {
        case late, early, endsEarly, endsLate, tooManyPages, severalPagesForOneCause
        case needlessWarning, missingWarning, unsuspected, wrongForecast, wrongReplay
    }
    let kind: Kind
    let episode: EpisodeKind?
    let text: String

    var description: String { "[\(kind)\(episode.map { " in \($0)" } ?? "")] \(text)" }
}

/// Compares what receivers were told with what they were promised. It shares no code with the product's clock of alerts.
struct Judge {
    private typealias Alert = AlertRecord.Alert

    private static let maxPagesInSeries = 5
    /// Nodes fail together if their suspicions are at most this many seconds apart.
    private static let together = 2.5
    /// The detector suspects any node within this time, unless the node is slow or paused.
    private static let longestTimeToSuspicion = 47.0

    private(set) var faults: [Fault] = []
    let promises: [Promise]
    private let story: Story
    private let record: AlertRecord
    private let tolerance = Promise.tolerance

    init(_ story: Story, suspicions: [String: [Feed.Suspicion]], record: AlertRecord) {
        self.story = story
        self.record = record
        promises = Promises(of: story, suspicions: suspicions, record: record).all
        for promise in promises {
            checkNeverLater(promise)
            checkForecasts(promise)
        }
        for node in WorldNode.all {
            for alert in alerts(of: node) { check(alert, of: node) }
        }
        for episode in story.episodes {
            checkSuspicions(in: episode)
            checkPagesOfNodes(in: episode)
            checkPagesOfCause(in: episode)
        }
    }

    /// - Parameter count: The number of a node's suspicions that have alerted according to a replay.
    mutating func checkReplay(count: (WorldNode) -> Int?) {
        for (node, own) in Dictionary(grouping: promises, by: \.absence.node) {
            let expected = own.count(where: \.mustBeTold)...own.count(where: \.mayBeTold)
            guard let count = count(node), !expected.contains(count) else { continue }
            report(.wrongReplay, in: nil, "a replay counts \(count) alerts instead of \(expected) for \(own)")
        }
    }

    private func alerts(of node: WorldNode) -> [Alert] { record.alerts[node.path] ?? [] }

    private func series(of node: WorldNode, in episode: Story.Episode) -> FailureSeries {
        FailureSeries(
            of: node, in: episode, promises: promises, alerts: alerts(of: node), flaps: story.configuration.flaps)
    }

    private mutating func report(_ kind: Fault.Kind, in episode: Story.Episode?, _ text: String) {
        let restart = episode?.restart.map { "; the observer restarts at \($0.brief)" } ?? ""
        faults.append(Fault(kind: kind, episode: episode?.kind, text: text + restart))
    }

    // MARK: Never later

    private mutating func checkNeverLater(_ promise: Promise) {
        guard promise.mustBeTold else { return }
        let absence = promise.absence
        let alerts = alerts(of: absence.node).filter { $0.end > absence.start && $0.start < promise.episode.end + 300 }
        let due = promise.opening.latest + tolerance
        guard due < absence.end else {
            let isTold = alerts.contains { $0.start <= due && $0.end >= promise.lasted }
            if !isTold { report(.late, in: promise.episode, "no one is told of \(promise); alerts: \(alerts)") }
            return
        }
        for time in unpausedTimes(of: absence, from: due)
        where !alerts.contains(where: { $0.start <= time.lowerBound && $0.end >= time.upperBound }) {
            report(.late, in: promise.episode, "an alert is missing for \(promise); alerts: \(alerts)")
        }
    }

    private func unpausedTimes(of absence: Absence, from start: Double) -> [Range<Double>] {
        var bounds = [(start, absence.end)]
        if let pause = absence.pause {
            let before = (start, min(absence.end, pause.lowerBound))
            let after = (max(start, pause.upperBound + tolerance), absence.end)
            bounds = [before, after]
        }
        return bounds.filter { $0 < $1 }.map { $0..<$1 }
    }

    // MARK: Never earlier

    private mutating func check(_ alert: Alert, of node: WorldNode) {
        let own = promises.filter { $0.absence.node == node && $0.suspicion.at <= alert.start }
        guard let promise = own.last(where: { justifies($0, alert) }) else {
            let text = own.last.map { "\($0)" } ?? "\(node.path), which was never suspected"
            return report(.early, in: own.last?.episode, "the alert \(alert) has no reason in \(text)")
        }
        checkStraggler(alert, promise)
        checkEnd(of: alert, promise)
    }

    private func justifies(_ promise: Promise, _ alert: Alert) -> Bool {
        let absence = promise.absence
        if let pause = absence.pause, alert.start > pause.lowerBound + tolerance,
            alert.start < pause.upperBound - Promise.precision
        {
            return false
        }
        if alert.start > absence.end + tolerance {
            let isProven = promise.provesFailure || promise.loop != nil
            return isProven && promise.mayBeTold && alert.start <= promise.opening.latest + tolerance
        }
        return alert.start >= promise.earliestOpening - Promise.precision || isTakenIn(promise, by: alert.parts[0])
    }

    /// A common incident may name a node before its own alert is due, once any of its nodes has outlasted its wait.
    private func isTakenIn(_ promise: Promise, by part: Alert.Part) -> Bool {
        guard part.isCommon else { return false }
        // Nodes that share only the moment never shorten each other's minute.
        let isInMinute = promise.earliestOpening > max(promise.lasted, part.start + Self.together)
        if promise.absence.commonCause?.kind == .coincidence, isInMinute { return false }
        if story.configuration.hasLongerWait(promise.absence.node) {
            return part.start >= promise.lasted - Promise.precision
        }
        return promises.contains {
            $0.episode.start == promise.episode.start && $0.lasted - Promise.precision <= part.start
        }
    }

    /// After a repair, a node of the incident has its timeout and 10 s, before it pages for a reason of its own.
    private mutating func checkStraggler(_ alert: Alert, _ promise: Promise) {
        guard let cause = promise.absence.commonCause, cause.kind != .coincidence, !promise.episode.kind.isSeries,
            let common = alert.parts.last(where: { $0.start < cause.repair.lowerBound }), common.isCommon,
            let next = alert.parts.first(where: { $0.start >= cause.repair.lowerBound })
        else { return }
        guard next.start < cause.repair.lowerBound + promise.suspicion.timeout + Promise.usualWait - tolerance else {
            return
        }
        report(.early, in: promise.episode, "a straggler pages too soon in \(alert): \(promise)")
    }

    // MARK: The end

    private mutating func checkEnd(of alert: Alert, _ promise: Promise) {
        let node = promise.absence.node
        if let pause = promise.absence.pause, alert.start < pause.upperBound - Promise.precision,
            pause.lowerBound < promise.absence.end
        {
            guard abs(alert.end - pause.lowerBound) > tolerance else { return }
            let kind: Fault.Kind = alert.end < pause.lowerBound ? .endsEarly : .endsLate
            return report(kind, in: promise.episode, "the pause should end \(alert): \(promise)")
        }
        let series = series(of: node, in: promise.episode)
        let last = series.lastFailure(at: alert.end - tolerance) ?? promise.absence
        var end = series.end(after: last)
        let delivered = alert.start + Promise.timeToDeliver
        if alert.start >= promise.absence.end {
            end = end.notBefore(Promise.Window(promise.provesFailure ? delivered : 0, delivered))
        }
        let text = "\(alert) should end \(end.earliest.brief)–\(end.latest.brief), after \(last)"
        if alert.end < end.earliest - Promise.precision { report(.endsEarly, in: promise.episode, text) }
        if alert.end > end.latest + tolerance { report(.endsLate, in: promise.episode, text) }
    }

    // MARK: Pages

    private func pages(in episode: Story.Episode) -> [AlertRecord.Page] {
        record.pages.filter { $0.at > episode.start && $0.at < episode.end + 300 }
    }

    private func describe(_ pages: [AlertRecord.Page]) -> [String] {
        pages.map { "\($0.incident.kind) \($0.incident.subject) at \($0.at.brief)" }
    }

    private mutating func checkPagesOfNodes(in episode: Story.Episode) {
        for node in episode.nodes.sorted(by: { $0.path < $1.path }) {
            let pages = pages(in: episode).filter { $0.incident.nodes.contains(node.path) }
            if pages.count > Self.maxPagesInSeries {
                report(.tooManyPages, in: episode, "\(node.path) pages \(describe(pages))")
            }
            let series = series(of: node, in: episode)
            for page in pages where page.incident.kind == .unstable && !series.mayFlap(at: page.at) {
                report(.needlessWarning, in: episode, "\(node.path) does not flap: \(describe([page]))")
            }
            // A node with a long wait of its own may be steady again before its warning is due.
            guard let fifth = series.fifthFailure, !story.configuration.hasLongerWait(node) else { continue }
            let due = fifth.end + (story.configuration.statedWait(of: node) ?? Promise.usualWait)
            let hasAlert = alerts(of: node).contains { $0.start > episode.start && $0.start <= due + tolerance }
            if !hasAlert, !pages.contains(where: { $0.at <= due + tolerance }) {
                report(.missingWarning, in: episode, "no one is told of the fifth failure, \(fifth)")
            }
        }
    }

    /// Three nodes that fail together are one page. Nodes that share only the moment must also be due together.
    private mutating func checkPagesOfCause(in episode: Story.Episode) {
        guard let cause = episode.absences[0].commonCause else { return }
        let struck = promises.filter { $0.absence.commonCause == cause && $0.absence.start < cause.start + 1 }
        let times =
            cause.kind == .coincidence
            ? struck.flatMap { [$0.opening.earliest, $0.opening.latest - Promise.longestWaitForDomain] }
            : struck.map(\.suspicion.at)
        guard struck.count >= 3, let first = times.min(), let last = times.max(), last - first <= Self.together else {
            return
        }
        let paths = Set(struck.map(\.absence.node.path))
        let pages = pages(in: episode).filter {
            $0.at < cause.repair.lowerBound && !paths.isDisjoint(with: $0.incident.nodes)
        }
        guard pages.count > 1 else { return }
        report(.severalPagesForOneCause, in: episode, "\(describe(pages)) for \(struck)")
    }

    // MARK: What the detector and the forecast say

    /// An absence without a suspicion has no promise. So a long one must not escape the other checks in that way.
    private mutating func checkSuspicions(in episode: Story.Episode) {
        for absence in episode.absences where absence.pause == nil && absence.node.interval == 1 {
            guard absence.end - absence.start > Self.longestTimeToSuspicion else { continue }
            if promises.contains(where: { $0.absence.node == absence.node && $0.absence.start == absence.start }) {
                continue
            }
            report(.unsuspected, in: episode, "\(absence)")
        }
    }

    /// A forecast assumes that nothing but silence follows. It names the wait for a probe in words, and knows no failing domain.
    private mutating func checkForecasts(_ promise: Promise) {
        let absence = promise.absence
        guard absence.node.role != .probed, promise.episode.nodes.count == 1,
            let alert = alerts(of: absence.node).first(where: { $0.end > promise.suspicion.at }),
            alert.start < absence.end
        else { return }
        let news =
            absence.reports
            + [absence.closing?.at, absence.pause?.upperBound, promise.episode.restart].compactMap { $0 }
        let lastNews = max(promise.suspicion.at, news.filter { $0 <= alert.start + tolerance }.max() ?? 0)
        let wrong = record.forecasts[absence.node.path]?.first { forecast in
            forecast.at > lastNews + tolerance && forecast.at < alert.start
                && abs((forecast.due ?? .infinity) - alert.start) > tolerance
        }
        guard let wrong else { return }
        let text = "at \(wrong.at.brief) the forecast is \(wrong.due?.brief ?? "none") for \(alert): \(promise)"
        report(.wrongForecast, in: promise.episode, text)
    }
}
