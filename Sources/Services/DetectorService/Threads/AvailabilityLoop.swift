import PhiAccrual
import PhiAlertTiming
import PhiAvailability
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiZeroMQ

/// The thread that keeps the `AvailabilityBook`, and answers requests about the past from it. It has a low priority, and no other
/// thread waits for it. Requests wait until it has read the history.
struct AvailabilityLoop: ~Copyable {
    /// What the earlier run left besides its events.
    struct Restored: Sendable {
        /// The end of each pause of a node, in Unix nanoseconds.
        var pauses: [NodeIdentity: Int64]
    }
    private static let tick: Duration = .seconds(5)
    private static let trimInterval: Duration = .seconds(3600)

    private var loop: EventLoop
    private let stop: WakeUp
    private var book: AvailabilityBook
    /// Its level is also that of requests that name none.
    private var alertRule: AlertRule
    private let firstLevel: String
    /// Nil once the earlier events are read.
    private var restored: Restored?
    private var store: StoreWriter?
    private let link: AvailabilityLink
    private let links: ServiceLinks

    init(
        _ configuration: ServiceConfiguration, _ restored: Restored, _ link: AvailabilityLink, _ links: ServiceLinks,
        stop: WakeUp
    ) {
        loop = EventLoop(until: stop, clock: links.clocks.monotonic)
        loop.add(link.inputs)
        book = AvailabilityBook(levels: configuration.levels.map(\.name), maxAge: configuration.limits.history)
        alertRule = AlertRule(configuration)
        firstLevel = configuration.levels[0].name
        (self.restored, self.link, self.links, self.stop) = (restored, link, links, stop)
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
                book.trim(at: now)
                nextTrim = links.now + Self.trimInterval
            }
            try loop.wait(until: links.now + Self.tick)
        }
    }

    private var now: Timestamp { Timestamp(unixNanoseconds: links.clocks.wall()) }

    private mutating func applyEvents() {
        if restored == nil { for event in link.dequeueEvents() { book.apply(event) } }
    }

    private mutating func apply(_ input: AvailabilityLink.Input) {
        switch input {
        case .past(let earlier): read(earlier)
        case .manyEvents: applyEvents()
        case .alertRule(let rule): alertRule = rule
        case .request(let question, let sink):
            applyEvents()
            book.restore(links.alerting.view.down.dropped)
            links.publisher.put(.reply(Reply(content: answer(question), sink: sink)))
            link.noteAnswer()
        }
    }

    private mutating func read(_ earlier: [EarlierEvents]) {
        guard let restored = restored.take() else { return }
        store = earlier.last?.writer
        for events in earlier { events.read(into: &book) { [stop] in stop.isSignalled } }
        for (node, end) in restored.pauses { book.restore(pauseOf: node, until: end) }
        book.endRestoration()
    }

    /// The JSON is written here: the publisher would need many milliseconds for it.
    private func answer(_ question: AvailabilityLink.Question) -> Reply.Content {
        do {
            let json = try json(answering: question)
            return .answer { json }
        } catch {
            return .refusal(error as? ControlError ?? ControlError(.refused, "the answer cannot be written: \(error)"))
        }
    }

    private func json(answering question: AvailabilityLink.Question) throws -> [UInt8] {
        switch question {
        case .availability(let request):
            var answer = try book.answer(request, defaultLevel: alertRule.level, at: now)
            answer.isMemoryOnly = store.map { $0.loss != nil } ?? true
            return try WireJSON.encode(answer)
        case .tuning(let answer):
            let past = book.past(under: alertRule.waits, causesAlerts: alertRule.level == firstLevel, at: now)
            return try answer(past, alertRule)
        case .pastIncidents(let cursor, let limit, var answer):
            (answer.closed, answer.next) = book.incidents.page(before: cursor, limit: limit)
            return try WireJSON.encode(answer)
        }
    }
}

/// Which suspicions cause an alert.
struct AlertRule: Sendable {
    let level: String
    let waits: AlertWaits

    init(_ configuration: ServiceConfiguration) {
        level = configuration.levelOfIncidents
        waits = configuration.incidents.waits
    }
}

extension ServiceConfiguration {
    var levelOfIncidents: String { incidentsOfDetector.level ?? levels[0].name }
}
