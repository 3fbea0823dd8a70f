import HeartbeatPublisher
import Logging
import PhiAccrual
import PhiEventLoop
import PhiPlatform
import PhiProbes
import PhiReceivingService
import PhiZeroMQ
import ServiceLifecycle

/// Probes targets that send no heartbeats, and sends heartbeats for them.
///
/// `docs/reference/probes.md` compares it with kubelet.
package final class Prober: Service {
    package struct Configuration: Sendable {
        package var plan: ProbePlan
        /// Detectors to connect to.
        package var connect: [Endpoint] = []
        package init(_ plan: ProbePlan) { self.plan = plan }
    }
    private let thread: ServiceThread
    private let plans: Mailbox<ProbePlan>
    private let nameServers: [String]
    private let logger: Logger

    /// Descriptors that are left to everything but probes.
    private static let reservedDescriptors = 256
    private static var maxTargets: Int { openFileLimit - reservedDescriptors }

    /// Starts to probe.
    ///
    /// - Parameter source: What connects it with a detector in the same process, if there is one.
    /// - Throws: `TooManyTargets`, `LabelsTooLong`, `CannotResolve`, `NoEndpoint`, or `ZeroMQError` for an endpoint that cannot be used.
    package init(_ configuration: Configuration, as source: LocalSource? = nil, logger: Logger) throws {
        guard !configuration.connect.isEmpty || source != nil else { throw NoEndpoint() }
        try Self.checkNumberOfTargets(in: configuration.plan)
        let count = configuration.plan.targets.count
        // A target may have a description, a heartbeat or a report, and a reason on their way.
        let queue = 1000 + 3 * (count + configuration.plan.discoveries.count * ProbeDiscovery.maxTargets)
        let sender = try HeartbeatSender(
            connect: configuration.connect, bind: source.map { [$0.endpoint] } ?? [], queue: Int32(clamping: queue),
            as: .prober, in: source?.context)
        let stopping = try WakeUp()
        let progress = source?.progress ?? SourceProgress(at: MonotonicClock.now)
        plans = try Mailbox()
        nameServers = configuration.plan.nameServers
        self.logger = logger
        let run = try ProberRun(
            configuration.plan, changes: plans, maxTargets: Self.maxTargets, nodes: NodeHeartbeats(sender),
            until: stopping,
            progress: progress, logger: logger)
        thread = try ServiceThread(name: "phi-probe", owning: run, until: stopping) { try $0.run() }
    }

    /// Probes the targets of another plan from now on.
    /// - Throws: `TooManyTargets` or `LabelsTooLong`; then nothing has changed.
    package func change(to plan: ProbePlan) throws {
        try Self.checkNumberOfTargets(in: plan)
        try plan.checkLabels()
        plans.put(plan)
        logger.info(
            "probes reloaded", metadata: ["targets": "\(plan.targets.count)", "names": "\(plan.discoveries.count)"])
        if plan.nameServers != nameServers {
            logger.warning("name_servers has a new value, which needs a restart: the old value stays in effect")
        }
    }

    private static func checkNumberOfTargets(in plan: ProbePlan) throws(TooManyTargets) {
        guard plan.targets.count <= maxTargets else {
            throw TooManyTargets(count: plan.targets.count, limit: maxTargets)
        }
    }

    /// Runs until the task is cancelled or the service group shuts down, and then stops.
    /// - Throws: The error that ended its thread before that.
    package func run() async throws {
        try await thread.run(stoppingWith: stop)
    }

    /// Says goodbye for the targets that work, and returns when the thread has ended.
    package func stop() {
        thread.stop()
    }
}

/// Each target may need a connection at the same time.
package struct TooManyTargets: Error, Hashable, Sendable, CustomStringConvertible {
    package let count: Int
    package let limit: Int
    package var description: String {
        "\(count) targets need more connections than this process may have: raise the limit on open files (ulimit -n) to \(count + 256), or use several probers"
    }
}
