import Dispatch
import PhiPlatform
import Synchronization

/// The children that this process has started itself, and the reaping of all others.
///
/// The kernel gives orphans to process 1, or to a subreaper, where they stay as zombies until they are reaped. `waitpid(-1)` would
/// also reap the children whose status another thread is waiting for. So every child starts through this table, and the reaper leaves
/// those alone. There is one table, as there is one list of children per process.
package enum ChildTable {
    private struct State {
        var own: Set<pid_t> = []
        /// By process group that is tracked: how its latest orphan ended.
        var lastOrphans: [pid_t: ExitStatus?] = [:]
        var isReaping = false
        var isReaperIdle = false

        mutating func wakeReaper() {
            if isReaperIdle { change.signal() }
            isReaperIdle = false
        }
    }
    private static let state = Mutex(State())
    private static let change = DispatchSemaphore(value: 0)

    /// Starts a child. The caller must reap it as soon as it ends: until then, orphans wait behind it.
    package static func add<Failure>(_ start: () throws(Failure) -> pid_t) throws(Failure) -> pid_t {
        try state.withLock { state throws(Failure) in
            let child = try start()
            state.own.insert(child)
            state.wakeReaper()
            return child
        }
    }

    /// Removes a child that its owner has reaped.
    package static func remove(_ child: pid_t) {
        state.withLock { state in
            state.own.remove(child)
            state.wakeReaper()
        }
    }

    /// Waits for the end of a child, and removes it.
    static func reap(_ child: pid_t) -> ExitStatus {
        defer { remove(child) }
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0, errno == EINTR {}
        return ExitStatus(waitStatus: status)
    }

    /// From now on, a thread reaps the children that are not in this table.
    package static func reapOrphans() {
        state.withLock { state in
            guard !state.isReaping else { return }
            let (thread, _) = SystemThread.start(name: "phi-reaper") { while true { reapNextOrphan() } }
            thread?.detach()
            state.isReaping = thread != nil
        }
    }

    /// Keeps how the latest orphan of a process group ended, until `stopTracking`.
    static func track(group: pid_t) { state.withLock { $0.lastOrphans[group] = .some(nil) } }
    static func stopTracking(group: pid_t) -> ExitStatus? {
        state.withLock { $0.lastOrphans.removeValue(forKey: group) ?? nil }
    }

    private static func reapNextOrphan() {
        let ended = waitForEndedChild()
        let isIdle = state.withLock { state in
            guard let ended, !state.own.contains(ended) else {
                state.isReaperIdle = true
                return true
            }
            let group = getpgid(ended)
            var status: Int32 = 0
            if waitpid(ended, &status, WNOHANG) == ended, state.lastOrphans[group] != nil {
                state.lastOrphans[group] = ExitStatus(waitStatus: status)
            }
            return false
        }
        // Nothing announces an orphan to a process without children, such as one that `docker exec` has left.
        if isIdle { _ = change.wait(timeout: .now() + 1) }
    }
}
