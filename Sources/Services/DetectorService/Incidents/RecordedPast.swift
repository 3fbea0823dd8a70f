import PhiAccrual
import PhiAlertTiming
import PhiAvailability
import PhiConfiguration
import PhiEvents
import PhiRequests

/// Keeps the `AvailabilityBook`, and answers requests about the past from it. It must read the earlier runs before it gets events.
struct RecordedPast {
    /// Its level is also that of requests that name none.
    var alertRule: AlertRule
    private var book: AvailabilityBook
    private let firstLevel: String
    /// The end of each pause of a node at the start, in Unix nanoseconds. Nil once the earlier events are read.
    private var pauseEnds: [NodeIdentity: Int64]?
    private var store: StoreWriter?

    init(_ configuration: ServiceConfiguration, pauses: [NodeIdentity: Incident.Pause]) {
        book = AvailabilityBook(levels: configuration.levels.map(\.name), maxAge: configuration.limits.history)
        alertRule = AlertRule(configuration)
        firstLevel = configuration.levels[0].name
        pauseEnds = pauses.mapValues(\.until.unixNanoseconds)
    }

    var hasReadEarlierRuns: Bool { pauseEnds == nil }

    /// - Parameter isStopped: Asked after each page of events.
    mutating func read(_ earlier: [EarlierEvents], unless isStopped: () -> Bool) {
        guard let pauseEnds = pauseEnds.take() else { return }
        store = earlier.last?.writer
        for events in earlier { events.read(into: &book, unless: isStopped) }
        for (node, end) in pauseEnds { book.restore(pauseOf: node, until: end) }
        book.endRestoration()
    }

    mutating func apply(_ events: [AvailabilityEvent]) { for event in events { book.apply(event) } }

    mutating func trim(at now: Timestamp) { book.trim(at: now) }

    /// The JSON is written here: the publisher would need many milliseconds for it.
    /// - Parameter dropped: The nodes that are down, and that the detector no longer watches.
    mutating func answer(_ question: AvailabilityLink.Question, dropped: [NodeIdentity: DroppedNode], at now: Timestamp)
        -> Reply.Content
    {
        book.restore(dropped)
        do {
            let json = try json(answering: question, at: now)
            return .answer { json }
        } catch {
            return .refusal(error as? ControlError ?? ControlError(.refused, "the answer cannot be written: \(error)"))
        }
    }

    private func json(answering question: AvailabilityLink.Question, at now: Timestamp) throws -> [UInt8] {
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
