import PhiAccrual
import PhiIncidents
import PhiRequests

/// Compares the incidents with what each receiver has acknowledged, and says what to send next.
///
/// It has no clock and sends nothing. For each of its `keys`, ask `next`, send the delivery, and pass the outcome to `finish`.
struct Reconciler: Sendable {
    enum Turn: Hashable, Sendable {
        case send(Delivery)
        /// Ask again then, or after the next input. Nil: only after an input.
        case wait(until: Instant?)
    }

    /// The keys of the receivers in the configuration, in its order.
    private var configured: [String] = []
    /// Until when each removed receiver may be sent its ends.
    private var leaving: [String: Instant] = [:]
    private var outboxes: [String: Outbox] = [:]
    /// By id. Nil until the first complete list, since restored incidents may have ended.
    private var open: [String: OpenIncident]?
    /// Each message names it, so none is sent until it is known.
    var origin: Origin?
    /// Whether the log last said that incidents reach no one.
    private var wasCutOff = false
    private var random: SplitMix64
    /// Whether `saved` has changed since this was reset.
    var isUnsaved = false
    /// Nil unless it is a detector of a cluster.
    private var duty: AlertDuty?

    private static let timeToLeave = Duration.seconds(600)

    init(
        _ receivers: [Receiver], restoring saved: SavedLedgers = SavedLedgers(), isInCluster: Bool = false,
        seed: UInt64, at now: Instant
    ) {
        random = SplitMix64(seed: seed)
        configure(receivers, at: now)
        restore(saved, at: now)
        if isInCluster { duty = AlertDuty(restored: alertedIncidents) }
    }

    private mutating func restore(_ saved: SavedLedgers, at now: Instant) {
        let receivers = configured.compactMap { outboxes[$0]?.receiver }
        for (key, records) in saved.receivers.sorted(by: { $0.key < $1.key }) {
            guard let successor = receivers.successor(of: key, formerRoles: saved.roles) else { continue }
            pass(records, from: key, to: successor, at: now)
        }
    }

    /// A new address may be the old one with a new token, so it gets the ends. It may also know nothing, so it gets the open alerts.
    private mutating func pass(_ records: [AlertRecord], from key: String, to successor: String, at now: Instant) {
        let isSameAddress = outboxes[successor]?.receiver.hasDestination(of: key) == true
        outboxes[successor]?.ledger.restore(isSameAddress ? records : records.map(\.atNewAddress), at: now)
    }

    var keys: [String] { configured + leaving.keys.sorted() }
    var statuses: [ReceiverStatus] {
        configured.compactMap { outboxes[$0] }.map { outbox in
            var status = outbox.status
            if origin?.isPageLocal == true, outbox.traits.getsIncidents { status.lacksLink = true }
            return status
        }
    }
    /// For the state folder. The alerts of a cluster are kept in etcd instead.
    var saved: SavedLedgers { duty.map { ledgers.filter($0.isOwn) } ?? ledgers }
    private var alertedIncidents: Set<String> { Set(outboxes.values.flatMap(\.ledger.incidentIDs)) }
    private var ledgers: SavedLedgers {
        let kept = outboxes.filter { leaving[$0.key] == nil }
        return SavedLedgers(receivers: kept.mapValues(\.ledger.saved), roles: kept.mapValues(\.receiver.role))
    }

    /// The incidents with their receipts, as far as it knows them.
    /// - Parameter ofSender: In a cluster, what its sender has last shared.
    func addingReceipts(to incidents: [Incident], ofSender: SharedAlerts?) -> [Incident] {
        let shared = duty?.role == .standby ? ofSender : nil
        var book = ReceiptBook()
        for key in configured {
            guard let outbox = outboxes[key], outbox.traits.getsIncidents else { continue }
            book.add(
                outbox, ofSender: shared?.ledgers.receivers[key] ?? [],
                failsAtSender: shared?.failing?.contains(key) == true)
        }
        guard !book.isEmpty else { return incidents }
        return incidents.map { incident in
            // The sender of the cluster warns of such trouble in its own words.
            guard let open = open?[incident.id], duty?.covers(incident) != true else { return incident }
            var incident = incident
            incident.receipts = book.receipts(of: open)
            incident.unselected = book.unselectedNodes(of: open)
            return incident
        }
    }

    /// Continues after a restart. The alerts of open incidents stay as they are until `update` describes their nodes.
    ///
    /// - Parameters:
    ///   - incidents: All that are open. Others have ended.
    ///   - closed: Those of which it is known how they ended.
    mutating func synchronize(open incidents: [Incident], closed: [Incident] = [], at now: Instant, time: Timestamp) {
        open = [:]
        let withoutNodes = closed + incidents.filter { $0.kind == .blind }
        update(IncidentUpdate(states: withoutNodes.map(IncidentState.init)), at: now, time: time)
        endAll(but: Set(incidents.map(\.id)), at: now, time: time)
    }

    private mutating func endAll(but ids: Set<String>, at now: Instant, time: Timestamp) {
        for key in configured where outboxes[key]?.ledger.endAll(but: ids, at: now, time: time) == true {
            isUnsaved = true
        }
    }

    mutating func update(_ update: IncidentUpdate, at now: Instant, time: Timestamp) {
        let changed = update.states.map(OpenIncident.init)
        for end in update.states where end.incident.ended != nil {
            if let last = open?[end.incident.id] { duty?.noteEnd(end, of: last.state, at: now) }
        }
        for each in changed { open?[each.state.incident.id] = each.state.incident.ended == nil ? each : nil }
        updateLedgers(with: changed, departures: update.departures, at: now, time: time)
    }

    private mutating func updateLedgers(
        with changed: [OpenIncident], departures: [NodeKey: Incident.EndReason], at now: Instant, time: Timestamp
    ) {
        var changed = changed
        if duty != nil {
            let alerted = alertedIncidents
            duty?.forget(allBut: alerted)
            changed = changed.compactMap { duty?.outgoing($0, alerted: alerted, at: now) }
        }
        for key in configured
        where outboxes[key]?.ledger.update(changed, departures: departures, at: now, time: time) == true {
            isUnsaved = true
        }
    }

    /// A receiver that stays keeps what it has acknowledged, and is tried again at once. A new one gets the open incidents, and a
    /// removed one their ends.
    mutating func reload(_ receivers: [Receiver], at now: Instant, time: Timestamp) {
        let (former, roles) = (configured, saved.roles)
        isUnsaved = isUnsaved || !former.isEmpty || !receivers.isEmpty
        configure(receivers, at: now)
        for key in former where !configured.contains(key) {
            guard var outbox = outboxes.removeValue(forKey: key) else { continue }
            if let successor = receivers.successor(of: key, formerRoles: roles) {
                pass(outbox.ledger.saved, from: key, to: successor, at: now)
            } else if leaving.count < Receiver.maxCount {
                outbox.retire(at: now, time: time)
                (outboxes[key], leaving[key]) = (outbox, now + Self.timeToLeave)
            }
        }
        repeatOpenIncidents(at: now, time: time)
    }

    private mutating func repeatOpenIncidents(at now: Instant, time: Timestamp) {
        let oldestFirst = (open ?? [:]).sorted {
            ($0.value.state.incident.began, $0.key) < ($1.value.state.incident.began, $1.key)
        }
        updateLedgers(with: oldestFirst.map(\.value), departures: [:], at: now, time: time)
    }

    private mutating func configure(_ receivers: [Receiver], at now: Instant) {
        configured = receivers.keys
        for (key, receiver) in zip(configured, receivers) {
            outboxes[key, default: Outbox(receiver, at: now)].change(
                to: receiver, selecting: receivers.selection(of: receiver), at: now)
            leaving[key] = nil
        }
    }

    /// Nil if the receiver was removed, and gets nothing more.
    /// - Parameter canJudge: Whether the source of the incidents works.
    mutating func next(for key: String, canJudge: Bool = true, at now: Instant, time: Timestamp) -> Turn? {
        guard let traits = outboxes[key]?.traits else { return nil }
        guard let origin, duty?.isInDoubt != true else { return .wait(until: nil) }
        if let end = leaving[key] {
            guard now < end, outboxes[key]?.ledger.pending != 0,
                let turn = outboxes[key]?.next(from: origin, at: now, time: time)
            else {
                (outboxes[key], leaving[key]) = (nil, nil)
                return nil
            }
            if case .wait(let time) = turn { return .wait(until: min(time ?? end, end)) }
            return turn
        }
        guard open != nil else { return .wait(until: nil) }
        if !traits.getsIncidents, !canJudge || duty?.role == .standby || isCutOff || mayMissFailures {
            return .wait(until: now + .seconds(1))
        }
        let turn = outboxes[key]?.next(from: origin, at: now, time: time)
        if case .send(let delivery) = turn { duty?.note(sending: delivery.messages) }
        return turn
    }

    private var mayMissFailures: Bool {
        let incidents = (open ?? [:]).values.lazy.map(\.state.incident)
        return incidents.contains { $0.hidesFailures && duty?.covers($0) != true }
    }

    /// Whether incidents reach no one, so that the dead man's switch must not be called. There are two such cases:
    ///
    /// - All receivers are away, and messages wait for them.
    /// - An incident is firing, and each receiver that should get it has failed to take it. Other receivers may work, but their
    ///   filters leave this incident out.
    private var isCutOff: Bool {
        let all = configured.compactMap { outboxes[$0] }.filter(\.traits.getsIncidents)
        if all.allSatisfy(\.isAway), all.contains(where: \.ledger.hasAcceptableMessages) { return true }
        guard all.contains(where: { $0.isAway || $0.ledger.hasFailedPages }) else { return false }
        let hasFailedEverywhere = Dictionary(all.flatMap { $0.ledger.firingIncidents(isAway: $0.isAway) }) { $0 && $1 }
        return hasFailedEverywhere.values.contains(true)
    }

    /// - Returns: What there is to log.
    mutating func finish(
        _ delivery: Delivery, for key: String, with outcome: Outcome, at now: Instant, time: Timestamp
    ) -> [LogEntry] {
        guard let before = outboxes[key]?.status else { return [] }
        let jitter = Double.random(in: 0.75...1, using: &random)
        if outboxes[key]?.finish(delivery, with: outcome, jitter: jitter, at: now, time: time) == true {
            isUnsaved = true
        }
        var entries: [LogEntry] = []
        if let dropped = outboxes[key]?.dequeueDropped(), dropped > 0 {
            let incidents = counted(dropped, "ended incident")
            entries.append(
                LogEntry(
                    "receiver \(before.name) is too far behind, or refuses old messages: \(incidents) dropped",
                    isProblem: true))
        }
        let failure = outboxes[key]?.status.failure
        // The other detectors of a cluster show which receivers fail.
        if duty != nil, (failure == nil) != (before.failure == nil) { isUnsaved = true }
        if let failure, before.failure == nil {
            entries.append(LogEntry("receiver \(before.name) fails: \(failure)", isProblem: true))
        } else if failure == nil, before.failure != nil {
            entries.append(LogEntry("receiver \(before.name) works again", isProblem: false))
        }
        return entries + noteCutOff()
    }

    private mutating func noteCutOff() -> [LogEntry] {
        guard outboxes.values.contains(where: { !$0.traits.getsIncidents }), isCutOff != wasCutOff else { return [] }
        wasCutOff.toggle()
        let sentence =
            wasCutOff
            ? "incidents wait and no receiver accepts them, so the calls of alive stop"
            : "incidents are delivered again, so alive is called"
        return [LogEntry(sentence, isProblem: wasCutOff)]
    }
}

// MARK: In a cluster

extension Reconciler {
    /// Nothing is sent until the next `assume`.
    mutating func doubtRole() { duty?.isInDoubt = true }

    /// - Parameter isCovered: As `AlertDuty.isCovered`.
    mutating func note(isCovered: Bool, at now: Instant, time: Timestamp) {
        let wasCovered = duty?.isCovered == true
        duty?.isCovered = isCovered
        if wasCovered, !isCovered { repeatOpenIncidents(at: now, time: time) }
    }

    /// - Parameters:
    ///   - role: Nil while it is not known.
    ///   - inheritance: The last `shared` of any detector; empty if there is none.
    mutating func assume(_ role: SendingRole?, inheritance: [UInt8], at now: Instant, time: Timestamp) {
        duty?.isInDoubt = role == nil
        guard let role, let former = duty, role != former.role, let open else { return }
        isUnsaved = true
        duty?.change(to: role)
        guard role != .standby else {
            for key in configured { outboxes[key]?.standBy(at: now) { !former.isOwn($0) } }
            return
        }
        let nothing = SharedAlerts(at: Timestamp(unixNanoseconds: .min), ledgers: SavedLedgers())
        var shared = (try? WireJSON.decode(SharedAlerts.self, from: inheritance)) ?? nothing
        guard former.role == .standby || shared.at > former.includedUntil else { return }
        shared.ledgers.stateTopicsInKeys()
        // Where a receiver knows alerts by keys, an own alert about the same topic has replaced the inherited one. Other receivers
        // have seen two incidents, and need the end of both.
        let firing = Set(ledgers.receivers.values.joined().filter { $0.end == nil }.map { Alert.Topic($0.incident) })
        let distinct = shared.ledgers.receivers.mapValues { records in
            records.filter { !firing.contains(Alert.Topic($0.incident)) || $0.key == nil && $0.acknowledged != nil }
        }
        restore(SavedLedgers(receivers: distinct, roles: shared.ledgers.roles), at: now)
        shared.ledgers = shared.ledgers.filter { !firing.contains(Alert.Topic($0)) }
        // The role goes round while no detector can deliver. Each new sender would otherwise call the dead man's switch.
        for key in configured { outboxes[key]?.ledger.notePendingPagesAsFailed() }
        for state in duty?.inherit(shared, open: open, at: now, time: time) ?? [] {
            updateLedgers(with: [OpenIncident(state)], departures: [:], at: now, time: time)
        }
        repeatOpenIncidents(at: now, time: time)
        endAll(but: Set(open.keys.compactMap { duty?.knownID(of: $0) }), at: now, time: time)
    }

    /// What its successor needs; nil unless it is the sender.
    mutating func shared(at time: Timestamp) -> SharedAlerts? {
        guard duty?.role == .sender else { return nil }
        duty?.includedUntil = time
        var shared = SharedAlerts(at: time, ledgers: ledgers.filter { !$0.isAboutOneDetector })
        shared.ledgers.stateTopicsInKeys()
        let failing = configured.filter { outboxes[$0]?.status.failure != nil }
        shared.failing = failing.isEmpty ? nil : failing
        return shared
    }
}

struct LogEntry: Hashable, Sendable {
    let sentence: String
    let isProblem: Bool
    init(_ sentence: String, isProblem: Bool) { (self.sentence, self.isProblem) = (sentence, isProblem) }
}
