import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiNotifications

@Suite struct `The whole service` {
    @Test(Soak.service.trait) func `does what a user expects in generated stories`() throws {
        let first = try Soak.service.seed(short: 0)
        let kept: [UInt64] = [1517]
        for seed in kept + Array(first..<first + (Soak.isFull ? 2000 : inFull(8, quickly: 4))) {
            let story = Story(generatedFrom: seed)
            guard let complaint = try StoryWorld(story).play().first else { continue }
            Issue.record("\(try Trial(story: story, complaint: complaint).shrunk())")
        }
    }

    @Test func `pages for a death, and ends the page`() throws {
        let death = Fault(
            part: .node(0), kind: .crash, start: withSlow(300, quickly: 60), down: withSlow(900, quickly: 40))
        let world = try StoryWorld(Story(faults: [death]))
        #expect(try world.play(until: withSlow(Story.length, quickly: 240)) == [])
        #expect(world.summaries.count == 2)
    }

    @Test(.slow) func `ends the warning about restarts that have ended while the detector hung`() throws {
        let loop = Fault(part: .node(6), kind: .crash, start: 692, down: 4, up: 12, times: 54)
        let hang = Fault(part: .detector, kind: .hang, start: 1338, down: 693)
        #expect(try StoryWorld(Story(faults: [loop, hang])).play() == [])
    }

    @Test(
        .slow,
        arguments: [
            (up: 4, times: 6, warns: false), (up: 90, times: 6, warns: false), (up: 20, times: 40, warns: true),
        ])
    func `warns of restarts during a hang of the detector only if they go on`(up: Int, times: Int, warns: Bool) throws {
        let hang = Fault(part: .detector, kind: .hang, start: 100, down: 700)
        let loop = Fault(part: .node(17), kind: .crash, start: 120, down: 4, up: up, times: times)
        let world = try StoryWorld(Story(faults: [hang, loop]))
        #expect(try world.play(until: 1000) == [])
        #expect(world.messages.contains { $0.message.incident.nodes == ["edge/n5"] } == warns, "\(world.summaries)")
    }

    @Test(.slow) func `ends the warning about a loop that has ended in a pause of alerts`() throws {
        let loop = Fault(part: .group("web"), kind: .crash, start: 690, down: 5, up: 7, times: 45)
        let pause = Command(kind: .pause(.node(6), seconds: 433, isAlertsOnly: true), second: 1045)
        #expect(try StoryWorld(Story(seed: 1731, faults: [loop], commands: [pause])).play() == [])
    }

    @Test(.slow) func `tells of a run that has failed while the detector hung, and of its end`() throws {
        let hang = Fault(part: .detector, kind: .hang, start: 703, down: 468)
        let world = try StoryWorld(Story(faults: [hang, Fault(part: .node(26), kind: .crash, start: 800, down: 32)]))
        #expect(try world.play(until: 1200) == [])
        #expect(world.summaries.count { $0.hasPrefix("jobs/n1 ") } == 2, "\(world.summaries)")
    }

    @Test(.slow) func `lists each time that an alert names, also after a restart`() throws {
        let faults = [
            Fault(part: .node(26), kind: .crash, start: 200, down: 300),
            Fault(part: .node(27), kind: .hang, start: 200, down: 300),
            Fault(part: .detector, kind: .stop, start: 400, down: 5),
        ]
        let world = try StoryWorld(Story(faults: faults))
        _ = try world.play(until: 700)
        var count = 0
        for incident in world.messages.map(\.message.incident) {
            let sentences = [incident.summary, incident.cause ?? ""] + incident.runs
            let named = sentences.joined().matches(of: /[-\d]{10} [:\d]{8} UTC/).map { String($0.output) }
            #expect(Set(named).isSubset(of: incident.times.all.map(\.forPeople)), "\(sentences)")
            count += named.count
        }
        #expect(count >= 4)
    }

    @Test(.slow) func `keeps a job's excuse for the downtime that loses its ping`() throws {
        let loop = Fault(part: .detector, kind: .crash, start: 288, down: 35, up: 10, times: 19)
        #expect(try StoryWorld(Story(seed: 350_960_508, faults: [loop])).play(until: 1200) == [])
    }
}
