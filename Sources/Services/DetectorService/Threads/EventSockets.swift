import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import PhiRequests
import PhiRoles
import PhiZeroMQ
import Synchronization

/// The sockets for events (XPUB) and requests (ROUTER).
struct EventSockets: ~Copyable {
    private var events: ListeningSocket
    private var control: ListeningSocket
    let access: AccessControl
    private var watchers: WatcherGate?
    private let outbox = ReplyOutbox()
    private var waiting: WaitingReplies
    private let delivered: DeliveredBytes
    private var message = Message()

    /// - Parameter replies: Maximum number of replies that wait for one client.
    init(
        events eventEndpoints: [Endpoint], control controlEndpoints: [Endpoint], replies: Int,
        delivered: DeliveredBytes = DeliveredBytes(), access: AccessControl = .localOnly, in context: Context
    ) throws(ZeroMQError) {
        var events = try ListeningSocket(admitting: access.ruleForLocalUsers(at: .events)) { () throws(ZeroMQError) in
            let socket = try Socket(.xpublish, in: context)
            // A subscriber that is this far behind loses events, detects that by their numbers, and requests them.
            try socket.set(.sendHighWaterMark, to: 10_000)
            try socket.set(.linger, to: 500)
            try socket.apply(.server)
            // Incoming messages are subscriptions, and libzmq keeps each at a hundred times its size.
            try socket.setMaximumMessageSize(1024)
            if access.key != nil { try WatcherGate.prepare(socket) }
            return socket
        }
        var control = try ListeningSocket(admitting: access.ruleForLocalUsers(at: .control)) { () throws(ZeroMQError) in
            let socket = try Socket(.router, in: context)
            try socket.set(.routerMandatory, to: 1)  // otherwise replies to a client that is gone are lost unnoticed
            // Replies may be long: `WaitingReplies` keeps the others, with a limit on their size.
            try socket.set(.sendHighWaterMark, to: 16)
            try socket.set(.linger, to: 500)
            try socket.apply(.server)
            try socket.setMaximumMessageSize(65_536)
            return socket
        }
        try events.bind(to: access.secured(eventEndpoints + access.listening(.events), as: .events))
        try control.bind(to: access.secured(controlEndpoints + access.listening(.control), as: .control))
        self.events = events
        self.control = control
        waiting = WaitingReplies(limit: replies)
        (self.delivered, self.access, watchers) = (delivered, access, WatcherGate(access))
    }

    var boundEvents: [Endpoint] { events.bound }
    var boundControl: [Endpoint] { control.bound }

    borrowing func add(to loop: inout EventLoop) {
        loop.add(events.socket)
        loop.add(control.socket)
    }

    // MARK: Resets

    /// Closes one of the sockets with all that its peers sent. `bindAgain` opens it to them again.
    mutating func reset(_ port: ServicePort, at now: Instant, in loop: inout EventLoop) throws(ZeroMQError) {
        if port == .events {
            events.reset(to: try events.makeSocket(), at: now)
            loop.add(events.socket)
        } else {
            control.reset(to: try control.makeSocket(), at: now)
            loop.add(control.socket)
        }
    }
    /// Closes the socket for events if a watcher has lost topics. `bindAgain` opens it to the others again.
    mutating func dropRemovedWatchers(at now: Instant, in loop: inout EventLoop) {
        if watchers?.reopenIfDue(&events, at: now) == true { loop.add(events.socket) }
    }
    var isBound: Bool { events.isBound && control.isBound }
    mutating func bindAgain(at now: Instant) {
        _ = events.bindAgain(at: now)
        _ = control.bindAgain(at: now)
    }

    // MARK: Events

    borrowing func publish(_ event: StoredEvent, epoch: UInt64) throws(ZeroMQError) {
        let header = FeedHeader(epoch: epoch, sequence: event.sequence)
        try events.socket.send([Array(event.topic.description.utf8), header.encoded, event.json])
    }
    borrowing func publish(_ beacon: Beacon) throws(ZeroMQError) {
        let header = FeedHeader(epoch: beacon.epoch, sequence: beacon.sequence)
        // Every beacon has a JSON form: it contains no fractions that are not finite.
        guard let json = try? WireJSON.encode(beacon) else { return }
        try events.socket.send([Array(Beacon.topic.utf8), header.encoded, json])
    }

    /// Subscriptions arrive as messages; unread, they would accumulate without bound.
    mutating func readSubscriptions() throws(ZeroMQError) {
        for _ in 0..<1024 {
            guard try events.socket.receive(into: &message) else {
                watchers?.noteEmptyQueue()
                return
            }
            try watchers?.apply(message, to: events.socket)
        }
    }

    // MARK: Requests

    /// Frames of a request: those that address its sender, and the JSON.
    private static let maximumFrames = 8
    /// Frames dropped at once of a message that is too long: a peer may send one of any length.
    private static let framesDropped = 1024

    /// The next message; nil if none has arrived. One that cannot be answered counts as a message too: a client that
    /// sends nothing else must not keep the thread from its other work.
    mutating func receive() throws(ZeroMQError) -> Incoming? {
        var received: [Int32: Int]? = delivered.isCounting ? [:] : nil
        defer { if let received { delivered.add(received) } }
        for _ in 0..<Self.framesDropped where control.skipper.isSkipping {
            guard try control.receive(into: &message) != nil else { return .unanswerable }
            message.count(in: &received)
        }
        if control.skipper.isSkipping { return .unanswerable }
        guard try control.receive(into: &message) != nil else { return nil }
        message.count(in: &received)
        var frames = [message.bytes]
        while message.hasMore {
            guard frames.count < Self.maximumFrames, try control.receive(into: &message) != nil else {
                return .unanswerable
            }
            message.count(in: &received)
            frames.append(message.bytes)
        }
        // The first frame is made by the socket, and may lack the properties of the peer.
        let address = message.property("Peer-Address")
        return Self.request(in: frames, from: address, access.sender(of: message), outbox)
    }

    private static func request(
        in frames: [[UInt8]], from address: String?, _ sender: AccessRules.Holder?, _ outbox: ReplyOutbox
    ) -> Incoming {
        // The frames before the request address its sender: an identity, and the empty frame of a REQ socket.
        guard frames.count >= 2, let json = frames.last else { return .unanswerable }
        let outline = RequestOutline(of: json)
        let request: Result<ControlRequest, ControlError>
        do throws(ControlError) {
            if let refusal = outline.refusal { throw refusal }
            request = .success(try ControlFrame.reading(json).request())
        } catch {
            request = .failure(error)
        }
        let sink = outbox.sink(envelope: Array(frames.dropLast()), for: outline)
        return .request(ReceivedRequest(request: request, sink: sink, address: address, sender: sender))
    }
    enum Incoming {
        case request(ReceivedRequest)
        /// Too many frames, or no sender to reply to.
        case unanswerable
    }

    /// Whether replies wait until their clients read.
    var hasWaitingReplies: Bool { !waiting.isEmpty }

    /// Sends the replies that are in the sinks of requests. Never blocks: a client that is gone gets none, and one that does not
    /// read gets a limited number later.
    ///
    /// - Returns: Number of replies that were dropped.
    mutating func sendReplies() -> Int {
        let replies = outbox.removeAll()
        guard !replies.isEmpty || !waiting.isEmpty else { return 0 }
        return Self.send(replies, after: &waiting, through: control.socket)
    }

    private static func send(
        _ replies: [[[UInt8]]], after waiting: inout WaitingReplies, through socket: borrowing Socket
    ) -> Int {
        waiting.send { (try? socket.reply($0)) ?? .noPeer }
        var dropped = 0
        for reply in replies where !waiting.put(reply, through: { (try? socket.reply($0)) ?? .noPeer }) { dropped += 1 }
        return dropped
    }
}

/// Replies that wait to be sent through the ROUTER socket. Sinks may be called anywhere, but a socket belongs to one
/// thread.
private final class ReplyOutbox: Sendable {
    private let replies = Mutex<[[[UInt8]]]>([])

    /// - Parameters:
    ///   - envelope: Frames that address the client.
    ///   - request: Adds what every reply has.
    func sink(envelope: [[UInt8]], for request: RequestOutline) -> ReplySink {
        ReplySink { [self] reply in
            guard let json = try? request.reply(reply) else { return }
            replies.withLock { $0.append(envelope + [json]) }
        }
    }

    func removeAll() -> [[[UInt8]]] {
        replies.withLock { replies in
            defer { replies = [] }
            return replies
        }
    }
}
