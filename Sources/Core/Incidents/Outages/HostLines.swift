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
    mutating func noteHost(in notice: NoticeMessage) {
        switch notice.meaning {
        case .host(let answers):
            let text = String(notice.explanation.unicodeScalars.prefix(HostLines.maxLength)).escapingControls
            set(HostLines.Line(answer: HostAnswer(answers: answers, explanation: text), at: notice.place.at), by: notice)
        case .heardAgain, .carrierHeard: set(nil, by: notice)
        case .connectionClosed:
            // The process no longer hangs. The connection to a silent machine closes too, which says nothing new.
            if let slot = slot(in: notice), fleet.hosts.ofNodes[slot]?.answer.answers == true { set(nil, by: notice) }
        default: break
        }
    }

    private func slot(in notice: NoticeMessage) -> Slot? { EventMessage.notice(notice).node.flatMap { fleet.slots[$0] } }

    private mutating func set(_ line: HostLines.Line?, by notice: NoticeMessage) {
        if let slot = slot(in: notice) {
            guard line != nil || fleet.hosts.ofNodes[slot] != nil else { return }
            fleet.hosts.ofNodes[slot] = line
            outages.noteChange(of: slot)
        } else if let name = notice.carrier, let carrier = Carrier(writtenAs: name) {
            if fleet.hosts.ofCarriers.count >= HostLines.maxCarriers { fleet.hosts.ofCarriers = [:] }
            fleet.hosts.ofCarriers[name] = line
            let cause = Outage.Cause.domain(.carrier(carrier))
            if line != nil, outages.table.outages[cause] != nil { outages.table.changed.insert(cause) }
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
