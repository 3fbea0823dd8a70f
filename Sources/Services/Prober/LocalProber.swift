import Logging
import PhiAccrual
import PhiProbes
import PhiReceivingService
import PhiZeroMQ
import ServiceLifecycle
import Synchronization

/// The prober in the process of a detector. It starts with the first target, which may come with a reload. Until then it has no thread.
package final class LocalProber: Service {
    private struct State {
        var prober: Prober?
        /// What the file has.
        var saved: [SavedTarget]
    }

    /// What the detector needs to hear it. ZeroMQ lets the detector connect before the prober binds.
    package let source: LocalSource
    private let state: Mutex<State>
    private let started = AsyncStream.makeStream(of: Prober.self)
    private let file: TargetFile?
    private let logger: Logger

    /// - Parameter directory: The detector's state directory, if it has one.
    /// - Throws: What `Prober` throws.
    package init(_ plan: ProbePlan, keptIn directory: String?, logger: Logger) throws {
        // A prober that has not started is never behind.
        let progress = SourceProgress(at: Instant(nanoseconds: .max))
        source = LocalSource(context: try Context(), endpoint: "inproc://probes", progress: progress)
        file = directory.map { TargetFile(path: "\($0)/targets", logger: logger) }
        self.logger = logger
        var first = plan
        first.formerTargets = file?.read() ?? []
        state = Mutex(State(saved: first.formerTargets))
        try follow(first)
    }

    /// Probes the targets of this plan from now on.
    /// - Throws: What `Prober` throws; then nothing has changed.
    package func follow(_ plan: ProbePlan) throws {
        try state.withLock { state in
            if let prober = state.prober { return try prober.change(to: plan) }
            guard !plan.isEmpty || !plan.formerTargets.isEmpty else { return }
            let first = try Prober(Prober.Configuration(plan), as: source, logger: logger)
            state.prober = first
            started.continuation.yield(first)
        }
    }

    /// Call it only while the detector holds the lock of its state directory.
    package func save(_ plan: ProbePlan) {
        let targets = plan.savedTargets
        state.withLock { state in
            if exchange(&state.saved, with: targets) != targets { file?.write(targets) }
        }
    }

    package func run() async throws {
        for await prober in started.stream.cancelOnGracefulShutdown() { return try await prober.run() }
        // The shutdown may have come just after the start.
        state.withLock { $0.prober }?.stop()
    }
}
