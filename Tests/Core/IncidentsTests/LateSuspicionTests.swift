import PhiAccrual
import Testing

@testable import PhiEvents
@testable import PhiIncidents

/// A bad run alerts if it has lasted for `incidents.after`, however late the tracker hears of it, and only then.
@Suite struct `A bad run that reaches the tracker late` {
    private static let job = "jobs/sync"
    private static let causes = ["timeout", "run-timeout", "failure-reported"]

    /// The tracker gets the suspicion at 5,000 s, and the trust `seconds` later.
    /// - Parameter successAge: How long before the trust the job has succeeded.
    private func messages(
        _ cause: String, lateSeconds: Double, heldSeconds: Double = 0, lasting seconds: Double = 1,
        successAge: Double = 0,
        after: Duration? = nil
    ) -> [Watch.Message] {
        var watch = Watch([Self.job: [:]]) { if let after { $0.after = after } }
        watch.set([Self.job], .suspected, at: 5000, cause: cause) {
            var run = TransitionMessage.Run()
            run.failed = $0.place.at.earlier(by: .seconds(lateSeconds + heldSeconds))
            $0.run = run
            $0.hold = .init(began: $0.place.at, reason: "group-silent", heldSeconds: heldSeconds)
        }
        watch.set([Self.job], .trusted, at: 5000 + seconds) {
            var run = TransitionMessage.Run()
            run.lastSuccess = $0.place.at.earlier(by: .seconds(successAge))
            $0.run = run
        }
        watch.run(to: 20_000)
        return watch.messages
    }

    @Test(arguments: causes, [9.5, 60, 3600])
    func `alerts although the job succeeds at once`(cause: String, lateSeconds: Double) {
        #expect(messages(cause, lateSeconds: lateSeconds).map(\.change.step) == [.opened, .closed])
    }

    @Test(arguments: causes, [0.0, 8]) func `alerts no one if it was short`(cause: String, lateSeconds: Double) {
        #expect(messages(cause, lateSeconds: lateSeconds).isEmpty)
    }

    @Test func `alerts no one if the success was early, and has come late too`() {
        #expect(messages("timeout", lateSeconds: 60, successAge: 55).isEmpty)
    }

    @Test func `does not count the time of a hold`() {
        #expect(messages("timeout", lateSeconds: 0, heldSeconds: 30).isEmpty)
    }

    @Test(arguments: [(600.0, 8000.0), (4000, 5010)])
    func `waits only for the rest of a long wait`(lateSeconds: Double, alertAt: Double) {
        #expect(
            messages("timeout", lateSeconds: lateSeconds, lasting: 9000, after: .seconds(3600)).first?.at == alertAt)
    }
}
