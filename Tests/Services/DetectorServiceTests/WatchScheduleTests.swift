import PhiAccrual
import Testing

@testable import PhiReceivingService

@Suite struct `The schedule of the watch on connections` {
    private var schedule = WatchSchedule(maxConnections: 20_000, resident: 0, at: .seconds(0))

    private mutating func step(
        at second: Int, descriptors: Int = 9000, resident: Int = 0, isShort: Bool = false, isAccepting: Bool = true
    ) -> WatchSchedule.Step {
        schedule.step(
            resident: resident, descriptors: descriptors, isShort: isShort, isAccepting: isAccepting,
            at: .seconds(second))
    }

    @Test(arguments: [250, 1000, 19_000])
    mutating func `examines as many quiet connections in an hour, however many there are`(count: Int) {
        let steps = (1...3600).map { step(at: $0, descriptors: count) }
        #expect((170_000...200_000).contains(count * steps.count { $0 == .examine }))
        #expect(steps.count { $0 != .nothing } == 720)
    }

    @Test mutating func `examines soon after connections come or go, and sooner if they are many`() {
        #expect(step(at: 5) == .examine)
        #expect(step(at: 10, descriptors: 9001) == .report)
        #expect(step(at: 15, descriptors: 9001) == .examine)
        #expect(step(at: 20, descriptors: 8000) == .examine)
        #expect(step(at: 29, descriptors: 8000, isAccepting: false) == .examine)
    }

    @Test mutating func `examines at once when memory grows or is short`() {
        #expect(step(at: 5) == .examine)
        #expect(step(at: 6, resident: 30_000_000) == .nothing)
        #expect(step(at: 6, resident: 40_000_000) == .examine)
        #expect(step(at: 6, resident: 40_000_000, isShort: true) == .examine)
        #expect(step(at: 7, resident: 0) == .nothing)
        #expect(step(at: 7, resident: 40_000_000) == .examine)
    }

    @Test func `looks at the memory before a flood could use it up`() {
        let waits = [-5, 20, 120, 4000].map {
            schedule.nextLook(resident: 0, limit: $0 * 1_000_000, at: .seconds(0)) - Instant.seconds(0)
        }
        #expect(waits == [50, 50, 120, 500].map { .milliseconds($0) })
    }
}
