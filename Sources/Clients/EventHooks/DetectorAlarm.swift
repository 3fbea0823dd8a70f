import PhiAccrual
import PhiEvents
import Synchronization

/// Suspects the detector itself when it cannot judge for some time, and trusts it when it can again.
///
/// The two events are transitions of a node in the group `phi`. So a command that pages for nodes pages for the detector too, and one
/// that selects its nodes never acts on them because of the detector's trouble.
package final class DetectorAlarm: Sendable {
    private struct State {
        /// Nil before the first news.
        var canJudge: Bool?
        /// Counts the changes of `canJudge`, so that a timer knows whether it is still meant.
        var changes = 0
        var outage: DetectorOutage?
        var lastEpoch: UInt64 = 0
    }
    private let subject: TransitionMessage
    private let delay: Duration
    private let schedule: EventHooks.Schedule
    private let now: @Sendable () -> Timestamp
    private let report: @Sendable (TransitionMessage) -> Void
    private let state: Mutex<State>

    /// - Parameters:
    ///   - place: Where the detector is, such as its address.
    ///   - outage: What an earlier watcher left open.
    ///   - report: Must not block.
    package init(
        for place: String, level: String, after delay: Duration, outage: DetectorOutage?,
        schedule: @escaping EventHooks.Schedule = EventHooks.systemSchedule,
        now: @escaping @Sendable () -> Timestamp, report: @escaping @Sendable (TransitionMessage) -> Void
    ) throws {
        var subject = TransitionMessage(about: try NodeIdentity(group: "phi", name: "detector"), level: level)
        subject.node += "@" + place.map { $0 == "/" ? "_" : $0 }
        (self.subject, self.delay, self.schedule, self.now, self.report) = (subject, delay, schedule, now, report)
        state = Mutex(State(outage: outage))
    }

    package func note(canJudge: Bool) {
        state.withLock { state in
            guard state.canJudge != canJudge else { return }
            state.canJudge = canJudge
            state.changes += 1
            if canJudge { return endOutage(&state) }
            schedule(delay) { [self, changes = state.changes] in
                self.state.withLock { if $0.changes == changes { beginOutage(&$0) } }
            }
        }
    }

    /// The detector was not reached for the whole delay.
    package func expire() { state.withLock { beginOutage(&$0) } }

    private func beginOutage(_ state: inout State) {
        guard state.outage?.isReported != true else { return }
        let at = now()
        let epoch = state.outage?.epoch ?? max(state.lastEpoch + 1, UInt64(clamping: at.unixNanoseconds / 1_000_000))
        (state.outage, state.lastEpoch) = (DetectorOutage(epoch: epoch, isReported: true), min(epoch, .max - 1))
        var message = subject
        message.place = EventPosition(epoch: epoch, sequence: 1, previous: 0, at: at)
        (message.from, message.to, message.cause) = (.trusted, .suspected, "detector-lost")
        message.silenceSeconds = delay.nanoseconds.seconds
        message.explanation =
            "The detector is unreachable, or cannot judge. That has lasted for \(message.silenceSeconds.formattedDuration). "
            + "Nodes that fail now are not reported."
        report(message)
    }

    private func endOutage(_ state: inout State) {
        guard let outage = state.outage.take() else { return }
        var message = subject
        message.place = EventPosition(epoch: outage.epoch, sequence: 2, previous: 1, at: now())
        (message.from, message.to) = (.suspected, .trusted)
        message.silenceSeconds =
            max(0, message.place.at.unixNanoseconds.seconds - Double(outage.epoch) / 1000) + delay.nanoseconds.seconds
        message.explanation = "The detector watches its nodes again."
        report(message)
    }
}
