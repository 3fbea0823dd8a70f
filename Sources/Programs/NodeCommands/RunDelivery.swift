import HeartbeatPublisher
import PhiBasics
import PhiCommandSupport
import PhiEventLoop
import PhiHeartbeatFormat
import PhiPlatform
import PhiZeroMQ

/// Brings the end of a job's run to the detectors.
struct RunDelivery {
    let connect: [Endpoint]
    let bind: [Endpoint]

    private static let usualTime = Duration.seconds(10)
    /// A detector's machine can reboot in this time.
    private static let longestTime = Duration.seconds(120)

    /// - Returns: Why no detector has got the ping; nil if one has.
    func send(_ ping: Ping, mayWaitLong: Bool) throws -> String? {
        if try ping.deliver(to: connect, binding: bind, within: Self.usualTime) { return nil }
        if let failedHandshake { return "the run is not reported: \(failedHandshake)" }
        let problem = (connect + bind).noDetectorSentence
        // A late failure must not arrive after the success of the next run.
        let stated: Duration = ping.interval > 0 ? .nanoseconds(ping.interval) : .seconds(60)
        let interval = ping.options.schedule.map { .seconds($0.longestGap) } ?? stated
        let rest = min(Self.longestTime, interval / 2) - Self.usualTime
        guard mayWaitLong, ping.report == .failed, rest > .zero else { return problem }
        Console.note(
            "no detector answers; trying to report the failure for another \(rest.nanoseconds.seconds.formattedDuration)"
        )
        // The program has ended, so these signals are for this process again.
        for number in [SIGINT, SIGTERM] { signal(number, SIG_DFL) }
        return try ping.deliver(to: connect, binding: bind, within: rest) ? nil : problem
    }

    private var failedHandshake: HandshakeFailure? {
        for endpoint in connect where endpoint.security.hasKeys {
            if case .failed(let failure) = TrialHandshake(as: .publish, with: endpoint, within: .seconds(1)) {
                return failure
            }
        }
        return nil
    }
}
