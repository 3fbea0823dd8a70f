import Logging
import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiPlatform
import Synchronization

/// Notices that the configuration file differs from what the detector has loaded, as it does after the update of a ConfigMap.
///
/// It loads nothing, because a file may be half edited. It reads on a thread of its own, because a file system may hang.
final class ConfigurationWatch: Sendable {
    private struct State {
        var loaded: LoadedFile?
        /// What the system said of the file when its contents were last compared.
        var comparedStatus: FileStatus?
        var warning: String?
    }
    private let state: Mutex<State>
    private let logger: Logger

    private static let interval: Duration = .seconds(1)

    /// The thread ends when this object is released.
    init(_ loaded: LoadedFile?, logger: Logger) throws {
        state = Mutex(State(loaded: loaded))
        self.logger = logger
        guard loaded != nil else { return }
        _ = try SocketThread(name: "phi-config", owning: EventLoop(until: try WakeUp())) { [weak self] loop in
            var loop = loop
            while self?.compare() != nil { try? loop.wait(until: MonotonicClock.now + Self.interval) }
        }
    }

    /// Nil unless the file has changed. This is a warning and no `Problem`: a `Problem` changes the exit status of `phi status` and
    /// fires alert rules, which an ordinary edit must not do.
    var warning: String? { state.withLock { $0.warning } }

    func noteReload(of loaded: LoadedFile?) { state.withLock { $0 = State(loaded: loaded) } }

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
