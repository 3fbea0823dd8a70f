import UnixSignals

/// From now on, SIGTERM and SIGINT do not end this program: `untilStopped` gets them.
package func trapStopSignals() async -> UnixSignalsSequence { await UnixSignalsSequence(trapping: .sigterm, .sigint) }

/// Runs `body` until it returns, or until SIGTERM or SIGINT arrives, which cancels it.
/// - Parameter signals: From `trapStopSignals`, if something that must not be interrupted began before.
package func untilStopped(by signals: UnixSignalsSequence? = nil, _ body: @escaping @Sendable () async -> Void) async {
    let signals = if let signals { signals } else { await trapStopSignals() }
    await withTaskGroup { group in
        group.addTask { for await _ in signals { return } }
        group.addTask { await body() }
        await group.next()
        group.cancelAll()
    }
}

extension Duration {
    /// One hundred years, longer than any process waits.
    package static let forever: Duration = .seconds(3_155_760_000)
}
