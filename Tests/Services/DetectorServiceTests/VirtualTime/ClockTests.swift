import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorService

@Suite struct `A service whose clocks go wrong` {
    @Test(arguments: [3600, -3600])
    func `reports a step of civil time, and stamps events with the new time`(seconds: Int64) throws {
        let notice = try noticeAfterShift(boot: .zero, wall: .seconds(seconds))
        #expect(notice.code == "clock-step" && notice.node == nil)
        #expect(notice.numbers["seconds"] == Double(seconds))
    }

    @Test func `reports that its machine was suspended, and suspects no node for it`() throws {
        let notice = try noticeAfterShift(boot: .seconds(3600), wall: .seconds(3600))
        #expect(notice.code == "suspended" && notice.node == nil)
        #expect(notice.numbers["seconds"] == 3600)
    }

    /// Also expects that a running node keeps its verdict, and that the first event of a new node has the shifted time.
    private func noticeAfterShift(boot: Duration, wall: Duration) throws -> NoticeMessage {
        let world = try VirtualStage()
        try world.start("steady")
        try world.run(for: .seconds(10))
        #expect(try world.newEvents().transitions(of: "steady").last?.to == .trusted)

        world.shiftClocks(boot: boot, wall: wall)
        try world.run(for: .seconds(20))
        try world.start("newcomer")
        let events = try world.newEvents()
        #expect(events.transitions(of: "steady").isEmpty)
        #expect(events.transitions(of: "newcomer").first?.place.at.unixNanoseconds == world.clocks.wall())
        return try #require(events.notices.first)
    }
}
