import PhiAccrual
import PhiRequests

/// Takes the role of the cluster's sender if it is free, and passes it on if this detector cannot deliver. Pure.
///
/// No detector can tell a receiver that is down from one that only it cannot reach. So the role goes round until one delivers.
struct SenderRole: Sendable {
    /// What a sender cannot do.
    private struct Trouble: Equatable {
        /// For each receiver that fails, how many messages wait.
        var receivers: [String: Int] = [:]
        var isBehind = false
    }

    /// Each write of the alerts is a revision in etcd, so large ones are written less often.
    private static let alertBytesPerSecond = 50_000
    private static let timeToDeliver = Duration.seconds(10)
    /// How long it keeps the role if all detectors have had the same trouble.
    private static let timeAfterRound = Duration.seconds(60)
    /// In this time, the detector stops sending, and reports its last acknowledgements.
    private static let timeToStop = Duration.seconds(2)
    private static let timeOfWarning = Duration.seconds(600)
    /// Stands in for alerts that are too large for etcd. A successor then sends all open incidents again.
    private static let noAlerts = Array("null".utf8)

    /// What the next sender needs, until etcd has it.
    var unsharedAlerts: [UInt8]?
    private var hasReceivers = false
    private var trouble = Trouble()
    private var troubledSince: Instant?
    private var stoppedAt: Instant?
    private var lastHandover: (trouble: Trouble, at: Instant)?
    private var nextAlertWrite = Instant(nanoseconds: .min)

    var isSteppingBack: Bool { stoppedAt != nil }

    func problems(of name: String) -> [String] {
        trouble.receivers.keys.sorted().map { "the receiver \($0) fails at \(name), which sends the alerts" }
    }

    func warning(of member: ClusterMember) -> String? {
        guard !member.isSender, let receivers = lastHandover?.trouble.receivers.keys.sorted(), !receivers.isEmpty else {
            return nil
        }
        return
            "\(member.name) could not deliver to \(receivers.joined(separator: ", ")), so another detector sends the alerts"
    }

    mutating func advance(_ member: ClusterMember, receivers: [ReceiverStatus], isBehind: Bool, to now: Instant) {
        hasReceivers = !receivers.isEmpty
        // A sender whose trouble lasts must not forget that the role has gone round.
        if troubledSince == nil, let last = lastHandover, now - last.at > Self.timeOfWarning { lastHandover = nil }
        trouble = Trouble()
        guard member.isSender else {
            unsharedAlerts = nil
            troubledSince = nil
            return stoppedAt = nil
        }
        trouble.isBehind = isBehind
        for receiver in receivers where receiver.failure != nil { trouble.receivers[receiver.name] = receiver.pending }
        troubledSince = trouble == Trouble() ? nil : troubledSince ?? now
        guard successor(of: member) != nil else { return stoppedAt = nil }
        guard stoppedAt == nil, let since = troubledSince else { return }
        let hasGoneRound = lastHandover?.trouble == trouble
        if hasGoneRound, member.view.alerts == Self.noAlerts { return }
        guard now - since >= (hasGoneRound ? Self.timeAfterRound : Self.timeToDeliver) else { return }
        stoppedAt = now
        lastHandover = (trouble, now)
    }

    /// The next detector by name that could send.
    private func successor(of member: ClusterMember) -> (name: String, lease: Int64)? {
        let able = member.view.detectors.filter { name, registration in
            name != member.name && registration.value?.isListening == true
                && member.view.reports[name]?.hasReceivers == true
        }.sorted { $0.key < $1.key }
        return (able.first { $0.key > member.name } ?? able.first).map { ($0.key, $0.value.lease) }
    }

    /// - Parameter isLast: Whether the detector stops.
    mutating func write(for member: ClusterMember, maxBytes: Int, isLast: Bool = false, at now: Instant) -> Transaction?
    {
        let key = member.keys.sender
        var write = Transaction(conditions: [.revision(of: key, is: member.view.sender.revision)])
        if !member.view.sender.exists, hasReceivers {
            write.operations = [.put(key, json: member.name, lease: member.lease)]
        } else if member.isSender, !hasReceivers {
            write.operations = [.delete(key)]
        } else if let stoppedAt, now - stoppedAt >= Self.timeToStop, let next = successor(of: member) {
            write.conditions.append(.lease(of: member.keys.detector(next.name), is: next.lease))
            write.operations = [.put(key, json: next.name, lease: next.lease)]
        }
        if unsharedAlerts?.count ?? 0 > maxBytes { unsharedAlerts = Self.noAlerts }
        if unsharedAlerts == member.view.alerts { unsharedAlerts = nil }
        if member.isSender, let alerts = unsharedAlerts, now >= nextAlertWrite || isLast || !write.operations.isEmpty {
            nextAlertWrite = now + .seconds(alerts.count) / Self.alertBytesPerSecond
            write.operations.append(.put(member.keys.alerts, alerts))
        }
        return write.operations.isEmpty ? nil : write
    }
}

extension ClusterMember {
    var isSender: Bool { view.sender.exists && view.sender.lease == lease }
}
