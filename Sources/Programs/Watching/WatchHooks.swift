import PhiAccrual
import PhiCommandSupport
import PhiEventHooks
import PhiEventLoop
import PhiEvents
import Synchronization

/// The parts of `phi watch --exec`: which events get a command, the commands, and the alarm for the detector itself.
package final class WatchHooks: Sendable {
    package let commands: EventHooks
    package let alarm: DetectorAlarm
    private let selection: Mutex<HookSelection>

    /// - Parameters:
    ///   - text: How events are printed; nil for JSON.
    ///   - detector: Where it is, for the name of its node.
    ///   - timeout: How long it may be unable to judge.
    package init(
        _ plan: HookPlan, filter: EventFilter, text: EventText?, record: WatchRecord?, in file: CursorFile?,
        takesOnlySuspicions: Bool, detector: String, timeout: Duration
    ) throws {
        let commands = EventHooks(plan, record: record, in: file, note: Console.note)
        alarm = try DetectorAlarm(
            for: detector, level: filter.levels.min() ?? Level.suspect().name, after: timeout, outage: record?.outage,
            now: { Timestamp(unixNanoseconds: WallClock.now) },
            report: { transition in
                let message = EventMessage.transition(transition)
                let isWanted = filter.admits(message)
                if isWanted {
                    EventText.print(message, json: message.json, as: text)
                } else {
                    Console.note("the filters leave out phi/\(transition.node): \(transition.explanation)")
                }
                commands.receive(ofDetector: transition, isWanted: isWanted)
            })
        self.commands = commands
        selection = Mutex(HookSelection(filter, takesOnlySuspicions: takesOnlySuspicions))
    }

    package var followsPauses: Bool { selection.withLock { $0.followsPauses } }

    package func recall(_ message: EventMessage) { selection.withLock { $0.recall(message) } }

    package func select(_ message: EventMessage, json: [UInt8]) -> (message: EventMessage, json: [UInt8])? {
        selection.withLock { $0.select(message, json: json) }
    }

    package func noteLive(through sequence: UInt64, epoch: UInt64) {
        selection.withLock { $0.noteLive() }
        commands.receive(through: sequence, epoch: epoch)
    }
}
