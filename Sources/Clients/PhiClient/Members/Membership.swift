import PhiAccrual
import PhiEvents
import PhiRequests

/// Turns the answers to `members` into joins and losses. Pure. `_core/membership.py` follows it, and has the same test vectors.
///
/// It keeps two tables: which nodes are up according to the detector, and which members the program knows. Events change only the
/// first one, and `reconcile` then makes the second agree with it. So a gap, a lost state, and another detector need no rules of their
/// own: the first table is filled anew. Meanwhile each member is in doubt, and is lost if the detector does not confirm it in time.
package struct Membership: Sendable {
    /// What the detector says about a node.
    private struct Report: Equatable {
        var incarnation: UInt32
        var life: UInt32
        var labels: [String: String]
        /// For how many seconds to wait for the node after the detector has lost its state.
        let timeToReturn: Double
    }
    private struct Entry: Equatable {
        var member: Member
        /// The member's life as the present detector counts it; nil if that is unknown.
        var countedLife: UInt32?
        var timeToReturn: Double

        /// Unlike `Member`, it also compares the labels.
        static func == (a: Entry, b: Entry) -> Bool {
            a.member == b.member && a.member.labels == b.member.labels && a.countedLife == b.countedLife
                && a.timeToReturn == b.timeToReturn
        }

        /// Two lives that began in the same second have one incarnation.
        func isSameLife(as report: Report) -> Bool {
            member.incarnation == report.incarnation && (countedLife ?? report.life) == report.life
        }
    }
    private static let minTimeToReturn = 60.0  // s
    private static let intervalsToReturn = 3.0
    private static let timeOfFirstStep = 300.0  // s

    /// What to ask the detector next.
    package private(set) var query: MembersQuery
    let selection: NodeSelection
    private var reports: [NodeIdentity: Report] = [:]
    private var members: [NodeIdentity: Entry] = [:]
    /// Suspected members whose lives the detector counts differently. They keep their numbers if they join again.
    private var renumbered: [NodeIdentity: Entry] = [:]
    /// The members that the state, as far as it was read, has not confirmed.
    private var unconfirmed: Set<NodeIdentity> = []
    /// The members that a detector without its former state has yet to hear, with their deadlines on `clock`.
    private var awaited: [NodeIdentity: Double] = [:]
    /// Seconds in which a detector has listened. It stands still while the detector is away.
    private var clock = 0.0
    /// Awaited members make the view stale until then. Those that remain send so seldom that the wait is like their usual timeout.
    private var endOfDoubt = 0.0
    /// The header of the last answer.
    package private(set) var lastHeader = MembersPage.Header()
    /// The last `live` or `stale`.
    private var condition: MemberChange?
    private var isDetectorAway = false
    private var changes: [MemberChange] = []

    package init(of selection: NodeSelection, level: String?) {
        self.selection = selection
        query = MembersQuery(level: level, group: selection.groups.onlyName)
    }

    /// The number of entries in all tables.
    package var size: Int { reports.count + members.count + renumbered.count + unconfirmed.count + awaited.count }

    /// Whether both ask the same, and turn all further answers into the same changes.
    package func hasSameFuture(as other: Membership) -> Bool {
        guard selection == other.selection, query == other.query, lastHeader == other.lastHeader else { return false }
        guard condition == other.condition, isDetectorAway == other.isDetectorAway else { return false }
        // The clock began with the first answer, and matters only for the deadlines that it has set.
        guard awaited.isEmpty || (clock == other.clock && endOfDoubt == other.endOfDoubt) else { return false }
        return awaited == other.awaited && unconfirmed == other.unconfirmed && renumbered == other.renumbered
            && members == other.members && reports == other.reports
    }

    /// The member that is the node's present life; nil if the node is no member.
    func member(of node: NodeIdentity) -> Member? { members[node]?.member }

    /// For how many seconds to wait for the node after the detector has lost its state. A node that is no member gets the minimum.
    func timeToReturn(of node: NodeIdentity) -> Double { members[node]?.timeToReturn ?? Self.minTimeToReturn }

    /// No detector has answered. Only the first reason in a row is reported.
    package mutating func noteSilence(_ reason: String) -> [MemberChange] {
        if !exchange(&isDetectorAway, with: true) { report(.stale(reason)) }
        return exchange(&changes, with: [])
    }

    /// Applies the answer to `query`.
    package mutating func apply(_ page: MembersPage) -> [MemberChange] {
        let header = page.header
        let isSameLog = header.epoch == query.epoch
        let listened = isSameLog ? max(0, header.listeningSeconds - lastHeader.listeningSeconds) : 0
        clock += listened
        lastHeader = header
        isDetectorAway = false
        query.epoch = header.epoch
        query.since = header.through
        query.cursor = header.cursor
        if header.isReset { startOver(isSameLog: isSameLog) }
        for event in page.events { apply(event) }
        if header.cursor == nil { giveUp(unconfirmed, because: .forgotten) }
        if !header.more {
            if listened > 0 { giveUp(awaited.filter { $0.value <= clock }.keys, because: .unheard) }
            let isInDoubt = !awaited.isEmpty && clock < endOfDoubt
            let doubt = isInDoubt ? "The detector has not heard some members since it lost its state." : nil
            report((header.stale ?? doubt).map(MemberChange.stale) ?? .live)
        } else if header.isReset, condition == .live {
            report(.stale("Events were missed, so the members are being read again."))
        }
        return exchange(&changes, with: [])
    }

    private mutating func report(_ present: MemberChange) {
        if exchange(&condition, with: present) != present { changes.append(present) }
    }

    private mutating func startOver(isSameLog: Bool) {
        reports = [:]
        renumbered = [:]
        for node in Array(members.keys) {
            if !isSameLog { awaitReturn(of: node) }
            if awaited[node] == nil { unconfirmed.insert(node) }
        }
    }

    private mutating func awaitReturn(of node: NodeIdentity) {
        guard let entry = members[node] else { return }
        members[node]?.countedLife = nil
        unconfirmed.remove(node)
        if awaited[node] == nil { awaited[node] = clock + entry.timeToReturn }
        endOfDoubt = clock + Self.minTimeToReturn
    }

    private mutating func giveUp(_ nodes: some Sequence<NodeIdentity>, because reason: MemberChange.Reason) {
        for node in nodes.sortedByName() {
            reconcile(node, ifGone: reason)
        }
    }

    private mutating func apply(_ event: EventMessage) {
        guard let node = event.node, selection.admits(group: node.group) else { return }
        if case .transition(let transition) = event { return apply(transition, of: node) }
        guard let present = PresentLife(event), var report = reports[node] else { return }
        report.incarnation = present.incarnation ?? report.incarnation
        report.life = present.life ?? report.life
        report.labels = event.labels
        reports[node] = report
        if !isOutdated(report, of: node) { reconcile(node, ifGone: .restarted) }
    }

    private mutating func apply(_ transition: TransitionMessage, of node: NodeIdentity) {
        // The first event of a node has no interval, but it has a timeout if the node announces one.
        let time = transition.expectedSeconds.map { Self.intervalsToReturn * $0 } ?? transition.threshold.seconds
        let report = Report(
            incarnation: transition.incarnation, life: transition.life ?? 0, labels: transition.labels,
            timeToReturn: max(Self.minTimeToReturn, time ?? Self.timeOfFirstStep))
        reports[node] = transition.to.isUp ? report : nil
        if transition.to == .forgotten { renumbered[node] = nil }
        if transition.cause == Evidence.Cause.stateLost.rawValue { return awaitReturn(of: node) }
        if isOutdated(report, of: node) { return }
        let entry = members[node]
        let isOfLaterLife = transition.to != .forgotten && entry?.isSameLife(as: report) == false
        let reason = isOfLaterLife ? .restarted : MemberChange.Reason(description: transition.to.rawValue)
        reconcile(node, ifGone: reason)
        if reason == .suspected, let entry, entry.member.life != report.life { renumbered[node] = entry }
    }

    /// A detector that was restored from a backup, or lags behind the former one, first speaks of earlier lives.
    private func isOutdated(_ report: Report, of node: NodeIdentity) -> Bool {
        awaited[node] != nil && Incarnation.precedes(report.incarnation, members[node]?.member.incarnation ?? 0)
    }

    /// The only place at which members join and are lost.
    private mutating func reconcile(_ node: NodeIdentity, ifGone reason: MemberChange.Reason) {
        unconfirmed.remove(node)
        awaited[node] = nil
        let known = members.removeValue(forKey: node)
        guard let report = reports[node] else {
            if let known { changes.append(.lost(known.member, reason)) }
            return
        }
        let entry = entry(for: report, of: node, after: known ?? renumbered.removeValue(forKey: node))
        let isSelected = selection.contains(group: node.group, node: node.name, labels: report.labels)
        let isSame = known?.member == entry.member
        if let known, !isSame || !isSelected { changes.append(.lost(known.member, isSame ? .relabelled : .restarted)) }
        guard isSelected else { return }
        members[node] = entry
        if !isSame {
            changes.append(.joined(entry.member))
        } else if known?.member.labels != report.labels {
            changes.append(.updated(entry.member))
        }
    }

    private func entry(for report: Report, of node: NodeIdentity, after former: Entry?) -> Entry {
        var life = report.life
        if let former {
            life = former.isSameLife(as: report) ? former.member.life : max(life, former.member.life &+ 1)
        }
        // In a cluster, a new node has the count of one detector at first, and that of the cluster later.
        return Entry(
            member: Member(identity: node, life: life, incarnation: report.incarnation, labels: report.labels),
            countedLife: lastHeader.scope == nil ? report.life : nil, timeToReturn: report.timeToReturn)
    }
}
