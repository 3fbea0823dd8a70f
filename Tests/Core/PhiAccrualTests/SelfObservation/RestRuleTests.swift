import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `The rule for rests` {
    private var rule = RestRule(longest: .milliseconds(1), at: Instant(nanoseconds: 0))
    private var now = Instant(nanoseconds: 0)

    /// The rest after the last of some turns.
    private mutating func rest(
        after turns: Int, of heartbeats: Int, every gap: Duration = .milliseconds(1), interval: Int64 = .seconds(1)
    ) -> Duration? {
        var end: Instant?
        for _ in 0..<turns {
            now = now + gap
            end = rule.rest(after: heartbeats, shortestInterval: interval, since: now)
        }
        return end.map { $0 - now }
    }

    @Test mutating func `rests only while heartbeats come often`() {
        #expect(rest(after: 100, of: 1, every: .milliseconds(10)) == nil)
        #expect(rest(after: 20, of: 1, every: .microseconds(100)) == .milliseconds(1))
        #expect(rest(after: 100, of: 9) == .milliseconds(1))
        #expect(rest(after: 1, of: 0) == nil)
        #expect(rest(after: 20, of: 1, every: .milliseconds(10)) == nil)
    }

    @Test mutating func `rests again soon after a long silence`() {
        _ = rest(after: 100, of: 9)
        #expect(rest(after: 1, of: 1, every: .seconds(3600)) != nil)
    }

    @Test mutating func `keeps rests short while a fast node is heard`() {
        _ = rest(after: 100, of: 9)
        #expect(rest(after: 1, of: 9, interval: 20_000_000) == .microseconds(200))
        #expect(rest(after: 900, of: 9) == .microseconds(200))
        #expect(rest(after: 1200, of: 9) == .milliseconds(1))
        #expect(rest(after: 100, of: 1000, interval: 1_000_000) == nil)
    }

    @Test mutating func `never rests without a longest time`() {
        rule = RestRule(longest: .zero, at: now)
        #expect(rest(after: 100, of: 1000) == nil)
    }
}
