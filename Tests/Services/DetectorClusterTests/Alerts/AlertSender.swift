import PhiAccrual
import PhiEvents
import PhiIncidents

@testable import PhiNotifications
@testable import WholeServiceTests

/// The real tracker and reconciler of a detector or a subscriber, without their threads. A restart goes through their saved bytes.
final class AlertSender {
    private struct Process {
        var tracker: IncidentTracker
        var reconciler: Reconciler
        /// A detector has its run, and a subscriber its mirror.
        let run: DetectorRun?
        var mirror: FeedMirror?
    }
    private let scope: String
    private var settings: IncidentSettings
    private var receivers: [Receiver]
    private var process: Process?
    private var savedIncidents: [UInt8]?
    private var savedLedgers: [UInt8]?
    /// What it has received and concluded, for the message of a failure.
    private(set) var events: [(at: Instant, event: EventMessage)] = []
    private(set) var notices: [(at: Instant, change: IncidentChange)] = []

    init(scope: String, _ settings: IncidentSettings, _ receivers: [Receiver]) {
        self.scope = scope
        self.settings = settings
        self.receivers = receivers
    }

    var isRunning: Bool { process != nil }

    /// - Parameter run: Nil for a subscriber.
    func start(beside run: DetectorRun?, isQuorum: Bool = false, at now: Instant) throws {
        let time = Timestamp(virtual: now)
        let tracker =
            try savedIncidents.map { try IncidentTracker(settings, restoring: $0, at: now, time: time) }
            ?? IncidentTracker(settings, at: now, time: time)
        var reconciler = Reconciler(
            receivers, restoring: try savedLedgers.map(SavedLedgers.init) ?? SavedLedgers(), seed: 1, at: now)
        reconciler.origin = Origin(scope: scope, page: nil)
        reconciler.synchronize(open: tracker.open, closed: tracker.recentlyClosed, at: now, time: time)
        let mirror =
            run == nil ? FeedMirror(source: "the source", isQuorum: isQuorum, level: settings.level, at: now) : nil
        process = Process(tracker: tracker, reconciler: reconciler, run: run, mirror: mirror)
        apply(process?.mirror?.note(levels: Installation.levels), at: now)
        guard let run else { return }
        apply([.snapshot(run.snapshot)], at: now)
        noteAnswers(of: [run], at: now)
    }

    func stop(at now: Instant) {
        guard let process = process.take() else { return }
        savedIncidents = process.tracker.saved(at: now, time: Timestamp(virtual: now))
        savedLedgers = process.reconciler.saved.bytes
    }

    func apply(_ inputs: [IncidentTracker.Input]?, at now: Instant) {
        for input in inputs ?? [] { process?.tracker.apply(input, at: now) }
    }

    func receive(_ messages: [EventMessage], at now: Instant) {
        events += messages.map { (now, $0) }
        for message in messages { apply(process?.mirror?.receive(message) ?? [.events([message])], at: now) }
    }

    func noteLive(at now: Instant) { apply(process?.mirror?.noteLive(), at: now) }

    func note(labels: [NodeIdentity: [String: String]], at now: Instant) {
        apply(process?.mirror?.note(labels: labels), at: now)
    }

    /// What detectors say when they are asked for their pauses.
    func noteAnswers(of runs: [DetectorRun], at now: Instant) {
        let time = Timestamp(virtual: now)
        let pauses = runs.flatMap { $0.pauses(at: now) }.map { node, pause in
            (node, Incident.Pause(until: Timestamp(virtual: pause.until), reason: pause.reason))
        }
        let all = Dictionary(pauses, uniquingKeysWith: Incident.Pause.later)
        apply(process?.mirror?.note(pauses: all, at: time) ?? [.pauses(all, time)], at: now)
    }

    func reload(_ settings: IncidentSettings, _ receivers: [Receiver], at now: Instant) {
        self.settings = settings
        self.receivers = receivers
        apply(process?.mirror?.change(settings) ?? [.settings(settings)], at: now)
        if let run = process?.run, process?.tracker.needsSnapshot == true { apply([.snapshot(run.snapshot)], at: now) }
        process?.reconciler.reload(receivers, at: now, time: Timestamp(virtual: now))
    }

    /// Lets the tracker advance, and sends all that is due.
    func send(at now: Instant, deliver: (Delivery, Timestamp) throws -> Outcome) throws {
        let time = Timestamp(virtual: now)
        guard let update = process?.tracker.advance(to: now, time: time) else { return }
        notices += update.notices.map { (now, $0) }
        if !update.states.isEmpty { process?.reconciler.update(update, at: now, time: time) }
        for key in process?.reconciler.keys ?? [] {
            while case .send(let delivery)? = process?.reconciler.next(for: key, at: now, time: time) {
                let outcome = try deliver(delivery, time)
                _ = process?.reconciler.finish(delivery, for: key, with: outcome, at: now, time: time)
            }
        }
    }
}

extension DetectorRun {
    /// The state of its event log.
    var lastTransitions: [TransitionMessage] {
        published.sorted { $0.key.description < $1.key.description }.flatMap { $0.value.compactMap(\.self) }
    }

    fileprivate var snapshot: VerdictSnapshot {
        VerdictSnapshot(firstLevel: Installation.levels[0]) { [transitions = lastTransitions] level in
            AnySequence(transitions.filter { $0.level == level }.compactMap(NodeVerdict.init))
        }
    }
}
