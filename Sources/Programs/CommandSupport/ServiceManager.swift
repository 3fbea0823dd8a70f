import PhiInvitations
import PhiPlatform

/// systemd, if it started this process. Without it, nothing is sent.
///
/// Source: sd_notify(3) and systemd.exec(5), “Environment variables in spawned processes”.
package enum ServiceManager {
    package enum Notification {
        case ready, reloading, stopping
        /// The service works. Without this for `WatchdogSec`, systemd ends it.
        case watchdog
        /// One line for `systemctl status`.
        case status(String)
    }
    private static let socket = variable("NOTIFY_SOCKET").flatMap(Connection.init)
    private final class Connection: Sendable {
        let datagrams: LocalDatagrams
        init?(_ path: String) {
            guard let datagrams = LocalDatagrams(to: path) else { return nil }
            self.datagrams = datagrams
        }
    }

    /// Calls `body` as often as the watchdog must be fed: each second, or four times within a shorter `WatchdogSec`.
    package static func repeatUntilCancelled(_ body: () -> Void) async {
        let microseconds = min(1_000_000, max(10_000, (variable("WATCHDOG_USEC").flatMap { Int($0) } ?? .max) / 4))
        while (try? await Task.sleep(for: socket == nil ? .forever : .microseconds(microseconds))) != nil { body() }
    }

    /// Whether the unit is that of another program, which started this one.
    package static var isHelper: Bool { variable("SYSTEMD_EXEC_PID").map { $0 != "\(getpid())" } ?? false }

    /// Whether standard error leads to the journal, which adds its own timestamps. The variable alone may be inherited.
    package static let keepsLog: Bool = {
        var file = stat()
        return fstat(STDERR_FILENO, &file) == 0 && variable("JOURNAL_STREAM") == "\(file.st_dev):\(file.st_ino)"
    }()

    /// How long the node will be away, if it is stopped for a reboot or a restart. The agent's unit then leaves a mark before SIGTERM.
    package static var plannedAbsence: Duration? {
        runtimeFile("phi-returns").flatMap(FileStatus.init) == nil ? nil : .seconds(600)
    }

    /// Leaves the result of a reload where `ExecReload` of Phi's units waits for it.
    package static func reportReload(isAccepted: Bool) {
        guard let path = runtimeFile("phi-reload") else { return }
        try? replaceFile(at: path, with: isAccepted ? "accepted\n" : "rejected\n", permissions: 0o600)
    }

    private static func runtimeFile(_ name: String) -> String? {
        variable("RUNTIME_DIRECTORY").map { "\($0.prefix { $0 != ":" })/\(name)" }
    }

    package static func notify(_ notification: Notification) {
        let text =
            switch notification {
            case .ready: "READY=1"
            case .reloading: "RELOADING=1\nMONOTONIC_USEC=\(SystemClock.monotonic / 1000)"
            case .stopping: "STOPPING=1"
            case .watchdog: "WATCHDOG=1"
            case .status(let line): "STATUS=\(line.prefix { !$0.isNewline })"
            }
        socket?.datagrams.send(text)
    }

    private static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
