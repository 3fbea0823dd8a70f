import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiZeroMQ

/// The thread that runs the `RecordedPast`. It has a low priority, and no other thread waits for it. Requests wait until it has read
/// the history.
struct AvailabilityLoop: ~Copyable {
    private static let tick: Duration = .seconds(5)
    private static let trimInterval: Duration = .seconds(3600)

    private var loop: EventLoop
    private let stop: WakeUp
    private var past: RecordedPast
    private let link: AvailabilityLink
    private let links: ServiceLinks

    init(_ past: RecordedPast, _ link: AvailabilityLink, _ links: ServiceLinks, stop: WakeUp) {
        loop = EventLoop(until: stop, clock: links.clocks.monotonic)
        loop.add(link.inputs)
        self.past = past
        self.link = link
        self.links = links
        self.stop = stop
    }

    mutating func run() throws(ZeroMQError) {
        lowerPriorityOfCurrentThread()
        // Earlier events that nobody reads would keep the state folder locked.
        defer { _ = link.inputs.drain() }
        var nextTrim = links.now + Self.trimInterval
        while !loop.isStopped {
            for input in link.inputs.drain() where !stop.isSignalled { apply(input) }
            applyEvents()
            if links.now >= nextTrim {
                past.trim(at: now)
                nextTrim = links.now + Self.trimInterval
            }
            try loop.wait(until: links.now + Self.tick)
        }
    }

    private var now: Timestamp { Timestamp(unixNanoseconds: links.clocks.wall()) }

    private mutating func applyEvents() { if past.hasReadEarlierRuns { past.apply(link.dequeueEvents()) } }

    private mutating func apply(_ input: AvailabilityLink.Input) {
        switch input {
        case .past(let earlier): past.read(earlier) { [stop] in stop.isSignalled }
        case .manyEvents: applyEvents()
        case .alertRule(let rule): past.alertRule = rule
        case .request(let question, let sink):
            applyEvents()
            let content = past.answer(question, dropped: links.alerting.view.down.dropped, at: now)
            links.publisher.put(.reply(Reply(content: content, sink: sink)))
            link.noteAnswer()
        }
    }
}
