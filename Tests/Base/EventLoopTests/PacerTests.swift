import PhiAccrual
import PhiEventLoop
import Testing

@Suite struct `A pacer` {
    @Test func `serves a request at once, a flood about once a second, and the last request too`() throws {
        var pacer = Pacer()
        var actions: [Int64] = []  // ms
        for time in Int64(0)..<60_000 {
            pacer.request()
            if pacer.admit(at: Instant(nanoseconds: time * 1_000_000)) { actions.append(time) }
        }
        #expect(actions.first == 0 && actions.count <= 80)
        let due = try #require(pacer.due)
        #expect(due < Instant(nanoseconds: 61_000_000_000))
        let (isLastServed, isServedTwice) = (pacer.admit(at: due), pacer.admit(at: due + .seconds(10)))
        #expect(isLastServed && !isServedTwice)
    }
}
