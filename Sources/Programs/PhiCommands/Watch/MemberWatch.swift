import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEventLoop
import PhiEvents
import PhiWatching

/// `phi watch --members`: prints who joins and who is lost.
struct MemberWatch: Sendable {
    let membership: Membership
    /// Their endpoints for requests.
    let detectors: [Endpoint]
    /// Nil for JSON.
    let times: TimeText?
    /// How long to wait for the first answer.
    let timeout: Duration

    func run(for time: Duration?) async throws {
        let signals = await trapStopSignals()
        let thread = try SubscriberThread { stop in
            let deadline = MonotonicClock.now + timeout
            var subscriber = try MemberSubscriber(membership, at: detectors)
            while !stop.isSignalled {
                let changes = try subscriber.next()
                let header = subscriber.lastHeader
                for change in changes { try MemberLine(change, after: header).print(times: times) }
                if !subscriber.hasAnswer, MonotonicClock.now >= deadline { throw NoMembers(timeout: timeout) }
            }
        }
        await untilStopped(by: signals) {
            await withTaskGroup { group in
                group.addTask { for await _ in thread.ended {} }
                group.addTask { try? await Task.sleep(for: time ?? .forever) }
                await group.next()
                group.cancelAll()
            }
        }
        try thread.stop()
    }
}

private struct NoMembers: Error, CustomStringConvertible {
    let timeout: Duration
    var description: String {
        "no detector has listed its members within \(timeout.nanoseconds.seconds.formattedDuration)"
    }
}
