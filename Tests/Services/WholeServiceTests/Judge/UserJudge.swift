import PhiAccrual
import PhiClient
import PhiEvents

@testable import PhiNotifications

struct Complaint: Hashable, CustomStringConvertible {
    enum Kind: Hashable { case untold, deadMember, missingMember, falsePage, endlessPage }

    let kind: Kind
    /// By its place in `Cast.nodes`; nil if it is about no single node.
    let node: Int?
    let second: Int
    let sentence: String

    var description: String { "\(second) s: \(sentence)" }
}

/// Knows what has truly happened, and asks what a user would ask. It knows none of Phi's rules.
///
/// 1. Was a person told of each node that has been away for most of ten minutes?
/// 2. Did the view of members lose the dead, or say that it was stale?
/// 3. Was each page for a real trouble, and did it end after the trouble?
struct UserJudge {
    /// What is wrong with each part in one second.
    struct Truth {
        /// By node.
        let own: [Fault.Kind?]
        let ofCarriers: [Fault.Kind?]
        let detector: Fault.Kind?
        let isReceiverUp: Bool
    }
    private struct Record {
        /// The seconds of the last ten minutes in which it was away without an excuse, and someone could have been told.
        var absences: [Int] = []
        var lastTold = Int.min
        var lastWarned = Int.min
        /// The seconds of its last five absences, the oldest first.
        var lastAbsences: [ClosedRange<Int>] = []
        /// Whether its present absence is only a silence, in which it has stayed a member.
        var isOnlySlow = true
        /// The longest that an operator has given it, in seconds.
        var chosenTimeout = 0
        var lastTrouble = Int.min
        /// For how many seconds a live view has had it as a member in its present silence.
        var timeAsDeadMember = 0
        var isMember = false
        /// Once it is forgotten, for how many seconds it must still be heard in a row until a detector knows it again.
        var timeToBeKnown = 0
        var hasLastRunFailed = false
        var lostReportsInRow = 0
        var stopsInRow = 0
        var lastStop = Int.min
        var pausedUntil = 0
        /// The pause that an operator knows to be in effect.
        var confirmedPause = 0..<0
        /// An operator has forgotten it, and it has not been back since.
        var isForgotten = false
        /// Its stop was excused, and no one can have heard it since.
        var isScaledDown = false
    }

    private static let window = 600
    private static let excusedStops = 4
    /// A running node repeats its name after so many seconds.
    private static let timeToAnnounce = 10
    /// A user waits so long for a view to change, in seconds.
    private static let patience = 60

    private var records = Array(repeating: Record(), count: Cast.nodes.count)
    /// By the id of the incident.
    private var pages: [String: (message: Message, nodes: [Int])] = [:]
    private var seenPages: Set<String> = []
    private var isViewLive = false
    private var lastDetectorTrouble = Int.min
    /// The longest timeout that a node may have, by the manual or by an operator's tuning, in seconds.
    private var longestTimeout = 15
    /// The longest `incidents.after` that an operator has chosen, in seconds.
    private var toleratedAbsence = 10
    private(set) var complaints: [Complaint] = []

    // MARK: What happens

    mutating func noteRun(of job: Int, hasSucceeded: Bool) { records[job].hasLastRunFailed = !hasSucceeded }

    mutating func noteReport(of job: Int, isDelivered: Bool) {
        if isDelivered { records[job].isForgotten = false }
        records[job].lostReportsInRow = isDelivered ? 0 : records[job].lostReportsInRow + 1
    }

    mutating func note(_ command: Command) {
        switch command.kind {
        case .pause(let part, let seconds, _):
            for node in Cast.indices(of: part) {
                records[node].pausedUntil = max(records[node].pausedUntil, command.second + seconds + 1)
                // It may replace a longer one.
                records[node].confirmedPause = 0..<0
            }
        case .forget(let node):
            records[node].isForgotten = true
            records[node].absences = []
            records[node].stopsInRow = 0
            records[node].timeToBeKnown = Self.timeToAnnounce
            records[node].confirmedPause = 0..<0
        case .reload(let after): toleratedAbsence = max(toleratedAbsence, after)
        case .tune(let group, let timeout):
            longestTimeout = max(longestTimeout, timeout)
            for node in Cast.indices(of: .group(group)) {
                records[node].chosenTimeout = max(records[node].chosenTimeout, timeout)
            }
        }
    }

    mutating func noteConfirmation(of command: Command) {
        guard case .pause(let part, let seconds, _) = command.kind else { return }
        for node in Cast.indices(of: part) where !records[node].isForgotten {
            // The last second includes the instant at which the pause ends.
            records[node].confirmedPause = command.second..<command.second + seconds - 1
        }
    }

    mutating func note(_ changes: [MemberChange]) {
        for change in changes {
            switch change {
            case .joined(let member): records[Self.index(of: "\(member.group)/\(member.node)")].isMember = true
            case .lost(let member, _): records[Self.index(of: "\(member.group)/\(member.node)")].isMember = false
            case .live: isViewLive = true
            case .stale: isViewLive = false
            case .updated: break
            }
        }
    }

    mutating func note(_ message: Message, at second: Int) {
        let incident = message.incident
        var nodes = incident.nodes.map(Self.index)
        // A page that names no node is about its group, or about all.
        if nodes.isEmpty { nodes = incident.group.map { Cast.indices(of: .group($0)) } ?? Array(Cast.nodes.indices) }
        pages[incident.id] = message.phase == .ended ? nil : (message, nodes)
        guard message.phase == .firing, seenPages.insert(incident.id).inserted else { return }
        judge(firstPage: message, about: nodes, at: second)
    }

    private static func index(of name: String) -> Int { Cast.nodes.firstIndex { $0.description == name } ?? 0 }

    // MARK: The questions

    mutating func endSecond(_ second: Int, _ truth: Truth) {
        if truth.detector != nil { lastDetectorTrouble = second }
        for page in pages.values where page.message.phase == .firing {
            let isCritical = page.message.incident.severity == "critical"
            for node in page.nodes {
                if isCritical { records[node].lastTold = second } else { records[node].lastWarned = second }
            }
        }
        for node in records.indices {
            let isJob = Cast.ways[node] == .job
            let isAway = isJob ? records[node].hasLastRunFailed : truth.own[node] ?? truth.ofCarriers[node] != nil
            // A job whose reports get lost again and again is not watched.
            let isUnheard = truth.detector == .cut || records[node].lostReportsInRow > 1
            // A failed run is worth a page, also if a detector that hangs reads its report late.
            let isUnread = isJob && truth.detector == .hang && records[node].lastTrouble == second - 1
            if isAway || truth.own[node] != nil || isUnheard || isUnread { records[node].lastTrouble = second }
            if isAway { noteAbsence(of: node, truth, at: second) } else { noteReturn(of: node, at: second) }
            if !isJob { followForgotten(node, isAway: isAway, truth) }
            let isExcused = isExcused(node, truth, at: second)
            if isAway, !isExcused, truth.detector == nil, truth.isReceiverUp { judge(absenceOf: node, at: second) }
            if !isJob { judge(memberNumber: node, isAway: isAway, at: second) }
        }
    }

    mutating func finish() {
        let end = Story.length
        for page in pages.values where page.nodes.allSatisfy({ records[$0].lastTrouble < end - Self.window }) {
            complain(.endlessPage, nil, at: end, "the page \"\(page.message.incident.summary)\" has not ended")
        }
        for node in records.indices where Cast.ways[node] != .job && records[node].lastTrouble < end - Self.patience {
            if !records[node].isMember || !isViewLive {
                complain(.missingMember, node, at: end, "is up, and is no member")
            }
        }
    }

    /// A forgotten node is known again when it starts, or has run for long enough to say its name and to show its rhythm.
    private mutating func followForgotten(_ node: Int, isAway: Bool, _ truth: Truth) {
        guard records[node].isForgotten else { return }
        if isAway {
            let willStart = Cast.ways[node] != .probed && [.crash, .stop].contains(truth.own[node])
            records[node].timeToBeKnown = willStart ? 1 : Self.timeToAnnounce
        } else if truth.detector == nil {
            records[node].timeToBeKnown -= 1
            records[node].isForgotten = records[node].timeToBeKnown > 0
        }
    }

    /// A pause, finished work, and a scale-down are excuses. So is a stop, four times in a row.
    private mutating func isExcused(_ node: Int, _ truth: Truth, at second: Int) -> Bool {
        let isStopped = truth.own[node] == .stop && Cast.ways[node] != .job && Cast.ways[node] != .probed
        if isStopped {
            if records[node].lastStop < second - Self.window / 2 { records[node].stopsInRow = 0 }
            if records[node].lastStop < second - 1, !records[node].isScaledDown { records[node].stopsInRow += 1 }
            records[node].lastStop = second
        } else if records[node].lastStop == second - 1, second < records[node].pausedUntil {
            // The pause has excused this stop, so it is none of the four.
            records[node].stopsInRow -= 1
        }
        if second < records[node].pausedUntil || records[node].isForgotten || truth.own[node] == .finish { return true }
        guard isStopped else { return records[node].isScaledDown }
        // Until it is back, a node that has mostly been up may have been scaled down.
        let earlier = records[node].lastAbsences.dropLast()
        let span = (records[node].lastAbsences.last?.lowerBound ?? second) - (earlier.first?.lowerBound ?? second)
        if records[node].stopsInRow > Self.excusedStops, 2 * earlier.reduce(0, { $0 + $1.count - 1 }) > span {
            return false
        }
        // A group that is stopped as a whole has not been scaled down. But an operator may have paused it, or a node of it.
        let group = Cast.indices(of: .group(Cast.nodes[node].group))
        if group.contains(where: { truth.own[$0] != .stop }) { records[node].isScaledDown = true }
        return records[node].isScaledDown || group.contains { second < records[$0].pausedUntil }
    }

    /// A slow node is no failure while it stays within its timeout.
    private mutating func noteReturn(of node: Int, at second: Int) {
        records[node].isScaledDown = false
        guard let last = records[node].lastAbsences.last, last.upperBound == second - 1 else { return }
        if records[node].isOnlySlow, last.count <= longestTimeout {
            records[node].absences.removeAll(where: last.contains)
        }
        records[node].isOnlySlow = true
    }

    private mutating func noteAbsence(of node: Int, _ truth: Truth, at second: Int) {
        var absences = records[node].lastAbsences
        let start = absences.last?.upperBound == second - 1 ? absences.removeLast().lowerBound : second
        records[node].lastAbsences = absences.suffix(4) + [start...second]
        let isSilence = [.hang, .cut].contains(truth.own[node] ?? truth.ofCarriers[node]) || Cast.ways[node] == .probed
        // The node itself is well, and an operator has said that it may be unheard for so long.
        let isAllowed = truth.own[node] == nil && second - start < records[node].chosenTimeout
        let isHeld = !isViewLive && lastDetectorTrouble < second - Self.patience
        if !(isSilence || isAllowed) || !records[node].isMember || isHeld { records[node].isOnlySlow = false }
    }

    /// A warning is enough for a node whose absences are only moments, or that is up about as much as it is away.
    /// Heartbeats show the length of an absence only to within a second.
    private func needsOnlyWarning(_ node: Int) -> Bool {
        let absences = records[node].lastAbsences
        guard absences.count == 5 else { return false }
        let away = absences.reduce(0) { $0 + $1.count - 1 }
        return away < toleratedAbsence || 2 * away <= absences[4].upperBound - absences[0].lowerBound
    }

    private mutating func judge(absenceOf node: Int, at second: Int) {
        records[node].absences.append(second)
        if records[node].absences[0] <= second - Self.window {
            records[node].absences.removeAll { $0 <= second - Self.window }
        }
        guard 2 * records[node].absences.count > Self.window, records[node].lastTold < records[node].absences[0] else {
            return
        }
        if records[node].lastWarned >= records[node].absences[0], needsOnlyWarning(node) { return }
        complain(.untold, node, at: second, "has been away for most of ten minutes, and no one was paged")
    }

    private mutating func judge(memberNumber node: Int, isAway: Bool, at second: Int) {
        guard isAway, records[node].isMember else { return records[node].timeAsDeadMember = 0 }
        if isViewLive { records[node].timeAsDeadMember += 1 }
        guard records[node].timeAsDeadMember > Self.patience else { return }
        complain(.deadMember, node, at: second, "has been dead for a minute, and is a member of a live view")
    }

    private mutating func judge(firstPage message: Message, about nodes: [Int], at second: Int) {
        let incident = message.incident
        let began = Int((incident.began.unixNanoseconds - SimulatedClock.wallOffset) / 1_000_000_000) - 3600
        let page = "the page \"\(incident.summary)\""
        // The pings of jobs get lost while the detector is away.
        let mayHaveLostPings = lastDetectorTrouble >= began - 2 * StoryWorld.jobPeriod
        let troubled = nodes.filter { records[$0].lastTrouble >= began - Self.patience }
        if incident.nodes.isEmpty {
            if troubled.isEmpty, !mayHaveLostPings { complain(.falsePage, nil, at: second, "\(page) has no cause") }
            return
        }
        for node in nodes where !troubled.contains(node) {
            complain(.falsePage, node, at: second, "was well, and is in \(page)")
        }
        if nodes.allSatisfy({
            records[$0].confirmedPause.contains(began) && records[$0].confirmedPause.contains(second)
        }) {
            complain(.falsePage, nodes[0], at: second, "is paused, and is in \(page)")
        }
    }

    /// Once for each node and kind.
    private mutating func complain(_ kind: Complaint.Kind, _ node: Int?, at second: Int, _ text: String) {
        guard !complaints.contains(where: { $0.kind == kind && $0.node == node }) else { return }
        let sentence = node.map { "\(Cast.nodes[$0]) \(text)" } ?? text
        complaints.append(Complaint(kind: kind, node: node, second: second, sentence: sentence))
    }
}
