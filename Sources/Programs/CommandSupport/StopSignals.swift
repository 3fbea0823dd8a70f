import UnixSignals

/// From now on, SIGTERM and SIGINT do not end this program: `untilStopped` gets them.
package func trapStopSignals() async -> UnixSignalsSequence { await UnixSignalsSequence(trapping: .sigterm, .sigint) }

/// Runs `body` until it returns, or until SIGTERM or SIGINT arrives, which cancels it.
/// - Parameter signals: From `trapStopSignals`, if something that must not be interrupted began before.
/// - Returns: Whether SIGTERM has arrived.
@discardableResult
package func untilStopped(by signals: UnixSignalsSequence? = nil, _ body: @escaping @Sendable () async -> Void) async
    -> Bool
{
    let signals = if let signals { signals } else { await trapStopSignals() }
    return await withTaskGroup { group in
        group.addTask { await signals.first { _ in true } == .sigterm }
        group.addTask {
            await body()
            return false
        }
        defer { group.cancelAll() }
        return await group.next() ?? false
    }
}

extension Duration {
    /// One hundred years, longer than any process waits.
    package static let forever: Duration = .seconds(3_155_760_000)
}
