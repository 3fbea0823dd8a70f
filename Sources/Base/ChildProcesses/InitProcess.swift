import PhiPlatform

/// What a program must do itself as process 1, as in a container without an init.
///
/// Source: pid_namespaces(7), “The namespace init process”.
package enum InitProcess {
    package static var isCurrent: Bool { getpid() == 1 }

    /// As process 1, reaps orphans, and ends at SIGTERM and SIGINT until a command traps them. Call it before the command runs.
    package static func setUpIfCurrent() {
        guard isCurrent else { return }
        // The kernel discards signals for which process 1 has no handler.
        for number in [SIGTERM, SIGINT] { signal(number) { _exit(128 + $0) } }
        ChildTable.reapOrphans()
    }
}
