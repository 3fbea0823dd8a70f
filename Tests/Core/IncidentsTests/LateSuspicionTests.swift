import PhiAccrual
import PhiIncidents
import Testing

@testable import PhiHeartbeatProtocol

/// A missed run alerts if it has lasted for `incidents.after`, however late the tracker hears of it, and only then.
@Suite struct `A missed run that reaches the tracker late` {
    private static let job = "jobs/sync"
    private static let timeout = 70.0

    /// The tracker gets the suspicion at 1,000 s, and the success 3 s later.
    private func alerts(lateSeconds: Double, heldSeconds: Double = 0) -> [String] {
        var watch = Watch([Self.job: [:]])
        watch.set([Self.job], .suspected, at: 1000, cause: "timeout") {
            $0.run = TransitionMessage.Run()
            $0.silenceSeconds = Self.timeout + heldSeconds
            $0.hold = .init(began: $0.place.at, reason: "group-silent", heldSeconds: heldSeconds)
        }
        watch.set([Self.job], .trusted, at: 1003) {
            var run = TransitionMessage.Run()
            run.lastSuccess = $0.place.at
            $0.run = run
            $0.silenceSeconds = Self.timeout + heldSeconds + lateSeconds + 3
        }
        watch.run(to: 2000)
        return watch.messages.map(\.change.step.rawValue)
    }

    @Test(arguments: [8.0, 60, 3600]) func `alerts although the job succeeds at once`(lateSeconds: Double) {
        #expect(alerts(lateSeconds: lateSeconds) == ["opened", "closed"])
    }

    @Test(arguments: [0.0, 6]) func `alerts no one if it was short`(lateSeconds: Double) {
        #expect(alerts(lateSeconds: lateSeconds) == [])
    }

    @Test func `does not count the time of a hold`() {
        #expect(alerts(lateSeconds: 0, heldSeconds: 30) == [])
    }
}
