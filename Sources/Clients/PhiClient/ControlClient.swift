import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiZeroMQ

/// Sends a service one request at a time, and waits for the answer.
///
/// Of the detectors of a cluster, it stays with one until that cannot be reached, leaves a request unanswered, or refuses a change.
package struct ControlClient: ~Copyable {
    private let socket: Socket
    private let connector: Connector
    private let monitoring: Connector.Monitoring
    private var poller = Poller()
    /// The one in use comes first.
    private let detectors: [Endpoint]
    package var endpoint: Endpoint { detectors[0] }
    private var lastID: Int64 = 0
    /// Whether the last request got no answer. Its connection may be dead, so the next request uses another one.
    private var needsConnection = false
    /// What to do if an answer takes longer than this.
    package var onDelay: (time: Duration, action: () -> Void)?
    /// Of a frame, in bytes: far more than any answer or event has.
    static let maximumSize: Int64 = 64 << 20

    /// - Throws: If the endpoint cannot be used. Whether a service is there shows at the first request.
    package init(endpoint: Endpoint) throws(ZeroMQError) { try self.init(anyOf: [endpoint]) }

    /// - Parameter monitoring: With `always`, a request fails as soon as its connection closes. That suits a client that is never idle.
    /// - Precondition: There is at least one detector.
    package init(
        anyOf detectors: [Endpoint], monitoring: Connector.Monitoring = .forNames
    ) throws(ZeroMQError) {
        try self.init(anyOf: detectors, monitoring: monitoring, replacing: nil)
    }

    private init(anyOf detectors: [Endpoint], monitoring: Connector.Monitoring, replacing former: Connector?)
        throws(ZeroMQError)
    {
        let context = try Context()
        let socket = try Socket(.dealer, in: context)
        try socket.set(.linger, to: 0)
        // A request that waited for a detector would be carried out after its caller had given up.
        try socket.set(.immediate, to: 1)
        try socket.apply(.client)
        try socket.setMaximumMessageSize(Self.maximumSize)
        let connector = try Connector(
            of: socket, to: [detectors[0]], monitoring: monitoring, in: context, replacing: former)
        _ = poller.add(socket)
        poller.add(connector)
        self.connector = connector
        self.detectors = detectors
        self.monitoring = monitoring
        self.socket = socket
    }

    /// A client of a single detector connects anew.
    package mutating func turnToNextDetector() throws(ZeroMQError) {
        try connectAnew(to: detectors.dropFirst() + [endpoint])
    }

    /// It takes a new socket. libzmq closes a connection in the background, and would still accept a request for it meanwhile.
    private mutating func connectAnew(to detectors: [Endpoint]) throws(ZeroMQError) {
        var next = try ControlClient(anyOf: detectors, monitoring: monitoring, replacing: connector)
        next.lastID = lastID
        next.onDelay = onDelay
        self = next
    }

    mutating func members(_ query: MembersQuery, within timeout: Duration) throws -> MembersPage {
        let request = try send(ControlFrame(.members(query)), within: timeout)
        var reply: EventsReply?
        let header: MembersPage.Header = try receiveAnswer(to: request) { json in
            reply = EventsReply(json)
            return reply?.frameJSON ?? json
        }.answer
        return MembersPage(header, eventsOf: reply)
    }

    /// Reads all pages of a history. `timeout` applies to each of them.
    /// - Parameter onPage: Gets the JSON of the entries. The detector makes the next page meanwhile.
    /// - Returns: Whether only the events in memory were searched.
    package mutating func history(_ query: HistoryRequest, within timeout: Duration, onPage: ([[UInt8]]) -> Void)
        throws -> Bool
    {
        var query = query
        var request = try send(ControlFrame(.history(query)), within: timeout)
        while true {
            var entries: [[UInt8]] = []
            let end: HistoryAnswer<EventMessage> = try receiveAnswer(to: request) { json in
                let reply = HistoryReply(json)
                entries = reply.entries
                return reply.frameJSON
            }.answer
            defer {
                onPage(entries)
                // A reader of the output may have taken any time.
                request.start = MonotonicClock.now
            }
            guard let next = end.next else { return end.isMemoryOnly }
            query.from = next.from
            query.cursor = next.cursor
            request = try send(ControlFrame(.history(query)), within: timeout)
        }
    }

    package mutating func status(within timeout: Duration) throws -> StatusAnswer {
        try request(.status, within: timeout)
    }

    /// All nodes that the service knows. `timeout` applies to each page of them.
    package mutating func nodes(within timeout: Duration) throws -> [NodesAnswer.Node] {
        try nodes(matching: .all, within: timeout).nodes
    }

    /// All pages in one answer. `timeout` applies to each of them.
    package mutating func nodes(matching filter: NodeFilter, within timeout: Duration) throws -> NodesAnswer {
        struct PageEnd: Codable, Sendable { var cursor: Int? }
        func page(from cursor: Int) -> ControlFrame {
            ControlFrame(.detector(.matchingNodes(filter, from: cursor, limit: ControlRequest.pageLimit)))
        }
        var all = NodesAnswer(nodes: [], cursor: nil)
        var others: [String: [String: Int]] = [:]
        var request = try send(page(from: 0), within: timeout)
        while true {
            // The detector makes the next page while this one is decoded.
            let (end, json): (PageEnd, [UInt8]) = try receiveAnswer(to: request)
            let next = try end.cursor.map { try send(page(from: $0), within: timeout) }
            let answer = try decode(json, to: request.frame, as: NodesAnswer.self).ok
            all.nodes += answer?.nodes ?? []
            others.merge(answer?.others ?? [:]) { $0.merging($1, uniquingKeysWith: +) }
            guard let next else { break }
            request = next
        }
        all.others = others
        return all
    }

    package mutating func request<Answer: Codable & Sendable>(
        _ question: DetectorRequest, within timeout: Duration
    ) throws -> Answer {
        try request(ControlFrame(.detector(question)), within: timeout)
    }

    /// - Throws: `ControlError` if the service refuses or its reply cannot be parsed; `NoAnswer` if there is no reply
    ///   in time; `HandshakeFailure` if the keys do not fit.
    package mutating func request<Answer: Codable & Sendable>(
        _ request: ControlFrame, within timeout: Duration
    ) throws -> Answer {
        // A detector that cannot use etcd refuses these, and another one may accept them.
        let changes: [ControlFrame.Action] = [.pause, .pauseAlerts, .resume, .forget, .tune]
        let isChange = changes.map(\.rawValue).contains(request.action)
        for _ in detectors.dropFirst() where isChange {
            do {
                return try receiveAnswer(to: try send(request, within: timeout)).answer
            } catch let error as ControlError where error.code == .refused {
                try turnToNextDetector()
            }
        }
        return try receiveAnswer(to: try send(request, within: timeout)).answer
    }

    /// A request that waits for its answer.
    private struct SentRequest {
        var frame: ControlFrame
        var start: Instant
        var timeout: Duration
        /// The last closing of a connection before the request left.
        var earlierClosing: ContinuousClock.Instant?
        var end: Instant { start + timeout }
    }

    /// Sends a request as soon as there is a connection.
    /// - Returns: The request with its ID.
    private mutating func send(_ request: ControlFrame, within timeout: Duration) throws -> SentRequest {
        if needsConnection { try turnToNextDetector() }
        try connector.advance(socket)
        lastID += 1
        var request = request
        request.id = lastID
        var sent = SentRequest(frame: request, start: MonotonicClock.now, timeout: timeout)
        let json = try WireJSON.encode(request)
        // Only the detector that gave a cursor can continue a list. `members` also sends the epoch, so any detector can answer it.
        let mayTurn = detectors.count > 1 && (request.cursor ?? 0 == 0 || request.epoch != nil)
        for attempt in 0... {
            // Each round gives the detectors a second more, for a slow link.
            let end = mayTurn ? MonotonicClock.now + .seconds(1 + attempt / detectors.count) : nil
            if try send(json, of: sent, until: end) { break }
            try turnToNextDetector()
        }
        sent.earlierClosing = connector.lastClosing
        return sent
    }

    /// - Returns: False if there is no connection by `end`.
    private mutating func send(_ json: [UInt8], of request: SentRequest, until end: Instant?) throws -> Bool {
        var nextTrial = MonotonicClock.now + .milliseconds(500)
        while try !socket.send([json]) {
            try wait(for: request, atMost: .milliseconds(1))
            let now = MonotonicClock.now
            if let end, now >= end { return false }
            guard now >= nextTrial else { continue }
            nextTrial = now + .seconds(5)
            let endOfTrial = min(now + .seconds(3), request.end, end ?? request.end)
            let trial = TrialHandshake(as: .dealer, with: endpoint, within: endOfTrial - now)
            guard trial != .unknown, MonotonicClock.now < request.end else { continue }
            if try socket.send([json]) { break }
            try connectAnew(to: detectors)  // libzmq gives up after some failed handshakes
            if case .failed(let failure) = trial { throw failure }
        }
        return true
    }

    /// Waits for a message.
    /// - Throws: `NoAnswer` if the time of the request is over.
    private mutating func wait(for request: SentRequest, atMost time: Duration = .seconds(60)) throws {
        let now = MonotonicClock.now
        guard now < request.end else {
            needsConnection = true
            throw NoAnswer(endpoint: endpoint, timeout: request.timeout)
        }
        if let onDelay, now >= request.start + onDelay.time {
            onDelay.action()
            self.onDelay = nil
        }
        let end = min(request.end, now + time, onDelay.map { request.start + $0.time } ?? request.end)
        _ = try poller.wait(timeoutMilliseconds: Int((end - now).nanoseconds / 1_000_000) + 1)
        try connector.advance(socket)
    }

    /// - Parameter part: Returns the part of a reply that is to be decoded.
    /// - Returns: The answer, and the JSON of the whole reply.
    private mutating func receiveAnswer<Answer: Codable & Sendable>(
        to request: SentRequest, decoding part: ([UInt8]) -> [UInt8] = { $0 }
    ) throws -> (answer: Answer, json: [UInt8]) {
        while true {
            while let frames = try socket.receiveMultipart(maximumFrames: 2) {
                guard let json = frames.last else { continue }
                let reply: ControlReply<Answer>
                do { reply = try decode(part(json), to: request.frame, as: Answer.self) } catch {
                    // A late answer to an earlier request may have any form.
                    let id = try? WireJSON.decode(Identified.self, from: json).id
                    if let id, id != request.frame.id { continue }
                    throw error
                }
                guard reply.id == request.frame.id else { continue }
                if let answer = reply.ok { return (answer, json) }
                if reply.error?.code == .unknownRequest {
                    throw ControlError(
                        .unknownRequest,
                        "the detector at \(endpoint) does not know the request \"\(request.frame.action)\": "
                            + "it may be older than this program; update it")
                }
                throw reply.error
                    ?? ControlError(.malformed, "invalid reply from \(endpoint): it has neither an answer nor an error")
            }
            if monitoring == .always, connector.lastClosing != request.earlierClosing {
                needsConnection = true
                throw ConnectionClosed(endpoint: endpoint)
            }
            try wait(for: request)
        }
    }

    private func decode<Answer: Codable & Sendable>(
        _ json: [UInt8], to request: ControlFrame, as answer: Answer.Type
    ) throws(ControlError) -> ControlReply<Answer> {
        guard let reply = try? WireJSON.decode(ControlReply<Answer>.self, from: json) else {
            throw ControlError(
                .malformed,
                "invalid reply from \(endpoint) to the request \"\(request.action)\": this version of phi cannot read it"
            )
        }
        return reply
    }
}

/// The part of a reply that is the same for all requests.
private struct Identified: Decodable { var id: Int64? }

/// The connection closed while a request waited for its answer.
struct ConnectionClosed: Error, CustomStringConvertible {
    let endpoint: Endpoint
    var description: String { "no answer from \(endpoint): it closed the connection" }
}

/// The service did not answer in time.
public struct NoAnswer: Error, Hashable, Sendable, CustomStringConvertible {
    /// Where the request was sent.
    public let endpoint: Endpoint
    /// How long the client waited.
    public let timeout: Duration
    public var description: String {
        "no answer from \(endpoint) within \(timeout.nanoseconds.seconds.formattedDuration): check that 'phi detect' runs there with this endpoint as --control"
    }
}
