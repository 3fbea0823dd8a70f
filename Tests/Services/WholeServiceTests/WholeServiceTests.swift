import PhiTestSupport
import Testing

@Suite struct `The whole service` {
    @Test(Soak.service.trait) func `does what a user expects in generated stories`() throws {
        let first = try Soak.service.seed(short: 0)
        var knownLosses = 0
        for seed in first..<first + (Soak.isFull ? 2000 : 8) {
            let hearing = try Hearing(Story(generatedFrom: seed))
            if let fault = hearing.fault { Issue.record("\(try fault.shrunk())") }
            if hearing.knownLoss != nil { knownLosses += 1 }
        }
        print("\(knownLosses) stories have a known loss")
    }

    @Test(.tags(.slow)) func `pages for a death, and ends the page`() throws {
        let death = Fault(part: .node(0), kind: .crash, start: 300, down: 900)
        let world = try StoryWorld(Story(faults: [death]))
        #expect(try world.play() == [])
        #expect(world.summaries.count == 2)
    }

    @Test(.tags(.slow)) func `ends the warning about restarts that have ended while the detector hung`() throws {
        let loop = Fault(part: .node(6), kind: .crash, start: 692, down: 4, up: 12, times: 54)
        let hang = Fault(part: .detector, kind: .hang, start: 1338, down: 693)
        #expect(try StoryWorld(Story(faults: [loop, hang])).play() == [])
    }

    @Test(.tags(.slow)) func `tells of a run that has failed while the detector hung, and of its end`() throws {
        let hang = Fault(part: .detector, kind: .hang, start: 703, down: 468)
        let world = try StoryWorld(Story(faults: [hang, Fault(part: .node(26), kind: .crash, start: 800, down: 32)]))
        #expect(try world.play(until: 1200) == [])
        #expect(world.summaries.count { $0.hasPrefix("jobs/n1 ") } == 2, "\(world.summaries)")
    }

    @Test(.tags(.slow)) func `keeps a job's excuse for the downtime that loses its ping`() throws {
        let loop = Fault(part: .detector, kind: .crash, start: 288, down: 35, up: 10, times: 19)
        #expect(try StoryWorld(Story(seed: 350_960_508, faults: [loop])).play(until: 1200) == [])
    }

    /// Phi excuses each short or polite absence, and forgets that it has.
    @Test(
        .tags(.slow),
        arguments: [
            [Fault(part: .node(0), kind: .crash, start: 300, down: 9, up: 1, times: 70)],
            [Fault(part: .node(0), kind: .stop, start: 300, down: 45, up: 5, times: 14)],
            [Fault(part: .relay, kind: .crash, start: 300, down: 13, up: 3, times: 44)],
            [Fault(part: .group("db"), kind: .stop, start: 300)],
            [Fault(part: .prober, kind: .stop, start: 300)],
            [
                Fault(part: .node(0), kind: .crash, start: 300, down: 900),
                Fault(part: .detector, kind: .crash, start: 301, down: 1, up: 4, times: 140),
            ],
        ])
    func `does not page for all that is away most of the time`(faults: [Fault]) throws {
        let complaints = try StoryWorld(Story(faults: faults)).play(until: 1000)
        knownLoss(
            "No one is paged for a node that is away for most of ten minutes.",
            measured: complaints.contains { $0.kind == .untold } ? 1 : 0, known: 1, acceptable: 0)
        #expect(complaints.allSatisfy { $0.kind == .untold })
    }
}
