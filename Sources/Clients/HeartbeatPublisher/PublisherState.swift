import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import Synchronization

/// What the publisher's thread and its owner tell each other.
final class PublisherState: Sendable {
    /// A goodbye or a failure report.
    struct LastWord {
        let report: Heartbeat.Report
        var reason: FailureReason?
    }
    /// The first caller that stops the publisher decides. It is nil if the node falls silent.
    let lastWord = Mutex<LastWord?>(nil)
    /// The node's name and its present labels.
    let announcement: Mutex<NodeAnnouncement>
    /// The owner signals it after a change of `announcement`.
    let relabelling: WakeUp
    let log: PublisherLog
    /// Why the detectors refuse this node although they subscribe. It is nil if no such reason is known.
    let refusal: String?
    /// Whether the work hung when the program was asked to stop.
    let wasHung = Atomic<Bool>(false)
    let isSubscribed = Atomic<Bool>(false)
    /// When a heartbeat first went to a detector that had subscribed, in nanoseconds; `.max` before that.
    let firstDelivery = Atomic<Int64>(.max)
    private let lastPulse = Atomic<Int64>(MonotonicClock.now.nanoseconds)
    private let pulseTimeout: Int64?  // ns
    /// The `count` of the `SigtermWitness` at the start; nil if the node does not use it.
    private let earlierSigterms: Int?

    init(_ announcement: NodeAnnouncement, pulseTimeout: Duration?, refusal: String?, notesSigterm: Bool) throws {
        relabelling = try WakeUp()
        log = PublisherLog(of: announcement.identity)
        self.announcement = Mutex(announcement)
        self.pulseTimeout = pulseTimeout?.nanoseconds
        self.refusal = refusal
        earlierSigterms = notesSigterm ? SigtermWitness.count : nil
    }

    var awaitsSigtermHandler: Bool { earlierSigterms != nil && !SigtermWitness.isWatching }
    var hasGotSigterm: Bool { earlierSigterms.map { SigtermWitness.count > $0 } ?? false }

    func pulse() { lastPulse.store(MonotonicClock.now.nanoseconds, ordering: .relaxed) }
    /// Whether the application said lately enough that it works.
    func isWorking(at now: Int64) -> Bool {
        pulseTimeout.map { now.subtractingSaturated(lastPulse.load(ordering: .relaxed)) <= $0 } ?? true
    }
}
