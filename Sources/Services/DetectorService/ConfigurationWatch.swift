import Logging
import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiPlatform
import PhiRequests
import Synchronization

/// Keeps the configuration that the detector has loaded, and notices that the file differs from it, as it does after the update of a ConfigMap.
///
/// It loads nothing, because a file may be half edited. It reads on a thread of its own, because a file system may hang.
final class ConfigurationWatch: Sendable {
    private struct State {
        var configuration: ServiceConfiguration
        /// The warning about the receivers that an empty file has removed at the start.
        var goneReceivers: String?
        /// What the system said of the file when its contents were last compared.
        var comparedStatus: FileStatus?
        var warning: String?

        var loaded: LoadedFile? { configuration.provenance.file }
    }
    private let state: Mutex<State>
    private let logger: Logger

    private static let interval: Duration = .seconds(1)

    /// The thread ends when this object is released.
    init(_ configuration: ServiceConfiguration, logger: Logger) throws {
        state = Mutex(State(configuration: configuration))
        self.logger = logger
        guard configuration.provenance.file != nil else { return }
        _ = try SocketThread(name: "phi-config", owning: EventLoop(until: try WakeUp())) { [weak self] loop in
            var loop = loop
            while self?.compare() != nil { try? loop.wait(until: MonotonicClock.now + Self.interval) }
        }
    }

    var present: ServiceConfiguration { state.withLock { $0.configuration } }

    /// A changed file is only advice. A `Problem` changes the exit status of `phi status` and fires alert rules, which an ordinary
    /// edit must not do.
    var issues: [HealthIssue] {
        state.withLock { state in
            var issues: [HealthIssue] = []
            issues.add(.changedFile, state.warning)
            issues.add(.goneReceivers, state.goneReceivers)
            return issues
        }
    }

    func noteReload(of configuration: ServiceConfiguration) {
        state.withLock { state in
            let goneReceivers = configuration.provenance.isFileEmpty ? state.goneReceivers : nil
            state = State(configuration: configuration, goneReceivers: goneReceivers)
        }
    }

    /// - Parameter count: The receivers that the state folder knew at the start, and that are not configured any more.
    func noteGoneReceivers(_ count: Int) {
        guard count > 0, present.provenance.isFileEmpty else { return }
        let warning =
            "the configuration file is empty, and the receivers that the detector had are gone (\(counted(count, "receiver"))): "
            + "restore the file, and reload the detector"
        logger.warning("\(warning)")
        state.withLock { $0.goneReceivers = warning }
    }

    private func compare() {
        let former = state.withLock { $0 }
        guard let loaded = former.loaded else { return }
        let status = FileStatus(of: loaded.path)
        guard status != former.comparedStatus else { return }
        let text =
            "the configuration file \(loaded.path.escapingControls) has changed, and is not loaded yet: "
            + "reload the detector (SIGHUP), or restart it"
        let warning = loaded.hasChanged() ? text : nil
        let isNew = state.withLock { state in
            // A reload has happened meanwhile.
            guard state.loaded == loaded else { return false }
            state.comparedStatus = status
            let previous = exchange(&state.warning, with: warning)
            return previous == nil && warning != nil
        }
        if isNew { logger.info("\(text)") }
    }
}
