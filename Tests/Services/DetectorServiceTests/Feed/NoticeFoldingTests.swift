import PhiAccrual
import Testing

@testable import PhiDetectorService

@Suite struct `Notices that would flood the feed` {
    private func instant(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }

    @Test func `are published up to a limit, and then as one sum`() {
        var folding = NoticeFolding(period: .seconds(1), limit: 20)
        var admitted = 0
        for number in 0..<300 where folding.admits(at: instant(Double(number) / 1000)) { admitted += 1 }
        let early = folding.takeSum(at: instant(0.999))
        #expect(admitted == 20 && early == nil)
        let (sum, later) = (folding.takeSum(at: instant(1)), folding.takeSum(at: instant(5)))
        #expect(sum == NoticeFolding.Sum(count: 280) && later == nil)
        let isAdmitted = folding.admits(at: instant(6))
        #expect(isAdmitted)
    }

    @Test func `are published in any case if they are twice as long as all before`() {
        var folding = NoticeFolding(period: .seconds(60), limit: 1)
        let pauses = [200, 300, 150, 400, 700, 900, 100].map(Duration.milliseconds)
        var admitted: [Duration] = []
        for (number, pause) in pauses.enumerated() where folding.admits(pause, at: instant(Double(number))) {
            admitted.append(pause)
        }
        #expect(admitted == [.milliseconds(200), .milliseconds(400), .milliseconds(900)])
        let sum = folding.takeSum()
        #expect(sum == NoticeFolding.Sum(count: 4, time: .milliseconds(1250)))
    }
}
