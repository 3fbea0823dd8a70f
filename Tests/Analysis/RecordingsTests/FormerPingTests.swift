import PhiAccrual
import Testing

@testable import PhiRecordings

@Suite struct `A ping in an earlier recording` {
    @Test func `gets the details before it once, and keeps its place among heartbeats`() {
        let now = Instant(nanoseconds: 5)
        let beat = Heartbeat(key: NodeKey(rawValue: 1), sequence: 3)
        var frame = Heartbeat(key: NodeKey(rawValue: 2), sequence: 0)
        frame.isPing = true
        frame.report = .failed
        var details = PingDetails()
        details.reason = "exit status 1"
        var former = FormerPings()
        former.describe(JobPing(.started, of: frame.key, details))
        let inputs = [
            former.convert(.heartbeats([frame], at: now)), former.convert(.heartbeats([beat, frame, beat], at: now)),
            former.dequeue(), former.dequeue(), former.dequeue(),
        ]
        let expected: [DetectorInput?] = [
            .ping(JobPing(.failed, of: frame.key, details), at: now), .heartbeats([beat], at: now),
            .ping(JobPing(.failed, of: frame.key), at: now), .heartbeats([beat], at: now), nil,
        ]
        #expect(inputs == expected)
    }
}
