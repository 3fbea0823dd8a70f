import PhiAccrual
import PhiTestSupport
import Testing

@Suite struct `A contending sender` {
    /// First heartbeats of contending senders: of a node whose clock was set back, and of one that restarted within a
    /// second.
    static let contenders: [(incarnation: UInt32, sequence: UInt32)] = [(3, 0), (3, 5000), (5, 0), (5, 40)]

    /// A node that was heard every second, until 99 s.
    private func trusted() -> Watch {
        var watch = Watch()
        watch.announce("a", at: 0)
        for number in 0..<100 as Range<Int64> {
            watch.receive(
                "a", UInt32(number), incarnation: 5, sent: .seconds(number), announcing: .seconds(1),
                at: .seconds(number))
        }
        return watch
    }
    private func suspected() -> Watch {
        var watch = trusted()
        watch.advance(to: .seconds(200))
        return watch
    }

    @Test(arguments: contenders) func `is accepted after three in order once the node is suspected`(
        incarnation: UInt32, sequence: UInt32
    ) {
        var watch = suspected()
        #expect(watch.receive("a", sequence, incarnation: incarnation, sent: .seconds(1001), at: .seconds(201)).isEmpty)
        #expect(
            watch.receive("a", sequence + 1, incarnation: incarnation, sent: .seconds(1002), at: .seconds(202)).isEmpty)
        #expect(
            watch.receive("a", sequence + 2, incarnation: incarnation, sent: .seconds(1003), at: .seconds(203)) == [
                .notice(.restarted, at: .seconds(203)), .change("a", .suspected, .trusted, at: .seconds(203)),
            ])
        #expect(watch.outcome == .fresh)
        let status = watch.status("a")
        #expect(status?.incarnation == incarnation)
        #expect(status?.sequence == sequence + 2)
        #expect(status?.lost == 0)
        #expect(status?.samples == 99)
        #expect(watch.receive("a", sequence + 3, incarnation: incarnation, at: .seconds(204)).isEmpty)
        #expect(watch.outcome == .fresh)
    }
    @Test(arguments: contenders) func `is not accepted while the node is trusted, however often it sends`(
        incarnation: UInt32, sequence: UInt32
    ) throws {
        var watch = trusted()
        for number in 0..<50 {
            #expect(watch.receive("a", sequence + UInt32(number), incarnation: incarnation, at: .seconds(99)).isEmpty)
        }
        #expect(watch.status("a")?.discarded == 50)
        // Its heartbeats before the suspicion count, since no other sender was heard.
        let deadline = try #require(watch.deadline("a"))
        #expect(watch.advance(to: deadline).count == 1)
        #expect(watch.receive("a", sequence + 50, incarnation: incarnation, at: deadline).count == 2)
        #expect(watch.verdict("a") == .trusted)
    }
    @Test(arguments: contenders) func `prevents the suspicion of a node that is back before it was missed`(
        incarnation: UInt32, sequence: UInt32
    ) {
        var watch = trusted()
        var emitted: [Emitted] = []
        for number in 0..<20 as Range<Int64> {
            let now = Int64.milliseconds(99_300) + .seconds(number)
            emitted += watch.advanceIdeally(before: now)
            emitted += watch.receive(
                "a", sequence + UInt32(number), incarnation: incarnation, sent: .seconds(1000 + number),
                announcing: .seconds(1), at: now)
        }
        #expect(emitted == [.notice(.restarted, at: .milliseconds(101_300))])
    }
    @Test(arguments: contenders) func `prevents the suspicion of a node that is back within its timeout`(
        incarnation: UInt32, sequence: UInt32
    ) throws {
        var watch = trusted()
        let deadline = try #require(watch.deadline("a"))
        #expect(watch.advance(to: deadline - 1).isEmpty)
        var emitted: [Emitted] = []
        for number in 0..<20 as Range<Int64> {
            let now = deadline - 1 + .seconds(number)
            emitted += watch.advanceIdeally(before: now)
            emitted += watch.receive(
                "a", sequence + UInt32(number), incarnation: incarnation, sent: .seconds(1000 + number),
                announcing: .seconds(1),
                at: now)
        }
        #expect(emitted == [.notice(.restarted, at: deadline - 1 + .seconds(2))])
    }
    @Test func `that stops again postpones the suspicion at most three times`() throws {
        var watch = trusted()
        let deadline = try #require(watch.deadline("a"))
        var suspicion: Emitted?
        // Each heartbeat is of another incarnation, as if it were forged.
        for tenth in 1..<600 as Range<Int64> where suspicion == nil {
            let now = Int64.seconds(100) + .milliseconds(10 * tenth)
            suspicion = watch.advanceIdeally(before: now).first
            watch.receive("a", 0, incarnation: UInt32(tenth % 4), at: now)
        }
        guard case .change(_, _, _, .suspected, let at)? = suspicion else {
            Issue.record("not suspected")
            return
        }
        #expect(at > deadline + .seconds(1) && at < deadline + .seconds(3))
    }
    @Test func `that repeats accepted numbers revives no node`() {
        var watch = trusted()
        watch.advance(to: .seconds(200))
        for number in 0..<100 as Range<Int64> {
            let now = Int64.seconds(200 + number)
            #expect(watch.receive("a", UInt32(number), incarnation: 5, sent: .seconds(number), at: now).isEmpty)
        }
        #expect(watch.verdict("a") == .suspected)
    }
    @Test func `that repeats the start before the last one revives no node`() {
        var watch = trusted()
        watch.receive("a", 0, incarnation: 6, sent: .seconds(105), at: .seconds(105))
        watch.advance(to: .seconds(200))
        for number in 0..<100 as Range<Int64> {
            watch.receive("a", UInt32(number), incarnation: 5, sent: .seconds(number), at: .seconds(200 + number))
        }
        #expect(watch.verdict("a") == .suspected)
    }
    @Test func `of an earlier incarnation revives no node, after its clock was set back`() {
        var watch = trusted()
        watch.advance(to: .seconds(200))
        for number in 0..<5 as Range<Int64> {
            watch.receive("a", UInt32(number), incarnation: 3, sent: .seconds(number), at: .seconds(200 + number))
        }
        #expect(watch.status("a")?.incarnation == 3)
        watch.advance(to: .seconds(300))
        // Recorded when incarnation 5 was alive.
        #expect(watch.receive("a", 99, incarnation: 5, sent: .seconds(99), at: .seconds(300)).isEmpty)
        #expect(watch.verdict("a") == .suspected)
        #expect(watch.outcome == .staleIncarnation)
    }
    @Test func `whose last heartbeats arrive after those of its next start revives no node`() {
        var watch = trusted()
        watch.receive("a", 0, incarnation: 6, sent: .seconds(105), at: .seconds(105))
        watch.advance(to: .seconds(200))
        for number in 100..<105 as Range<Int64> {
            #expect(
                watch.receive("a", UInt32(number), incarnation: 5, sent: .seconds(number), at: .seconds(200)).isEmpty)
        }
        #expect(watch.status("a")?.incarnation == 6)
        #expect(watch.verdict("a") == .suspected)
    }
    @Test func `whose clock begins anew at each boot takes over after nine heartbeats`() {
        var watch = Watch()
        watch.announce("a", at: 0)
        let boot = Int64.seconds(25)
        for number in 0..<100 as Range<Int64> {
            let sent = boot + .seconds(number)
            watch.receive(
                "a", UInt32(number), incarnation: 25, sent: sent, announcing: .seconds(1), at: .seconds(number))
        }
        watch.advance(to: .seconds(200))
        var trustedAt: Int64?
        for number in 0..<20 as Range<Int64> where trustedAt == nil {
            let sent = boot + .seconds(number) + .milliseconds(300)
            watch.receive(
                "a", UInt32(number), incarnation: 25, sent: sent, announcing: .seconds(1), at: .seconds(200 + number))
            if watch.verdict("a") == .trusted { trustedAt = number }
        }
        #expect(trustedAt == 8)
    }
    @Test func `that repeats numbers and states no time needs nine heartbeats in order`() {
        var watch = suspected()
        for number in 0..<8 as Range<Int64> {
            #expect(watch.receive("a", UInt32(number), incarnation: 5, at: .seconds(200 + number)).isEmpty)
        }
        #expect(watch.receive("a", 8, incarnation: 5, at: .seconds(208)).count == 2)
    }
    @Test func `is not accepted if its sequence numbers do not rise`() {
        var watch = suspected()
        for number in (10..<60).reversed() {
            #expect(watch.receive("a", UInt32(number), incarnation: 4, at: .seconds(201)).isEmpty)
        }
        for incarnation in 1...4 {
            #expect(watch.receive("a", 70, incarnation: UInt32(incarnation), at: .seconds(202)).isEmpty)
        }
        #expect(watch.verdict("a") == .suspected)
    }
    @Test func `starts over when the accepted sender is heard`() {
        var watch = suspected()
        watch.receive("a", 0, incarnation: 4, at: .seconds(201))
        watch.receive("a", 1, incarnation: 4, at: .seconds(202))
        #expect(watch.receive("a", 100, incarnation: 5, at: .seconds(203)).count == 1)
        watch.advance(to: .hours(1))
        #expect(watch.receive("a", 2, incarnation: 4, at: .hours(1)).isEmpty)
        #expect(watch.receive("a", 3, incarnation: 4, at: .hours(1)).isEmpty)
        #expect(watch.receive("a", 4, incarnation: 4, at: .hours(1)).count == 2)
    }
    @Test func `is reported each time it takes over`() {
        var watch = suspected()
        for incarnation in [4, 3, 2] as [UInt32] {
            let now = Int64.hours(10 - Int64(incarnation))
            watch.advance(to: now)
            #expect(watch.verdict("a") == .suspected)
            watch.receive("a", 0, incarnation: incarnation, at: now)
            watch.receive("a", 1, incarnation: incarnation, at: now)
            #expect(watch.receive("a", 2, incarnation: incarnation, at: now).first == .notice(.restarted, at: now))
        }
    }
    @Test func `is accepted after a goodbye too`() {
        var watch = suspected()
        watch.receive("a", 100, incarnation: 5, isLeaving: true, at: .seconds(300))
        watch.receive("a", 0, incarnation: 4, at: .seconds(301))
        watch.receive("a", 1, incarnation: 4, at: .seconds(302))
        #expect(
            watch.receive("a", 2, incarnation: 4, at: .seconds(303)) == [
                .notice(.restarted, at: .seconds(303)), .change("a", .left, .trusted, at: .seconds(303)),
            ])
    }
}

@Suite struct `Two senders of one name` {
    private func alternate(_ watch: inout Watch, _ count: Int, other: UInt32, from first: UInt32) -> [Emitted] {
        (0..<UInt32(count)).flatMap { number -> [Emitted] in
            let now = Int64.seconds(Int64(first + number))
            return watch.receive("a", first + number, incarnation: 5, announcing: .seconds(1), at: now)
                + watch.receive(
                    "a", 7 + number, incarnation: other, announcing: .seconds(1), at: now + .milliseconds(500))
        }
    }
    @Test(arguments: [4, 5] as [UInt32]) func `are reported once`(other: UInt32) {
        var watch = Watch()
        watch.announce("a", at: 0)
        let emitted = alternate(&watch, 100, other: other, from: 1000)
        let notices = emitted.filter { if case .notice = $0 { true } else { false } }
        // Without times, only the share of discarded heartbeats tells the senders apart.
        let found = Int64.seconds(other == 5 ? 1010 : 1003) + .milliseconds(500)
        #expect(notices == [.notice(.duplicateNode, at: found)])
        #expect(emitted.count == 3)  // the notice, learning, and trusted
        #expect(watch.status("a")?.discarded == 100)
    }
    @Test func `are reported again after the node restarts`() {
        var watch = Watch()
        watch.announce("a", at: 0)
        _ = alternate(&watch, 20, other: 4, from: 1000)
        watch.receive("a", 0, incarnation: 6, at: .seconds(1020))
        var emitted: [Emitted] = []
        for number in 1..<20 as Range<UInt32> {
            emitted += watch.receive("a", number, incarnation: 6, at: .seconds(1020 + Int64(number)))
            emitted += watch.receive("a", 50 + number, incarnation: 5, at: .seconds(1020 + Int64(number)))
        }
        #expect(emitted == [.notice(.duplicateNode, at: .seconds(1024))])
    }
    @Test func `are not one sender with a few late heartbeats`() {
        var watch = Watch.trusting("a")
        watch.receive("a", 0, incarnation: 2, at: .seconds(10))
        for number in 100..<103 { #expect(watch.receive("a", UInt32(number), at: .seconds(10)).isEmpty) }
        for number in 1..<50 as Range<Int64> {
            #expect(watch.receive("a", UInt32(number), incarnation: 2, at: .seconds(10 + number)).isEmpty)
        }
        #expect(watch.verdict("a") == .trusted)
    }
}
