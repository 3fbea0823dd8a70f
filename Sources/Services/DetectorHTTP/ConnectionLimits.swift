import HTTPTypes
import NIOCore
import NIOHTTP1
import NIOHTTPTypes

/// Limits the requests of one connection, in size and in time, and decides whether it stays open after a response. The body of a ping
/// or a heartbeat may have any size, and is cut.
///
/// A connection stays open only after a heartbeat, or if its client pipelines. Other clients may read until the end of the connection.
final class ConnectionLimits: ChannelDuplexHandler, RemovableChannelHandler {
    typealias OutboundIn = HTTPResponsePart
    typealias OutboundOut = HTTPResponsePart
    typealias InboundIn = HTTPRequestPart
    typealias InboundOut = HTTPRequestPart

    /// Of the header of a request, and of its body, in bytes.
    static let maxSize = 16_384
    private static let headerTime = TimeAmount.seconds(5)
    /// From the header until the client has read the response.
    private static let responseTime = TimeAmount.seconds(15)
    /// The same for a what-if or a change, which may concern all nodes.
    private static let changeTime = TimeAmount.seconds(75)
    /// From a response until the header of the next request. It is longer than the 60 s for which nginx keeps a connection.
    private static let keptTime = TimeAmount.seconds(75)
    /// So much of the body of a ping is read at once, in bytes. borgmatic sends 100,000.
    private static let freeSize = 131_072
    /// What the system may keep for a listener, in bytes. By itself, it would keep megabytes.
    private static let streamBuffer: SocketOptionValue = 131_072

    private let table: ConnectionTable
    private let gate: InputGate
    private let requests: RequestQueue
    private var timeout: Scheduled<Void>?
    /// When the last request was answered; nil unless the connection is kept for the next one.
    private var keptSince: NIODeadline?
    /// The last bytes of a ping's body, after those that were passed on.
    private var endOfBody: [UInt8] = []
    private var (isRefused, isStream, isPing) = (false, false, false)
    private var isHeartbeat = false
    private var isHead = false
    /// Whether this handler has answered the last request itself. Later handlers must not answer it again.
    private var hasAnswered = false
    /// Whether the present request says that no other one follows.
    private var isLastRequest = false
    /// Whether the present response says that the connection stays open.
    private var isKept = false
    /// Nil unless a long body must wait before more of it is read.
    private var nextRead: NIODeadline?
    private var bodySize = 0

    init(in table: ConnectionTable, turns: LoopTurns) {
        self.table = table
        gate = InputGate(turns)
        requests = RequestQueue(behind: gate)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let pipeline = context.pipeline.syncOperations
        guard let decoder = try? pipeline.handler(type: ByteToMessageHandler<HTTPRequestDecoder>.self) else { return }
        try? pipeline.addHandler(gate, position: .before(decoder))
        try? pipeline.addHandler(requests, position: .after(decoder))
        try? pipeline.addHandler(MessageFraming(), position: .after(requests))
    }

    func channelActive(context: ChannelHandlerContext) {
        table.add(context.channel)
        close(context.channel, after: Self.headerTime)
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        timeout?.cancel()
        timeout = nil
        table.remove(context.channel, isListener: isStream)
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isRefused else {
            if case .body(let bytes) = unwrapInboundIn(data) {
                nextRead = table.discard(bytes.readableBytes, at: context.eventLoop.now)
            }
            return
        }
        switch unwrapInboundIn(data) {
        case .head(var head):
            bodySize = 0
            endOfBody.removeAll()
            isLastRequest = head.headerFields[.connection] == "close"
            isHeartbeat = HeartbeatURL.matches(head.path)
            if !isHeartbeat {
                keptSince = nil
                // Otherwise Hummingbird would close the connection, and might not wait until the response is sent.
                head.headerFields[.connection] = nil
            }
            if keptSince == nil {
                close(context.channel, after: head.method == .post ? Self.changeTime : Self.responseTime)
            }
            isPing = isHeartbeat || PingURL.Dialect(of: head.path) != nil
            isHead = head.method == .head
            if !isPing, let length = head.headerFields[.contentLength].flatMap({ UInt64($0) }), length > Self.maxSize {
                return refuseAsTooLarge(context)
            }
            if head.expectsContinue {
                context.writeAndFlush(wrapOutboundOut(.head(HTTPResponse(status: .continue))), promise: nil)
            }
            context.fireChannelRead(wrapInboundOut(.head(head)))
        case .body(var bytes) where isPing:
            let (count, room) = (bytes.readableBytes, max(0, PingURL.keptBytes - bodySize))
            bodySize += count
            if bodySize > Self.freeSize { nextRead = table.discard(count, at: context.eventLoop.now) }
            if room > 0, let kept = bytes.readSlice(length: min(count, room)) {
                context.fireChannelRead(wrapInboundOut(.body(kept)))
            }
            bytes.moveReaderIndex(forwardBy: max(0, bytes.readableBytes - PingURL.keptBytes))
            bytes.withUnsafeReadableBytes { endOfBody.append(contentsOf: $0) }
            endOfBody.removeFirst(max(0, endOfBody.count - PingURL.keptBytes))
        case .body(let bytes):
            bodySize += bytes.readableBytes
            if bodySize > Self.maxSize { refuseAsTooLarge(context) } else { context.fireChannelRead(data) }
        case .end:
            if !endOfBody.isEmpty { context.fireChannelRead(wrapInboundOut(.body(ByteBuffer(bytes: endOfBody)))) }
            context.fireChannelRead(data)
        }
    }

    func read(context: ChannelHandlerContext) {
        guard let time = nextRead.take() else { return context.read() }
        context.eventLoop.assumeIsolated().scheduleTask(deadline: time) { context.read() }
    }

    /// The whole request of a heartbeat has arrived.
    func noteCall(on channel: any Channel) { table.noteRequest(on: channel, isBrief: true) }

    // MARK: After a response

    /// Decides whether the connection stays open after the present response. The response must say so.
    func keep(_ channel: any Channel, hasAcceptedHeartbeat: Bool) -> Bool {
        let isWanted = hasAcceptedHeartbeat || requests.isPipelined
        isKept = isWanted && !isLastRequest && !isRefused && !isStream && table.keep(channel)
        return isKept
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard !hasAnswered else {
            promise?.fail(ChannelError.outputClosed)
            return
        }
        let channel = context.channel
        switch unwrapOutboundIn(data) {
        case .head(var head) where !isHeartbeat:
            if keep(channel, hasAcceptedHeartbeat: false) { head.headerFields[.connection] = "keep-alive" }
            context.write(wrapOutboundOut(.head(head)), promise: promise)
        case .head, .body: context.write(data, promise: promise)
        case .end where isKept && !requests.isPipelined && channel.isWritable:
            // The usual heartbeat needs no promise.
            context.write(data, promise: promise)
            endResponse(on: channel)
        case .end:
            // Nothing more is read until the system has taken the response, so a client that does not read cannot fill the memory.
            let written = context.write(data)
            written.cascade(to: promise)
            written.assumeIsolated().whenSuccess { self.endResponse(on: channel) }
        }
    }

    private func endResponse(on channel: any Channel) {
        guard exchange(&isKept, with: false) else {
            // Closing both halves with unread input resets the connection, and the client may lose the response (RFC 9112, section 9.6).
            let hasReadAll = isHeartbeat && !requests.isPipelined
            return channel.close(mode: hasReadAll ? .all : .output, promise: nil)
        }
        if !isHeartbeat { table.noteResponse(on: channel) }
        let wasKept = keptSince != nil
        keptSince = channel.eventLoop.now
        if !wasKept { closeWhenIdle(channel) }
        requests.proceed()
    }

    /// One timer serves many heartbeats, because cancelling a timer takes longer with each connection.
    private func closeWhenIdle(_ channel: any Channel) {
        guard let since = keptSince, channel.isActive else { return }
        timeout?.cancel()
        timeout = channel.eventLoop.assumeIsolated().scheduleTask(deadline: since + Self.keptTime) {
            if self.keptSince == since { channel.close(promise: nil) } else { self.closeWhenIdle(channel) }
        }
    }

    // MARK: Streams and refusals

    func beginStream(on channel: any Channel) {
        isStream = true
        timeout?.cancel()
        try? channel.syncOptions?.setOption(.socketOption(.so_sndbuf), value: Self.streamBuffer)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isStream {
            if context.channel.isWritable {
                timeout?.cancel()
            } else {
                close(context.channel, after: Self.responseTime)
            }
        }
        context.fireChannelWritabilityChanged()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if !(error is IOError), !isRefused { table.count(.malformed) }
        isRefused = true
        context.fireErrorCaught(error)
    }

    /// The rest of the body is read and discarded, because many clients look for a response only when they have sent it all.
    private func refuseAsTooLarge(_ context: ChannelHandlerContext) {
        isRefused = true
        table.count(.tooLarge)
        let failure = Failure(.contentTooLarge, .malformed, "the body is too large: send at most \(Self.maxSize) bytes")
        write(context: context, data: wrapOutboundOut(.head(failure.response.head)), promise: nil)
        if !isHead { context.write(wrapOutboundOut(.body(ByteBuffer(bytes: failure.json))), promise: nil) }
        write(context: context, data: wrapOutboundOut(.end(nil)), promise: nil)
        context.flush()
        hasAnswered = true
    }

    private func close(_ channel: any Channel, after time: TimeAmount) {
        timeout?.cancel()
        timeout = channel.eventLoop.scheduleTask(in: time) { [table] in
            table.count(.timeout)
            channel.close(promise: nil)
        }
    }
}

extension HTTPRequest {
    /// Whether the client waits for the status 100 before it sends its body (RFC 9110, section 10.1.1).
    fileprivate var expectsContinue: Bool {
        headerFields[.expect]?.lowercased().split { $0 == "," || $0.isWhitespace }.contains("100-continue") ?? false
    }
}
