import PhiAccrual
import PhiDurableFiles
import PhiEvents
import PhiIncidents

@testable import PhiNotifications

/// `IncidentLoop` and `Notifier` in virtual time, for a detector or a subscriber.
final class AlertThreads {
    var inputs: DelayQueue<Alerting.Input>
    var timeOfSave = Duration.zero
    private(set) var alerting: Alerting
    private(set) var reconciler: Reconciler
    private let files: AlertFiles?
    private let fuse: Fuse
    private var dueOfAlerting: Instant
    private var dueOfReceivers: Instant
    private var roleEnd = Instant.never

    init(
        _ settings: IncidentSettings, as role: Alerting.Role, _ receivers: [Receiver], files: AlertFiles?,
        inputs: DelayQueue<Alerting.Input>, fuse: Fuse, seed: UInt64, at now: Instant, time: Timestamp
    ) throws {
        let ledgers = try files?.readLedgers().map(SavedLedgers.init) ?? SavedLedgers()
        alerting = Alerting(settings, as: role, restoring: { try files?.readIncidents() }, at: now, time: time)
        reconciler = Reconciler(
            receivers, restoring: ledgers, isInCluster: role == .memberOfCluster, seed: seed, at: now)
        self.inputs = inputs
        self.files = files
        self.fuse = fuse
        dueOfAlerting = now
        dueOfReceivers = now
    }

    var nextStep: Instant { min(inputs.nextDue, min(dueOfAlerting, dueOfReceivers)) }

    // MARK: As `IncidentLoop`

    /// - Parameters:
    ///   - look: As in `IncidentHost`.
    ///   - tell: Gets the effects after they are saved, and before receivers get them.
    func turnAlerting(
        at now: Instant, time: Timestamp, promises: ServicePromises, look: () -> [Alerting.Input],
        tell: (Alerting.Effects) -> Void
    ) throws(Fuse.Crash) {
        guard min(dueOfAlerting, inputs.nextDue) <= now else { return }
        var all = inputs.drain(at: now)
        promises.check(atAlerting: all)
        if alerting.needsHealth(at: now) { all += look() }
        let effects = alerting.step(all, at: now, time: time)
        promises.check(effects, against: alerting.view)
        try carryOut(effects, at: now, time: time, tell: tell)
        dueOfAlerting = alerting.nextStep
    }

    func stopAlerting(at now: Instant, time: Timestamp, tell: (Alerting.Effects) -> Void) {
        try? carryOut(alerting.stop(at: now, time: time), at: now, time: time, tell: tell)
        dueOfReceivers = now
    }

    private func carryOut(
        _ effects: Alerting.Effects, at now: Instant, time: Timestamp, tell: (Alerting.Effects) -> Void
    )
        throws(Fuse.Crash)
    {
        try fuse.burn()
        var saveFailure: (any Error)?
        do { if let bytes = effects.saved { try files?.incidents.write(bytes) } } catch { saveFailure = error }
        try fuse.burn()
        tell(effects)
        if effects.concernsReceivers { change(at: now) { $0.follow(effects, at: now, time: time) } }
        let end = effects.saved == nil ? now : now + timeOfSave
        _ = alerting.finishStep(saveFailure: saveFailure, at: end, flushedAt: end)
    }

    // MARK: As `Notifier`

    func change(at now: Instant, _ body: (inout Reconciler) -> Void) {
        body(&reconciler)
        dueOfReceivers = now
    }

    func assume(_ role: SendingRole?, isCovered: Bool, inheritance: [UInt8], at now: Instant, time: Timestamp) {
        roleEnd = now + .seconds(3)
        change(at: now) { reconciler in
            reconciler.doubtRole()
            reconciler.note(isCovered: isCovered, at: now, time: time)
            reconciler.assume(role, inheritance: inheritance, at: now, time: time)
        }
    }

    /// - Parameter share: Gets what the next sender of a cluster needs.
    func turnReceivers(
        at now: Instant, time: Timestamp, canJudge: @autoclosure () -> Bool, deliver: (Delivery) -> Outcome,
        share: ([UInt8]) -> Void = { _ in }
    ) throws(Fuse.Crash) {
        guard dueOfReceivers <= now else { return }
        dueOfReceivers = .never
        if now > roleEnd { reconciler.doubtRole() }
        let canJudge = canJudge()
        for key in reconciler.keys {
            var turn = reconciler.next(for: key, canJudge: canJudge, at: now, time: time)
            while case .send(let delivery)? = turn {
                try fuse.burn()
                _ = reconciler.finish(delivery, for: key, with: deliver(delivery), at: now, time: time)
                turn = reconciler.next(for: key, canJudge: canJudge, at: now, time: time)
            }
            if case .wait(let end?)? = turn { dueOfReceivers = min(dueOfReceivers, end) }
        }
        guard exchange(&reconciler.isUnsaved, with: false) else { return }
        try fuse.burn()
        if let alerts = reconciler.shared(at: time), let json = try? WireJSON.encode(alerts) { share(json) }
        try? files?.ledgers.write(reconciler.saved.bytes)
    }
}
