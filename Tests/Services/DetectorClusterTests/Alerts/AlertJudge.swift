import PhiEvents

@testable import PhiNotifications

/// Compares the alerts at one receiver with the true state of the fleet. It uses nothing of Phi's own rules.
struct AlertJudge {
    enum Property: String, CaseIterable {
        /// A node that is down for longer than the bound is covered by an open alert, soon after the receiver is back.
        case told = "Told"
        /// An alert ends only if its nodes were heard, left, were paused or forgotten, or are covered by another alert.
        case noEarlyEnd = "No early end"
        /// A receiver hears only of nodes that it selects.
        case noStrangers = "No strangers"
        /// One cause is one page, flapping pages a bounded number of times, and a healthy node pages no one.
        case quiet = "Quiet"
        /// The same id always has the same body.
        case sameBody = "Same body"
    }
    struct Violation {
        let property: Property
        let sentence: String
    }
    /// What the judge needs to know of the installation.
    struct Circumstances {
        var now: Int
        /// Since when all parts of Phi have worked without a restart; nil while one is away.
        var workingSince: Int?
        /// The timeout at the level of incidents, in intervals. That of jobs is always the first one.
        var timeoutIntervals: Int
        /// The `min_trusted` of the group `api`; nil if the installation cannot count its nodes.
        var minimum: Int?
    }
    /// The history of one node, as far as it concerns this receiver. Times are seconds.
    private struct Record {
        /// Since when the node has been silent or failing, and selected, without a pause.
        var owedSince: Int?
        /// Whether that time began with a reported failure, which needs no timeout.
        var beganWithFailure = false
        var lastOwed = Int.min / 2
        var lastSelected = Int.min / 2
        var lastTrouble = Int.min / 2
        var incarnation: UInt32 = 1
        /// Reasons for an end that no end has used up. A message may arrive long after its reason.
        var reasonsToEnd = 0
        /// When it last lost its cover. Several alerts that end in one second need only one reason.
        var lastEnd = Int.min / 2
    }

    /// A hold, `incidents.after`, the wait for a domain, the wait of a change, a back-off, and a chat's rate limit, with some slack.
    static let delay = 35 + 10 + 10 + 30 + 32 + 10 + 8
    /// A receiver that is back gets what is firing within this time, however many other messages wait.
    static let catchingUp = 15
    /// An alert about something that flaps may stay open for so long after the last failure.
    static let calm = 300
    static let firstTimeoutIntervals = 3

    let model: ModelReceiver
    /// The number of alerts that opened about nodes that are down, about groups, and about unstable nodes.
    private(set) var pages = 0
    private(set) var groupPages = 0
    private(set) var unstablePages = 0
    private(set) var violations: [Violation] = []
    private var records: [Record] = []
    /// Since when the group `api` has had at most so many living nodes, by that number.
    private var shortSince: [Int: Int] = [:]
    private var silentMembers: Set<String> = []
    private var lastShortage = Int.min / 2
    /// When the last delay that Phi or the receiver can have built up was over.
    private var lastCaughtUp = 0
    /// Likewise without the receiver's delays.
    private var lastKnownToPhi = 0

    init(_ model: ModelReceiver) { self.model = model }

    /// Call it once a second, after all messages of that second.
    mutating func judge(_ fleet: TrueFleet, _ circumstances: Circumstances) {
        let now = circumstances.now
        let steadySince = max(circumstances.workingSince ?? now, model.failsUntil)
        if now - steadySince > Self.delay { lastCaughtUp = now - Self.delay }
        records += Array(repeating: Record(), count: fleet.nodes.count - records.count)
        for index in records.indices { follow(index, in: fleet, circumstances) }
        followGroup(in: fleet, steadySince: steadySince, circumstances)
        let reusedIDs = model.reusedIDs
        expect(reusedIDs.isEmpty, .sameBody, "\(reusedIDs) have several bodies", at: now)
        if now - (circumstances.workingSince ?? now) > Self.delay { lastKnownToPhi = now - Self.delay }
        for effect in model.dequeueEffects() {
            switch effect {
            case .opened(let alert) where alert.kind == .blind: break
            case .opened(let alert) where alert.kind == .group:
                groupPages += 1
                expect(
                    lastShortage + Self.calm >= lastCaughtUp, .quiet, "the group api has enough nodes, and pages",
                    at: now)
            case .opened(let alert):
                if alert.kind == .unstable { unstablePages += 1 } else { pages += 1 }
                judgeMention(of: alert.nodes, in: fleet, at: now)
            case .added(let nodes): judgeMention(of: nodes, in: fleet, at: now)
            case .ended(let alert): if alert.kind != .group { judgeEnd(of: alert, in: fleet, at: now) }
            }
        }
    }

    mutating func expect(_ isKept: Bool, _ property: Property, _ sentence: @autoclosure () -> String, at now: Int) {
        guard !isKept, !violations.contains(where: { $0.property == property }) else { return }
        violations.append(Violation(property: property, sentence: "\(now) s, \(model.receiver.name): \(sentence())"))
    }

    /// - Parameter labels: By default, those that most detectors have heard.
    private func selects(_ node: TrueFleet.Node, by labels: [String: String]? = nil) -> Bool {
        let labels = labels ?? node.announcedLabels
        let receiver = model.receiver
        return receiver.group ?? node.identity.group == node.identity.group
            && receiver.labels.allSatisfy { labels[$0.key] == $0.value }
    }

    private mutating func follow(_ index: Int, in fleet: TrueFleet, _ circumstances: Circumstances) {
        let (node, now) = (fleet[index], circumstances.now)
        var record = records[index]
        defer { records[index] = record }
        let isSilent = node.hasFailed || now - node.lastHeard >= node.interval
        let isOverdue = node.hasFailed || now - node.lastHeard >= node.interval * Self.firstTimeoutIntervals - 1
        // Phi must know what most detectors have heard. It may know what only one has heard.
        if (isOverdue || node.isFailing) && !node.isRetired || node.incarnation != record.incarnation {
            record.lastTrouble = now
        }
        record.incarnation = node.incarnation
        let isSelected = selects(node)
        if isSelected || selects(node, by: node.labels) { record.lastSelected = now }
        guard isSilent, isSelected, !node.isRetired, node.pausedUntil <= now else {
            if record.owedSince != nil { record.reasonsToEnd += 1 }
            record.owedSince = nil
            if record.lastOwed < lastCaughtUp, !model.covers(node.name) { record.reasonsToEnd = 0 }
            return
        }
        if record.owedSince == nil { record.beganWithFailure = node.hasFailed }
        let since = record.owedSince ?? now
        record.owedSince = since
        record.lastOwed = now
        // A job's timeout has a margin that is learned, and is at most an interval.
        let intervals = node.isJob ? Self.firstTimeoutIntervals + 1 : circumstances.timeoutIntervals
        // After the repair of its rack or its parent, a node gets its timeout once more. A job does only if the detectors have lost it.
        let timeouts = node.isJob && !node.isKnownToSubscriber ? 1 : 2
        let bound = (record.beganWithFailure ? 0 : timeouts * node.interval * intervals) + Self.delay
        guard node.timesHeard >= 4 || node.isKnownToSubscriber,
            now - max(since, circumstances.workingSince ?? now) > bound,
            now - model.failsUntil > Self.catchingUp
        else { return }
        if now - model.failsUntil > bound { record.reasonsToEnd = 0 }
        expect(model.covers(node.name), .told, "no alert covers \(node.name), which is down since \(since) s", at: now)
    }

    private mutating func followGroup(in fleet: TrueFleet, steadySince: Int, _ circumstances: Circumstances) {
        guard let minimum = circumstances.minimum else { return }
        let now = circumstances.now
        let members = fleet.nodes.filter { $0.identity.group == "api" }
        let living = members.count { !$0.isRetired && now - $0.lastHeard < $0.interval }
        // If one node returns soon after another fell silent, Phi counts both until the timeout of the second.
        let silent = Set(members.filter { now - $0.lastHeard >= $0.interval }.map(\.name))
        if !silentMembers.isSubset(of: silent) { shortSince = [:] }
        silentMembers = silent
        if living < minimum { lastShortage = now }
        let isExcused = members.contains { $0.pausedUntil > now } || !members.contains { !$0.isRetired && selects($0) }
        for size in 0..<minimum {
            shortSince[size] = living <= size && !isExcused ? shortSince[size] ?? now : nil
            let slowest = members.map(\.interval).max() ?? 1
            guard let since = shortSince[size],
                now - max(since, steadySince) > slowest * circumstances.timeoutIntervals + Self.delay
            else { continue }
            let isTold = model.alerts.values.contains { $0.groupSize ?? .max <= size }
            expect(isTold, .told, "no alert says that api has only \(size) nodes, as it has since \(since) s", at: now)
        }
    }

    private mutating func judgeMention(of names: Set<String>, in fleet: TrueFleet, at now: Int) {
        for index in names.compactMap(fleet.index).sorted() {
            let record = records[index]
            expect(
                record.lastSelected >= lastCaughtUp, .noStrangers, "it does not select \(fleet[index].name)", at: now)
            // A pager that was away is not woken for what is over.
            let isPager = model.receiver.kind == .pagerduty || model.receiver.kind == .alertmanager
            let present = isPager ? lastKnownToPhi : lastCaughtUp
            expect(record.lastTrouble + Self.calm >= present, .quiet, "\(fleet[index].name) is healthy", at: now)
            // The alert of something that flaps may name a node that is back already. That is a reason for its end.
            if record.owedSince == nil { records[index].reasonsToEnd = max(1, record.reasonsToEnd) }
        }
    }

    private mutating func judgeEnd(of alert: ModelReceiver.Alert, in fleet: TrueFleet, at now: Int) {
        for index in alert.nodes.compactMap(fleet.index).sorted() where !model.covers(fleet[index].name) {
            let record = records[index]
            guard record.lastEnd < now else { continue }
            records[index].lastEnd = now
            let isUnheard = record.owedSince.map { fleet[index].lastReached < $0 } ?? false
            // Phi may know new labels that only one detector has heard.
            let isEarly = isUnheard && record.reasonsToEnd == 0 && selects(fleet[index], by: fleet[index].labels)
            expect(!isEarly, .noEarlyEnd, "the alert for \(fleet[index].name) ends, and the node is down", at: now)
            records[index].reasonsToEnd = max(0, record.reasonsToEnd - 1)
        }
    }
}
