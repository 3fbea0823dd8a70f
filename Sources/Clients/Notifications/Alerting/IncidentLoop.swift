import PhiAccrual
import PhiDurableFiles
import PhiEventLoop
import PhiIncidents
import PhiRequests
import PhiZeroMQ

/// What an `IncidentLoop` needs of the program that it runs in: a detector, or a subscriber. All calls come from the loop's thread.
package protocol IncidentHost: Sendable {
    /// The wall clock at an instant.
    func time(of instant: Instant) -> Timestamp
    /// Called once a second. The result must have the input `health`.
    func look(after view: Alerting.View, at now: Instant) -> [Alerting.Input]
    /// Called after the incidents were saved, and before receivers get them.
    func carryOut(_ effects: Alerting.Effects, showing view: Alerting.View, at now: Instant)
    /// For so many of the oldest requests.
    func answer(_ requests: Int, with incidents: IncidentsAnswer)
    func warn(_ sentence: String)
}

/// The thread that runs `Alerting`. It gives the effects to the state folder, the host, and the notifier, in this order.
package struct IncidentLoop: ~Copyable {
    private let clock: LoopClock
    private var loop: EventLoop
    private var alerting: Alerting
    private let inputs: Mailbox<Alerting.Input>
    /// Nil without a state folder.
    private let file: DurableFile?
    private let notifier: Notifier
    private let host: any IncidentHost

    /// - Parameter files: Nil without a state folder.
    package init(
        _ settings: IncidentSettings, as role: Alerting.Role, files: AlertFiles?, inputs: Mailbox<Alerting.Input>,
        notifier: Notifier, host: any IncidentHost, clock: LoopClock = .system, stop: WakeUp
    ) {
        let now = clock.now
        alerting = Alerting(
            settings, as: role, restoring: { try files?.readIncidents() }, at: now, time: host.time(of: now))
        loop = EventLoop(until: stop, clock: clock)
        loop.add(inputs)
        self.inputs = inputs
        file = files?.incidents
        self.notifier = notifier
        self.host = host
        self.clock = clock
    }

    package mutating func run() throws(ZeroMQError) {
        while !loop.isStopped {
            step()
            try loop.wait(until: alerting.nextStep)
        }
        let now = clock.now
        carryOut(alerting.stop(at: now, time: host.time(of: now)), at: now)
    }

    private mutating func step() {
        var all = inputs.drain()
        let now = clock.now
        if alerting.needsHealth(at: now) { all += host.look(after: alerting.view, at: now) }
        carryOut(alerting.step(all, at: now, time: host.time(of: now)), at: now)
    }

    private mutating func carryOut(_ effects: Alerting.Effects, at now: Instant) {
        var saveFailure: (any Error)?
        do { if let bytes = effects.saved { try file?.writeWithoutFlush(bytes) } } catch { saveFailure = error }
        for sentence in effects.warnings { host.warn(sentence) }
        host.carryOut(effects, showing: alerting.view, at: now)
        notifier.follow(effects)
        if case (var answer, let requests)? = effects.answer {
            answer.open = notifier.addingReceipts(to: answer.open)
            host.answer(requests, with: answer)
        }
        let end = clock.now
        do { if effects.saved != nil, saveFailure == nil { try file?.flush() } } catch { saveFailure = error }
        let warning = alerting.finishStep(saveFailure: saveFailure, at: end, flushedAt: clock.now)
        if let warning { host.warn(warning) }
    }
}
