import PhiAccrual
import PhiEvaluation
import PhiEvents
import PhiNotifications
import PhiRequests
import Testing

@testable import PhiDetectorService

@Suite struct `The sentence about the fleet` {
    private func sentence(afterHours hours: Int64, closingsPerDay: Int64 = 0) -> String {
        var window = MistakeWindow(at: Instant(nanoseconds: 0))
        for second in stride(from: 0, through: hours * 3600, by: 20) {
            let closings = Int(second * closingsPerDay / 86_400)
            window.note(
                total: SuspicionCounts(mistakes: Int(second / 28_800), closingMistakes: closings),
                at: Instant(nanoseconds: second * 1_000_000_000))
        }
        var overview = OverviewAnswer(at: Timestamp(unixNanoseconds: 0))
        (overview.states, overview.budgetPerDay, overview.mistakes) = (
            ["trusted": 412, "suspected": 2, "held": 0], 414, window.count
        )
        overview.summarize()
        return overview.summary
    }

    @Test func `counts the false suspicions of the last day`() {
        #expect(
            sentence(afterHours: 100)
                == "412 nodes trusted, 2 suspected; 3 false suspicions in 24 h"
        )
    }

    @Test func `names a shorter time, and closed connections apart`() {
        #expect(
            sentence(afterHours: 12, closingsPerDay: 10).contains(
                "; 1 false suspicion in 12 h (and 5 after closed connections)"))
    }

    @Test func `has a warning for a hold and for a detector that does not listen`() {
        func warnings(_ listening: Listening, holds: [String] = []) -> [String] {
            let now = Instant(nanoseconds: 0)
            let view = Detection.View(at: now, listening: listening, heldGroups: holds)
            return ServiceHealth(now: now, detection: view, alerting: Alerting.View(at: now)).warnings
        }
        #expect(Listening.allCases.filter { warnings($0).isEmpty } == [.yes, .catchingUp])
        #expect(warnings(.overloaded, holds: ["edge"]).last?.hasPrefix("Suspicions in group edge are held") == true)
    }
}
