import PhiBasics
import Testing

@testable import HeartbeatPublisher

struct `The schedule of a node` {
    private static let start = Instant(nanoseconds: 123_456_789)
    private var schedule = HeartbeatSchedule(start: start, interval: .seconds(1))

    /// The numbers of the heartbeats that a node sends if it wakes at this time after its start.
    private mutating func wake(after time: Duration) -> [UInt32] {
        (0..<100).compactMap { _ in schedule.takeDueSequence(at: Self.start + time) }
    }

    @Test mutating func `has one heartbeat in each interval, even if it is late`() {
        #expect(wake(after: .zero) == [0])
        #expect(wake(after: .seconds(1) - .nanoseconds(1)) == [])
        #expect(wake(after: .seconds(2) - .nanoseconds(1)) == [1])
        #expect(wake(after: .seconds(2)) == [2])
    }

    @Test(arguments: [2, 3, 60, 86_400] as [UInt32])
    mutating func `has only the present heartbeat after a freeze, and keeps its phase`(seconds: UInt32) {
        #expect(wake(after: .zero) == [0])
        #expect(wake(after: .seconds(seconds) + .milliseconds(400)) == [seconds])
        #expect(schedule.nextSlotStart == Self.start + .seconds(seconds + 1))
    }

    @Test mutating func `continues with 0 after the highest number`() {
        #expect(wake(after: .seconds(UInt32.max)) == [.max])
        #expect(wake(after: .seconds(UInt32.max) + .seconds(1)) == [0])
    }
}
