/// The turns of a detector's loop, without its sockets and clocks. The service and the simulation both run this.
///
/// A turn is `sleep`, `woke`, `received` for each batch of heartbeats, and `drained`. After each of them, the caller carries out
/// the effects in order.
///
/// Deadlines are handled only up to an instant until which everything was received: a heartbeat that waited in a queue while the
/// loop or libzmq was slow is not silence.
package struct DetectorTurn: Sendable {
    package enum Effect: Hashable, Sendable {
        /// An input for the detector.
        case apply(DetectorInput)
        case report(SelfObservation.Finding, at: Instant)
    }
    /// How a turn ends.
    package struct Ending: Hashable, Sendable {
        /// Handle the deadlines up to this instant, and then call `advanced`. That may take several turns. Nil: handle none.
        package var advanceTo: Instant?
        /// Whether a closed connection may be evidence against its node.
        package var areClosingsReliable: Bool
    }

    private var observation: SelfObservation
    private var conclusions: [SelfObservation.Conclusion] = []
    /// Last first, so that dequeuing moves nothing.
    private var effects: [Effect] = []
    /// The present or last sleep, and when it was to end.
    private var sleep: (start: Instant, wakeUp: Instant)
    private var awake: Instant
    private var rests: RestRule
    /// Until when the next sleep leaves the heartbeat sockets alone; nil if it does not.
    package private(set) var restEnd: Instant?
    private var lastReceived: Instant
    /// Whether the work since `awake` was checked for a pause.
    private var isWorkChecked = true
    /// Everything that arrived until this instant was received, and its deadlines are still to be handled.
    private var pendingAdvance: Instant?
    // What the detector was last given.
    private var timestampUncertainty: Int64 = 0  // ns
    private var hasBacklog = false

    /// For a detector that has had no turn yet.
    package init(at now: Instant) {
        observation = SelfObservation(at: now)
        (sleep, awake, lastReceived) = ((now, now), now, now)
        rests = RestRule(longest: RestRule.longestOfDetector, at: now)
    }

    /// The next thing that the caller must do.
    package mutating func dequeueEffect() -> Effect? { effects.popLast() }

    // MARK: Steps

    /// Ends the work of a turn.
    ///
    /// - Parameter workDue: When the caller has other work, if any.
    /// - Returns: When to wake if nothing arrives. Nil if the work was so slow that it counts as a pause: carry out the effects, and
    ///   ask again. Handling a pause is no pause, which would take as long again.
    package mutating func sleep(
        at now: Instant, nextDeadline: @autoclosure () -> Instant?, workDue: Instant? = nil
    ) -> Instant? {
        if !isWorkChecked {
            isWorkChecked = true
            observation.worked(from: awake, to: now, into: &conclusions)
            guard conclusions.isEmpty else {
                conclude()
                return nil
            }
        }
        sleep = (now, now)
        guard !isAdvancing else { return now }
        let deadline = nextDeadline()
        let isCalm = now - lastReceived > Self.calmTime && deadline ?? .never > now + Self.calmTime
        sleep.wakeUp = min(
            observation.nextWakeUp(after: now, deadline: deadline, isCalm: isCalm), max(now, workDue ?? .never))
        return sleep.wakeUp
    }
    /// So far from the last heartbeat and the next deadline, a short pause harms no node.
    private static let calmTime: Duration = .seconds(5)

    /// The sleep has ended.
    ///
    /// - Parameters:
    ///   - clocks: All clocks, read together; nil if they could not be.
    ///   - sourceProgress: Until when another thread has heard nodes for the caller, if there is one.
    package mutating func woke(at now: Instant, clocks: ClockReading?, sourceProgress: Instant? = nil) {
        (awake, isWorkChecked) = (now, false)
        observation.polled(from: sleep.start, to: now, wakeUp: sleep.wakeUp, restEnd: restEnd, into: &conclusions)
        restEnd = nil
        if let sourceProgress { observation.heardThrough(sourceProgress, at: now, into: &conclusions) }
        if let clocks { observation.read(clocks, at: now, into: &conclusions) }
        conclude()
    }

    /// A batch of heartbeats was timestamped. Carry out the effects before the detector gets it.
    package mutating func received(at now: Instant) {
        lastReceived = now
        observation.timestamped(at: now)
        let present = observation.timestampUncertainty
        // It decays continuously; a change of less than a sixteenth makes no difference.
        guard abs(present - timestampUncertainty) > max(timestampUncertainty, present) / 16 else { return }
        timestampUncertainty = present
        enqueue(.apply(.timestampUncertainty(present)))
    }

    /// The caller has received all that its sockets had, or only a part.
    ///
    /// - Parameters:
    ///   - start: When it began to receive.
    ///   - unread: What waited in the system's queues after `start`, before it received anything.
    package mutating func drained(
        completely isComplete: Bool, since start: Instant, unread: [UnreadBytes],
        nextDeadline: @autoclosure () -> Instant?, at now: @autoclosure () -> Instant
    ) -> Ending {
        observation.beganTurn(at: start, awake: awake)
        observation.drained(completely: isComplete, since: start, unread: unread, into: &conclusions)
        if observation.hasBacklog(at: start) != hasBacklog {
            hasBacklog.toggle()
            enqueue(.apply(.backlog(hasBacklog)))
        }
        conclude()
        if isComplete, !isAdvancing, observation.mayAdvance(since: start, nextDeadline: nextDeadline(), at: now()) {
            pendingAdvance = observation.receivedUntil
        }
        return Ending(advanceTo: pendingAdvance, areClosingsReliable: observation.listening(at: start) == .yes)
    }

    /// The turn emptied the sockets of so many heartbeats. Sets `restEnd`.
    ///
    /// - Parameter shortestInterval: The shortest interval or timeout of their nodes, in nanoseconds.
    package mutating func rest(after heartbeats: Int, shortestInterval: Int64) {
        restEnd = rests.rest(after: heartbeats, shortestInterval: shortestInterval, since: awake)
    }

    /// The deadlines up to `Ending.advanceTo` were handled.
    package mutating func advanced() { pendingAdvance = nil }

    /// The caller closed the connections of its nodes, or has not let them connect again yet.
    package mutating func disconnectedNodes(at now: Instant) {
        observation.disconnectedNodes(at: now, into: &conclusions)
        conclude()
    }

    // MARK: Questions

    /// Whether deadlines are being handled. What a request changes must come after them.
    package var isAdvancing: Bool { pendingAdvance != nil }
    /// The instant until which everything that arrived is received.
    package var receivedUntil: Instant { observation.receivedUntil }
    package func listening(at now: Instant) -> Listening { observation.listening(at: now) }

    private mutating func conclude() {
        guard !conclusions.isEmpty else { return }
        for conclusion in conclusions {
            switch conclusion {
            case .ignoreSilence(let start, let end): enqueue(.apply(.ignoredSilence(from: start, to: end)))
            case .report(let finding, let now): enqueue(.report(finding, at: now))
            }
        }
        conclusions.removeAll(keepingCapacity: true)
    }

    private mutating func enqueue(_ effect: Effect) { effects.insert(effect, at: 0) }
}
