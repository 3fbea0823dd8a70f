import Foundation
import PhiAccrual
import PhiEvents
import PhiIncidents
import PhiTestSupport

@testable import PhiNotifications

/// `phi watch --notify` in virtual time, with a real state folder. The test reads the feed for it.
final class SimulatedSubscriber: SimulatedProcess {
    var deliver: (Delivery) -> Outcome = { _ in .accepted }
    var onIncident: (IncidentChange) -> Void = { _ in }
    private let clock: SimulatedClock
    private let isQuorum: Bool
    private let folder = temporaryPath()
    private var settings: IncidentSettings
    private var receivers: [Receiver]
    private var random: SplitMix64
    private var threads: AlertThreads?
    private var mirror: FeedMirror?
    private let promises = ServicePromises(checksOrder: false)

    /// Call `start`.
    init(_ settings: IncidentSettings, _ receivers: [Receiver], isQuorum: Bool, clock: SimulatedClock, seed: UInt64)
        throws
    {
        self.settings = settings
        self.receivers = receivers
        self.isQuorum = isQuorum
        self.clock = clock
        random = SplitMix64(seed: seed)
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    var isRunning: Bool { threads != nil }
    private var now: Instant { clock.now }
    private var time: Timestamp { Timestamp(virtual: now) }

    func start() throws {
        threads = try AlertThreads(
            settings, as: .subscriber, receivers,
            files: AlertFiles(incidents: "\(folder)/incidents", ledgers: "\(folder)/notifications"),
            inputs: DelayQueue(seed: random.next()), fuse: Fuse(), seed: random.next(), at: now, time: time)
        threads?.change(at: now) { $0.origin = Origin(scope: "subscriber", page: nil) }
        mirror = FeedMirror(source: "the source", isQuorum: isQuorum, level: settings.level, at: now)
    }

    func stop() {
        threads?.stopAlerting(at: now, time: time) { _ in }
        try? threads?.turnReceivers(at: now, time: time, canJudge: false, deliver: deliver)
        threads = nil
        mirror = nil
    }

    /// Gives it something from its feed or its detectors.
    func tell(_ news: (inout FeedMirror) -> [FeedMirror.Input]) {
        guard var mirror = mirror.take() else { return }
        threads?.inputs.put(news(&mirror).map(Alerting.Input.tracker), at: now)
        self.mirror = mirror
    }

    func reload(_ settings: IncidentSettings, _ receivers: [Receiver]) {
        self.settings = settings
        self.receivers = receivers
        tell { $0.change(settings) }
        threads?.change(at: now) { $0.reload(receivers, at: now, time: time) }
    }

    var nextStep: Instant { threads?.nextStep ?? .never }

    func turn() {
        while let threads, let mirror, threads.nextStep <= now {
            try? threads.turnAlerting(at: now, time: time, promises: promises) {
                [.health([])] + mirror.checkSource(at: now).map(Alerting.Input.tracker)
            } tell: {
                $0.update.notices.forEach(onIncident)
            }
            try? threads.turnReceivers(at: now, time: time, canJudge: mirror.blindness == nil, deliver: deliver)
        }
    }
}
