// This is Phi's only use of another package's private interface. `Package.swift` allows only the minor versions that have it.
@_spi(TestKit) import ServiceLifecycle

extension Task<Never, Never> {
    /// Whether the present task runs in a `ServiceGroup`.
    ///
    /// No public declaration says that. Outside a group, `gracefulShutdown()` and `isShuttingDownGracefully` behave exactly as in a
    /// group that is still running.
    static var isInServiceGroup: Bool { TaskLocals.gracefulShutdownManager != nil }
}
