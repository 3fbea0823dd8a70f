import PhiAccrual
import Testing

@testable import PhiClient

private func at(_ milliseconds: Int) -> Instant { Instant(nanoseconds: Int64(milliseconds) * 1_000_000) }

@Suite struct `The pace of a subscriber` {
    @Test(arguments: 0..<50 as Range<UInt64>) func `is reported when it is behind, and never as worse than it is`(
        seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        // In milliseconds: an event happens after each interval, and handling it takes some time.
        let interval = Int.random(in: 1...500, using: &random)
        let handling = Int.random(in: 1...500, using: &random)
        var meter = LagMeter()
        var now = 0
        var lastReport: Int?
        for event in 1...2000 {
            now = max(now, event * interval)
            let waited = now - event * interval
            if meter.isQuestionDue(at: at(now)) { meter.noteEnd(UInt64(min(2000, now / interval)), at: at(now)) }
            if let report = meter.report(before: UInt64(event), at: at(now)) {
                #expect((.milliseconds(waited - 2000)...(.milliseconds(waited))).contains(report.time))
                lastReport = now
            }
            if waited > 4000 { #expect(now - (lastReport ?? -.max / 2) <= 11_000) }
            now += handling
        }
        let end = meter.reportWhenIdle(after: 2000)
        #expect(end?.time == (lastReport == nil ? nil : .zero))
    }

    @Test func `does not depend on a detector that answers its waits`() {
        var news = NewsWait()
        #expect([0, 100].map { news.isDue(at: at($0)) } == [true, false] && news.needsTopics)
        news.noteAnswer(isSuccess: true)
        #expect([200, 300].map { news.isDue(at: at($0)) } == [true, false] && !news.needsTopics)
        #expect([3200].map { news.isDue(at: at($0)) } == [true] && news.needsTopics)
        news.noteAnswer(isSuccess: false)
        #expect([3300, 6200].map { news.isDue(at: at($0)) } == [false, true] && news.needsTopics)
    }
}
