import PhiAccrual
import PhiEventLoop
import PhiEvents
import Synchronization

@testable import PhiDetectorService
@testable import PhiNotifications

/// What surrounds the process of a detector, and outlasts it.
final class SimulatedMachine {
    private final class ClockError: Sendable { let nanoseconds = Atomic<Int64>(0) }

    let clock: SimulatedClock
    /// Nil outside a cluster.
    let etcd: EtcdServer?
    /// Whether the queues between the threads delay nothing.
    let isPrompt: Bool
    /// Whether neither nodes nor other detectors reach it.
    var isCutFromNodes = false
    /// The state store then reports that it is lost.
    var isDiskFull = false
    /// How long it takes to save the incidents, and to write to the tables of the state store. Set it before a start.
    var timeOfWrite = Duration.zero
    /// The detectors of its cluster; nil without `listen`.
    var peers: (() -> [SimulatedService])?
    /// As `EtcdConnection.tokens`, over all runs on its state folder.
    var passedTokens: [String: Int64] = [:]
    var promises: ServicePromises

    /// What the receivers make of a delivery.
    var deliver: (Delivery) -> Outcome = { _ in .accepted }
    /// Gets each of the detector's own events when it is published.
    var onEvent: ((EventMessage) -> Void)?
    /// Gets each event that subscribers of the cluster get.
    var onEventOfCluster: ((EventMessage) -> Void)?
    var onBeacon: (Beacon) -> Void = { _ in }
    var onIncident: (IncidentChange) -> Void = { _ in }

    private let error = ClockError()

    init(clock: SimulatedClock, isPrompt: Bool = false) {
        self.clock = clock
        self.isPrompt = isPrompt
        etcd = nil
        promises = ServicePromises(checksOrder: true)
    }

    init(beside etcd: EtcdServer) {
        self.etcd = etcd
        clock = etcd.clock
        isPrompt = false
        promises = ServicePromises(checksOrder: false)
    }

    /// How far its wall clock is ahead.
    var clockError: Duration {
        get { .nanoseconds(error.nanoseconds.load(ordering: .relaxed)) }
        set { error.nanoseconds.store(newValue.nanoseconds, ordering: .relaxed) }
    }

    var clocks: ServiceClocks {
        ServiceClocks(
            monotonic: LoopClock(virtual: clock), boot: { [clock] in clock.now },
            wall: { [clock, error] in
                Timestamp(virtual: clock.now).unixNanoseconds + error.nanoseconds.load(ordering: .relaxed)
            })
    }
}

/// Ends a process in the middle of a step.
final class Fuse {
    struct Crash: Error {}

    /// How many more things the process may do that others can see. Nil: any number.
    var actionsLeft: Int?

    /// Call it before each such thing.
    func burn() throws(Crash) {
        guard let left = actionsLeft else { return }
        guard left > 0 else { throw Crash() }
        actionsLeft = left - 1
    }
}
