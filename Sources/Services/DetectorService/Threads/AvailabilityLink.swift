import PhiAccrual
import PhiAvailability
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiTuning
import Synchronization

/// What the event publisher passes to `AvailabilityLoop`. It never waits for that thread, and single events do not wake it.
final class AvailabilityLink: Sendable {
    enum Question: Sendable {
        case availability(AvailabilityRequest)
        /// - Parameter present: Its ended incidents are to be replaced.
        case pastIncidents(before: Int?, limit: Int, present: IncidentsAnswer)
        /// Makes the JSON of an answer from the past suspicions.
        case tuning(@Sendable (FleetPast, AlertRule) throws -> [UInt8])
    }
    enum Input: Sendable {
        /// Comes before all events.
        case past([EarlierEvents])
        case manyEvents
        case alertRule(AlertRule)
        case request(Question, ReplySink)
    }
    private static let maxWaitingRequests = 64
    private static let manyEvents = 2048

    let inputs: Mailbox<Input>
    private let events = Mutex<[AvailabilityEvent]>([])
    private let waitingRequests = Atomic(0)

    init() throws { inputs = try Mailbox() }

    func add(_ more: [AvailabilityEvent]) {
        guard !more.isEmpty else { return }
        let count = events.withLock { events in
            events += more
            return events.count
        }
        if count >= Self.manyEvents, count - more.count < Self.manyEvents { inputs.put(.manyEvents) }
    }

    func dequeueEvents() -> [AvailabilityEvent] { events.withLock { exchange(&$0, with: []) } }

    /// Call it on the publisher's thread.
    func ask(_ question: Question, to sink: ReplySink) {
        guard waitingRequests.load(ordering: .relaxed) < Self.maxWaitingRequests else {
            let reason = "\(Self.maxWaitingRequests) requests about the past are waiting: try again in some seconds"
            return sink.put(.failure(ControlError(.busy, reason)))
        }
        waitingRequests.add(1, ordering: .relaxed)
        inputs.put(.request(question, sink))
    }

    func noteAnswer() { waitingRequests.subtract(1, ordering: .relaxed) }
}
