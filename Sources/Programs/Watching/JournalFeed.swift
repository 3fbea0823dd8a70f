import PhiAccrual
import PhiClient
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRequests
import PhiZeroMQ

/// Reads the verdicts of a cluster from one of its detectors, without access to etcd. If that one fails, it turns to the next.
///
/// Each detector numbers these events itself, so the present state follows after a change of the detector.
struct JournalFeed {
    private typealias Page = EventsAnswer<EventMessage>
    private static let timeout = Duration.seconds(3)

    private let cluster: String
    private let detectors: [Endpoint]
    private let stop: WakeUp
    private let deliver: (VerdictFeed.Item) -> Void
    private var start: PhiEvents.Start
    /// Nil once it has got the state.
    private var onState: (@Sendable (EventMessage) -> Void)?
    private var position: (epoch: UInt64, sequence: UInt64)?

    /// - Parameter detectors: Their endpoints for requests.
    init(
        cluster: String, at detectors: [Endpoint], from start: VerdictFeed.Start, stop: WakeUp,
        deliver: @escaping (VerdictFeed.Item) -> Void
    ) {
        self.cluster = cluster
        self.detectors = detectors
        self.stop = stop
        self.deliver = deliver
        self.start = start.position
        onState = start.onState
        position = start.cursor.map { ($0.epoch, $0.through) }
    }

    /// Returns when `stop` is signalled.
    mutating func run() throws {
        var index = 0
        while !stop.isSignalled {
            var client = try ControlClient(endpoint: detectors[index])
            do {
                try follow(at: &client)
            } catch let error as ControlError where error.code == .gone || error.code == .otherEpoch {
                let sentence = "the detector at \(detectors[index].address) does not have the next event"
                let hasMoved = error.code == .otherEpoch && detectors.count > 1
                deliver(hasMoved ? .moved : .gap(after: position?.sequence ?? 0, sentence: sentence))
                position = nil
                start = .snapshot
            } catch {
                if let error = error as? ControlError, error.code != .busy, error.code != .refused { throw error }
                deliver(.trouble("the cluster \(cluster) cannot be read: \(error)"))
                deliver(.interrupted("\(error)"))
                index = (index + 1) % detectors.count
                usleep(300_000)
            }
        }
    }

    private mutating func follow(at client: inout ControlClient) throws {
        let status = try client.status(within: Self.timeout)
        guard let member = status.cluster, member.name == cluster else {
            throw ControlError(
                .noMatch, "this detector is not in the cluster \(cluster): name one that is with --from, or add --etcd")
        }
        guard let id = member.id else {
            throw ControlError(.busy, "this detector has not joined the cluster yet")
        }
        if let problem = member.problem { throw ControlError(.busy, problem) }
        deliver(.definition(levels: status.levels.map(\.name), id: id))
        if let onState { try readState(epoch: nil, at: &client, onState) }
        onState = nil
        if position == nil { position = try begin(at: &client) }
        var isLive = false
        var nextCheck = MonotonicClock.now
        while !stop.isSignalled, let (epoch, sequence) = position {
            let page = try read(.all, since: sequence, epoch: epoch, at: &client)
            for event in page.events { deliver(.event(event, json: event.json)) }
            position = (epoch, page.through)
            if page.more { continue }
            if !exchange(&isLive, with: true) { deliver(.live(epoch: epoch, sequence: page.through)) }
            if MonotonicClock.now >= nextCheck {
                nextCheck = MonotonicClock.now + .seconds(1)
                let present = try client.status(within: Self.timeout).cluster
                if let problem = present?.problem { throw ControlError(.busy, problem) }
                if let carriers = present?.silentCarriers { deliver(.silentCarriers(carriers)) }
                deliver(.trouble(nil))
            }
            deliver(.allRead)
            _ = try read(.news, since: page.through, epoch: epoch, at: &client)
        }
    }

    private func begin(at client: inout ControlClient) throws -> (epoch: UInt64, sequence: UInt64) {
        let end = try read(.news, since: 0, epoch: nil, at: &client)
        guard start == .snapshot else { return (end.epoch, start == .now ? end.through : 0) }
        try readState(epoch: end.epoch, at: &client) { event in
            if event.place.sequence <= end.through { deliver(.event(event, json: event.json)) }
        }
        return (end.epoch, end.through)
    }

    private func readState(epoch: UInt64?, at client: inout ControlClient, _ receive: (EventMessage) -> Void) throws {
        var page: Page?
        repeat {
            page = try read(.snapshot, since: page?.through ?? 0, epoch: epoch, at: &client)
            for event in page?.events ?? [] { receive(event) }
        } while page?.more == true
    }

    private func read(
        _ selection: EventQuery.Selection, since: UInt64, epoch: UInt64?, at client: inout ControlClient
    ) throws -> Page {
        let query = EventQuery(selection, since: since, epoch: epoch, prefix: EventQuery.clusterPrefix)
        return try client.request(ControlFrame(.events(query)), within: Self.timeout)
    }
}
