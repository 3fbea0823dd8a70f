import Foundation
import PhiAccrual
import PhiTestSupport
import Testing

@testable import PhiDetectorCluster

@Suite(.slow) struct `The job of a leader` {
    private let a = Leader(node: "a", token: 10, labels: [:])
    private let b = Leader(node: "b", token: 20, labels: [:])
    /// `PHI_LIVES` asks for more.
    private static let seeds = 0..<(ProcessInfo.processInfo.environment["PHI_LIVES"].flatMap { UInt64($0) } ?? 40)

    private func at(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }

    /// With an answer each second, and without the extensions.
    private func hear(_ leader: Leader?, in seconds: ClosedRange<Int>, by leadership: inout Leadership)
        -> [Leadership.Action]
    {
        seconds.flatMap { leadership.receive(leader, asked: at(Double($0)), at: at(Double($0))) }
            .filter { if case .extend = $0 { false } else { true } }
    }

    @Test func `never overlaps with another, and tokens rise, in random lives`() {
        for seed in Self.seeds {
            let life = LeadershipLife(seed: seed)
            #expect(life.faults.isEmpty && life.startedJobs >= 3, "seed \(seed): \(life.faults)")
        }
    }

    @Test func `overlaps with another in those lives if it starts too soon`() {
        #expect((0..<40).contains { LeadershipLife(seed: $0, startDelay: .seconds(5)).faults == ["two jobs overlap"] })
    }

    @Test(arguments: historySeeds(30, quickly: 5))
    func `has a token of its own, and runs when it could or someone is told, in random worlds`(seed: UInt64) throws {
        let world = try LeadWorld(seed: seed)
        try world.run()
        #expect(world.breaches == [], "\(world.story.joined(separator: "\n"))")
    }

    @Test func `shares its token in those worlds, and runs nowhere, if no process claims its term`() throws {
        var missing: Set<LeadJudge.Breach> = [.sharedToken, .noJob]
        for seed in 0..<40 as Range<UInt64> where !missing.isEmpty {
            let world = try LeadWorld(seed: seed, claims: false)
            try world.run()
            missing.subtract(world.breaches)
        }
        #expect(missing == [])
    }

    @Test(arguments: 1...3) func `that fails on every node leaves the other job in peace, and alerts`(nodes: Int) throws
    {
        let world = try LeadWorld(calm: Array(["a", "b", "c"].prefix(nodes)))
        let seconds = try world.play(seconds: 900) {
            for process in $0 where process.service.job == "cron" { process.failJob() }
        }
        #expect(seconds.dropFirst(90).allSatisfy { $0.jobs.contains("mail") && $0.isWarned })
        let mended = try world.play(seconds: 420)
        #expect(mended.last?.jobs.sorted() == ["cron", "mail"] && mended.last?.isWarned == false)
    }

    @Test func `that fails once alerts no one`() throws {
        let world = try LeadWorld(calm: ["a", "b"])
        let first = try world.play(seconds: 1) { $0.first?.failJob() }
        let seconds = try first + world.play(seconds: 120)
        #expect(!seconds.contains(where: \.isWarned) && seconds.last?.jobs.count == 2)
    }

    @Test(arguments: [0, 5, 25, 60]) func `may finish at a planned stop, and the next one follows at once`(time: Int)
        throws
    {
        let world = try LeadWorld(calm: ["a", "b"])
        var stopped: [LeadProcess] = []
        let first = try world.play(seconds: 1) { stopped = $0.filter { $0.job != nil } }
        for process in stopped { process.beginPlannedStop(withJobNeeding: .seconds(time)) }
        var lasted = 0
        let seconds = try world.play(seconds: 60) { _ in if stopped[0].job != nil { lasted += 1 } }
        #expect(first[0].jobs.count == 2 && world.breaches == [])
        #expect((min(time, 28)...min(time + 1, 31)).contains(lasted))
        #expect(seconds.count { $0.jobs.count < 2 } <= 2)
    }

    @Test func `starts after the delay, and stops five seconds after the last request that was answered`() {
        var leadership = Leadership(hasJob: true, node: "a")
        #expect(hear(a, in: 0...7, by: &leadership) == [.announce(a), .wait(.seconds(8))])
        #expect(leadership.advance(to: at(8)) == [.start(a, until: at(12))])
        #expect(leadership.receive(a, asked: at(9), at: at(11)) == [.extend(until: at(14))])
        #expect(leadership.advance(to: at(13.9)) == [])
        #expect(leadership.advance(to: at(14)) == [.stop, .announceUnknown])
        #expect(leadership.receive(a, asked: at(10), at: at(15)) == [])
    }

    @Test func `with a name has the token of its claim, and runs on when the token of its leader rises`() {
        var leadership = Leadership(hasJob: true, node: "a", startDelay: .zero)
        var withOwnToken = a
        withOwnToken.token += 1
        var renewed = a
        renewed.token += 2
        let claim = Claim.own(token: withOwnToken.token)
        #expect(
            leadership.receive(a, claim: claim, asked: at(0), at: at(0)) == [
                .announce(a), .start(withOwnToken, until: at(5)),
            ])
        #expect(
            leadership.receive(renewed, claim: claim, asked: at(1), at: at(1)) == [
                .announce(renewed), .extend(until: at(6)),
            ])
    }

    @Test func `does not start on answers from before the former leader's have expired`() {
        var leadership = Leadership(hasJob: true, node: "a")
        _ = hear(a, in: 0...4, by: &leadership)
        #expect(leadership.advance(to: at(8)) == [])
    }

    @Test func `without a node follows each leader as soon as the former job is gone`() {
        var leadership = Leadership(hasJob: true, node: nil)
        #expect(hear(a, in: 0...1, by: &leadership) == [.announce(a), .start(a, until: at(5))])
        #expect(hear(b, in: 2...3, by: &leadership) == [.stop, .announce(b)])
        #expect(leadership.noteEndOfJob(wasStopped: false) == false)
        #expect(leadership.advance(to: at(3)) == [.start(b, until: at(8))])
    }

    @Test(arguments: [false, true]) func `starts again in its term only if its guard stopped it`(wasStopped: Bool) {
        var leadership = Leadership(hasJob: true, node: "a", startDelay: .zero)
        _ = hear(a, in: 0...0, by: &leadership)
        #expect(leadership.noteEndOfJob(wasStopped: wasStopped) == !wasStopped)
        #expect(hear(a, in: 1...3, by: &leadership) == (wasStopped ? [.start(a, until: at(6))] : []))
    }

    @Test func `does not start with a token from a snapshot`() {
        var leadership = Leadership(hasJob: true, node: "a")
        _ = hear(b, in: 0...1, by: &leadership)
        #expect(hear(a, in: 2...20, by: &leadership) == [.refuse(a, highest: 20)])
        let again = Leader(node: "a", token: 21, labels: [:])
        #expect(hear(again, in: 21...29, by: &leadership).last == .start(again, until: at(34)))
    }
}
