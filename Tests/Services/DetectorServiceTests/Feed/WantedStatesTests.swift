import PhiEvents
import PhiRequests
import PhiTestSupport
import Synchronization
import Testing

@testable import PhiAccrual
@testable import PhiDetectorService

@Suite struct `A subscriber of some states` {
    private final class Replies: Sendable {
        let all = Mutex<[Bool?]>([])
        /// Notes whether there is news, or nil for an error.
        var sink: ReplySink {
            ReplySink { [self] reply in
                all.withLock {
                    $0.append(
                        (try? reply.get()).flatMap { try? WireJSON.decode(EventsAnswer<EventMessage>.self, from: $0) }?
                            .more)
                }
            }
        }
        func take() -> [Bool?] { all.withLock { exchange(&$0, with: []) } }
    }

    @Test(.slow, arguments: 0..<50 as Range<UInt64>) func `is told of each wanted event at once, and of no other`(
        seed: UInt64
    )
        throws
    {
        var random = SplitMix64(seed: seed)
        let verdicts = Verdict.allCases
        let wanted = Set(verdicts.shuffled(using: &random).prefix(.random(in: 1...2, using: &random)))
        var log = EventLog(epoch: 7, capacity: 1000)
        var waiting = WaitingSubscribers()
        let replies = Replies()
        var wait = EventQuery(.news, since: 0, epoch: 7)
        wait.states = WantedStates(wanted)
        var fetch = wait
        fetch.selection = .all
        fetch.limit = .random(in: 1...3, using: &random)
        try waiting.add(wait, rights: nil, sink: replies.sink)
        for _ in 0..<100 {
            var expected: [[UInt8]] = []
            for _ in 0..<Int.random(in: 0...4, using: &random) {
                // Names and labels that look like states must not matter.
                let names = verdicts.shuffled(using: &random)
                var change = TransitionMessage(
                    about: try NodeIdentity(group: "from", name: names[2].rawValue), level: "suspect")
                change.from = names[0]
                change.to = names[1]
                change.labels = ["from": names[3].rawValue, "to": names[4].rawValue]
                change.place = log.nextPlace(on: change.topic, at: Timestamp(unixNanoseconds: 0))
                let event = StoredEvent(.transition(change))
                log.append(event, of: .transition(change))
                if !wanted.isDisjoint(with: [change.from, change.to]) { expected.append(event.json) }
            }
            let isTimeUp = Int.random(in: 0..<5, using: &random) == 0
            for reply in waiting.answer(from: log, isTimeUp: isTimeUp) { reply.deliver() }
            guard isTimeUp || !expected.isEmpty else {
                #expect(replies.take().isEmpty)
                continue
            }
            #expect(replies.take() == [!expected.isEmpty])
            var fetched: [[UInt8]] = []
            for _ in 0..<5 {
                let page = try log.page(fetch, [[]])
                fetched += page.events.map(\.json)
                fetch.since = page.through
            }
            #expect(fetched == expected && fetch.since == log.lastSequence)
            wait.since = fetch.since
            try waiting.add(wait, rights: nil, sink: replies.sink)
        }
    }

    @Test func `is refused while too many others wait, and with another epoch`() throws {
        var waiting = WaitingSubscribers()
        let replies = Replies()
        let query = EventQuery(.news, since: 0, epoch: 6)
        for _ in 0..<WaitingSubscribers.capacity { try waiting.add(query, rights: nil, sink: replies.sink) }
        #expect(throws: ControlError.self) { try waiting.add(query, rights: nil, sink: replies.sink) }
        for reply in waiting.answer(from: EventLog(epoch: 7, capacity: 1), isTimeUp: false) { reply.deliver() }
        #expect(replies.take() == Array(repeating: nil, count: WaitingSubscribers.capacity))
        try waiting.add(query, rights: nil, sink: replies.sink)
    }
}
