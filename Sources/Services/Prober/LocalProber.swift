import Logging
import PhiAccrual
import PhiEvents
import PhiProbes
import PhiReceivingService
import PhiZeroMQ
import ServiceLifecycle
import Synchronization

/// The prober in the process of a detector. It starts with the first target, which may come with a reload. Until then it has no thread.
package final class LocalProber: Service {
    private struct State {
        var prober: Prober?
        /// With the names that are in use.
        var plan = ProbePlan()
        var history: NameHistory
        /// What the files have.
        var savedTargets: [SavedTarget]
        var savedHistory: NameHistory
        var isSaving = false
        /// The names of the cluster with which the present plan was last compared; nil if it was not.
        var comparedNames: [UInt8]?
        /// Whether the cluster has not been told of the present list.
        var isListNew = true
    }

    /// What the detector needs to hear it. ZeroMQ lets the detector connect before the prober binds.
    package let source: LocalSource
    private let state: Mutex<State>
    private let started = AsyncStream.makeStream(of: Prober.self)
    private let file: TargetFile?
    private let nameFile: NameFile?
    private let hadNamesAtStart: Bool
    private let logger: Logger

    /// - Parameter directory: The detector's state directory, if it has one.
    /// - Throws: What `Prober` throws.
    package init(_ plan: ProbePlan, keptIn directory: String?, logger: Logger) throws {
        // A prober that has not started is never behind.
        let progress = SourceProgress(at: Instant(nanoseconds: .max))
        source = LocalSource(context: try Context(), endpoint: "inproc://probes", progress: progress)
        file = directory.map { TargetFile(path: "\($0)/targets", logger: logger) }
        nameFile = directory.map { NameFile(in: $0, logger: logger) }
        self.logger = logger
        var first = plan
        first.formerTargets = file?.read() ?? []
        let history = nameFile?.read() ?? NameHistory()
        hadNamesAtStart = !history.isEmpty
        state = Mutex(State(history: history, savedTargets: first.formerTargets, savedHistory: history))
        try follow(first)
    }

    /// The plan with the names that a detector with this state directory would give to its URLs.
    package static func preview(of plan: ProbePlan, keptIn directory: String?, logger: Logger) -> ProbePlan {
        guard let directory, plan.hasDefaultNames else { return plan }
        var history = NameFile(in: directory, logger: logger).read()
        return history.name(plan)
    }

    /// What it probes, with the names that are in use.
    package var plan: ProbePlan { state.withLock { $0.plan } }
    package var hasDefaultNames: Bool { plan.hasDefaultNames }

    /// Probes the targets of this plan from now on.
    /// - Throws: What `Prober` throws; then nothing has changed.
    package func follow(_ plan: ProbePlan) throws {
        try state.withLock { state in
            var history = state.history
            try probe(history.name(plan), &state)
            state.history = history
            state.comparedNames = nil
            state.isListNew = true
            save(&state)
        }
    }

    private func probe(_ plan: ProbePlan, _ state: inout State) throws {
        if let prober = state.prober {
            try prober.change(to: plan)
        } else if !plan.isEmpty || !plan.formerTargets.isEmpty {
            let first = try Prober(Prober.Configuration(plan), as: source, logger: logger)
            state.prober = first
            started.continuation.yield(first)
        }
        state.plan = plan
        state.plan.formerTargets = []
        for sentence in plan.sentencesAboutNames { logger.warning("\(sentence)") }
    }

    /// Takes over the default names of a cluster. A URL that has another name there is renamed.
    ///
    /// - Parameters:
    ///   - json: Nil if the cluster has no names yet.
    ///   - isMember: Whether the cluster has admitted this detector. Until then, the names may be those of a foreign cluster, so only
    ///     a detector without names of its own takes them.
    /// - Returns: What the cluster should have instead; nil if it lacks nothing.
    package func merge(namesOfCluster json: [UInt8]?, isMember: Bool) throws -> [UInt8]? {
        try state.withLock { state in
            guard isMember || !hadNamesAtStart, json == nil || json != state.comparedNames else { return nil }
            let shared = try json.map(NameHistory.init(json:)) ?? NameHistory()
            var history = state.history
            history.adopt(shared)
            let plan = history.name(state.plan)
            if plan != state.plan { try probe(plan, &state) }
            state.history = history
            save(&state)
            guard isMember else { return nil }
            let hasNews = exchange(&state.isListNew, with: false) && history != shared
            if hasNews || !shared.hasNames(of: plan) { return try WireJSON.encode(history) }
            state.comparedNames = json
            return nil
        }
    }

    /// Call it once the detector holds the lock of its state directory.
    package func beginSaving() {
        state.withLock { state in
            state.isSaving = true
            save(&state)
        }
    }

    private func save(_ state: inout State) {
        guard state.isSaving else { return }
        if state.history != state.savedHistory, nameFile?.write(state.history) == true {
            state.savedHistory = state.history
        }
        let targets = state.plan.savedTargets
        if exchange(&state.savedTargets, with: targets) != targets { file?.write(targets) }
    }

    package func run() async throws {
        for await prober in started.stream.cancelOnGracefulShutdown() { return try await prober.run() }
        // The shutdown may have come just after the start.
        state.withLock { $0.prober }?.stop()
    }
}
