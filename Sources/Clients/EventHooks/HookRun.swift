import PhiAccrual
import PhiClient
import PhiEvents

/// An event that waits for its command.
struct Hook: Sendable {
    let message: EventMessage
    let json: [UInt8]
    /// `HookState.log` when it was received; nil for an event of `DetectorAlarm`, which is in no log.
    let log: Int?
    /// As `Standings` counts.
    let number: Int
    /// What the detectors have said about it, just before the command.
    var answer = Standing.holds
    /// Why it was last postponed, as the log has said.
    var delay: String?

    /// Nil for any other event.
    var suspicion: TransitionMessage? {
        guard case .transition(let change) = message, change.to == .suspected else { return nil }
        return change
    }
}

/// The events of one command.
struct HookRun: Sendable {
    var hooks: [Hook]
    let created = ContinuousClock.now
    var failures = 0
    /// Whether it is for `HookPlan.afterFailure`.
    var isFailure = false

    func events(ofLog log: Int) -> [UInt64] { hooks.filter { $0.log == log }.map(\.message.place.sequence) }

    /// Nil if there are no such events.
    func with(_ hooks: [Hook]) -> HookRun? {
        var part = self
        part.hooks = hooks
        return hooks.isEmpty ? nil : part
    }

    /// One event as a JSON object; gathered ones as an array.
    func input(isGathered: Bool) -> [UInt8] {
        let newline = [UInt8(ascii: "\n")]
        guard isGathered else { return hooks[0].json + newline }
        let objects = hooks.map(\.json).joined(separator: [UInt8(ascii: ",")])
        return [UInt8(ascii: "[")] + objects + [UInt8(ascii: "]")] + newline
    }

    /// For messages: `event 17 of edge/edge-1`.
    var description: String {
        let first = hooks[0].message
        guard hooks.count == 1 else { return "\(hooks.count) events from event \(first.place.sequence) on" }
        let names = [first.scopeName.group, first.scopeName.node].compactMap { $0?.escapingControls }
        return "event \(first.place.sequence)" + (names.isEmpty ? "" : " of \(names.joined(separator: "/"))")
    }
}
