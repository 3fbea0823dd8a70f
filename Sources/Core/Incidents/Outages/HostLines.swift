import PhiAccrual

/// What the notices `host-answers` and `host-silent` have said. It adds a line to incidents, and decides nothing.
///
/// A notice may come before the suspicion that counts, if that is one of a later level or of a cluster.
struct HostLines: Sendable {
    fileprivate struct Line {
        let answer: HostAnswer
        let at: Timestamp
    }
    fileprivate static let maxCarriers = 1000
    fileprivate static let maxLength = 300

    fileprivate var ofNodes: [Fleet.Slot: Line] = [:]
    /// By the `description` of the carrier.
    fileprivate var ofCarriers: [String: Line] = [:]
    /// The incidents whose line may be out of date.
    fileprivate var outdated: Set<Subject> = []
    /// When to bring them up to date. The notices of a second are taken together, because an incident may have very many nodes.
    private(set) var due: Instant?

    fileprivate mutating func noteChange(in subject: Subject, at now: Instant) {
        outdated.insert(subject)
        due = due ?? now + .seconds(1)
    }

    mutating func dequeueOutdated(at now: Instant) -> [Subject] {
        guard let time = due, time <= now else { return [] }
        due = nil
        return exchange(&outdated, with: []).sorted()
    }

    mutating func forget(_ slot: Fleet.Slot) { ofNodes[slot] = nil }

    /// Drops a line that is about an earlier silence of the node.
    mutating func note(_ suspicion: NodeVerdict, of slot: Fleet.Slot) {
        if let line = ofNodes[slot], line.at < suspicion.lastHeard ?? suspicion.since { forget(slot) }
    }
}

extension Fleet {
    /// What is known about the machine of a suspected node, or of the carrier with which it has fallen silent.
    func host(of slot: Slot) -> HostAnswer? {
        guard self[slot].isSuspected else { return nil }
        guard let carrier = silentCarrier(of: slot) else { return hosts.ofNodes[slot]?.answer }
        let lastHeard = self[slot].since.earlier(by: .nanoseconds(self[slot].timeout))
        return hosts.ofCarriers[carrier.description].flatMap { $0.at >= lastHeard ? $0.answer : nil }
    }
}

extension NodeTroubles {
    /// Give it each notice. Some of them end what an earlier one has said.
    mutating func noteHost(in notice: NoticeMessage, at now: Instant) {
        switch notice.meaning {
        case .host(let answers):
            let text = String(notice.explanation.unicodeScalars.prefix(HostLines.maxLength)).escapingControls
            let answer = HostAnswer(answers: answers, explanation: text)
            set(HostLines.Line(answer: answer, at: notice.place.at), by: notice, at: now)
        case .heardAgain, .carrierHeard: set(nil, by: notice, at: now)
        case .connectionClosed:
            // The process no longer hangs. The connection to a silent machine closes too, which says nothing new.
            guard let slot = slot(in: notice), fleet.hosts.ofNodes[slot]?.answer.answers == true else { return }
            set(nil, by: notice, at: now)
        default: break
        }
    }

    private func slot(in notice: NoticeMessage) -> Slot? {
        EventMessage.notice(notice).node.flatMap { fleet.slots[$0] }
    }

    private mutating func set(_ line: HostLines.Line?, by notice: NoticeMessage, at now: Instant) {
        if let slot = slot(in: notice) {
            guard line != nil || fleet.hosts.ofNodes[slot] != nil else { return }
            fleet.hosts.ofNodes[slot] = line
            if let cause = outages.table.causes[slot] { fleet.hosts.noteChange(in: cause.subject, at: now) }
        } else if let name = notice.carrier, let carrier = Carrier(writtenAs: name) {
            if fleet.hosts.ofCarriers.count >= HostLines.maxCarriers { fleet.hosts.ofCarriers = [:] }
            fleet.hosts.ofCarriers[name] = line
            let cause = Outage.Cause.domain(.carrier(carrier))
            if outages.table.outages[cause] != nil { fleet.hosts.noteChange(in: cause.subject, at: now) }
        }
    }
}

extension [IncidentState.Member] {
    /// One sentence about the machines of these nodes; nil if none was asked.
    var hostLine: String? {
        if let root = first(where: \.isInSummary) { return root.host?.explanation }
        let asked = compactMap(\.host)
        guard let first = asked.first else { return nil }
        if asked.count == count, asked.allSatisfy({ $0 == first }) { return first.explanation }
        let answering = asked.count(where: \.answers)
        return "Phi asked the machines of \(counted(asked.count, "node")), or their proxies: "
            + "\(answering) answered, and \(asked.count - answering) did not."
    }
}
