import HTTPTypes
import NIOCore
import NIOHTTPTypes
import PhiDetectorService
import PhiEventLoop

/// Answers the calls of `/heartbeat` on one connection, and passes all other requests on.
///
/// The other routes run as tasks. This one runs in the connection's pipeline, which costs a fraction of that. It also means that a call
/// has been passed to the detector as soon as it is read, which `CallProgress` relies on.
final class HeartbeatHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart
    typealias InboundOut = HTTPRequestPart
    typealias OutboundOut = HTTPResponsePart

    private enum State {
        /// No call is under way. Parts of other requests pass.
        case idle
        case reading(HTTPRequest)
        case waitingForDetector
        /// The response is sent when all that has arrived is read, because it depends on whether another request follows.
        case concluded(HTTPRequest.Method, refusal: Failure?)
    }
    private let route: HeartbeatRoute
    private let limits: ConnectionLimits
    private let batches: CallBatches
    private var state = State.idle
    private var body: [UInt8] = []
    private var caller: Caller?
    private var lastChecked: HeartbeatRoute.Checked?

    private static let ok = ByteBuffer(staticString: "OK\n")
    private static let okAndKept = DatedHead(head(.ok, "text/plain; charset=utf-8", of: ok, isKept: true))
    private static let okAndClosed = DatedHead(head(.ok, "text/plain; charset=utf-8", of: ok, isKept: false))

    init(_ route: HeartbeatRoute, _ limits: ConnectionLimits, _ batches: CallBatches) {
        self.route = route
        self.limits = limits
        self.batches = batches
    }

    // MARK: Reading

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch (state, unwrapInboundIn(data)) {
        case (.idle, .head(let request)) where HeartbeatURL.matches(request.path): state = .reading(request)
        case (.reading, .body(let bytes)): body += bytes.readableBytesView
        case (.reading(let request), .end): accept(request, context)
        default: context.fireChannelRead(data)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        sendResponse(context)
        context.fireChannelReadComplete()
    }

    private func accept(_ request: HTTPRequest, _ context: ChannelHandlerContext) {
        limits.noteCall(on: context.channel)
        defer { body.removeAll() }
        if let checked = lastChecked, route.holds(checked, for: request) {
            return pass(checked, isRepeated: true, context)
        }
        do {
            let caller = self.caller ?? Caller(of: context.channel)
            self.caller = caller
            let checked = try route.check(request, body: body, from: caller)
            lastChecked = checked
            pass(checked, isRepeated: false, context)
        } catch {
            state = .concluded(request.method, refusal: Failure(error))
        }
    }

    private func pass(_ checked: HeartbeatRoute.Checked, isRepeated: Bool, _ context: ChannelHandlerContext) {
        let loop = context.eventLoop
        let handler = NIOLoopBound(self, eventLoop: loop)
        let boundContext = NIOLoopBound(context, eventLoop: loop)
        let outcome = route.send(checked) { outcome in
            loop.execute {
                handler.value.conclude(checked, as: outcome, isRepeated: false)
                handler.value.sendResponse(boundContext.value)
            }
        }
        batches.noteCall(announcing: checked.interval, on: loop)
        guard let outcome else {
            state = .waitingForDetector
            return
        }
        conclude(checked, as: outcome, isRepeated: isRepeated)
    }

    // MARK: Answering

    private func conclude(_ checked: HeartbeatRoute.Checked, as outcome: PingOutcome, isRepeated: Bool) {
        let refusal = Failure(outcome, shardAdvice: "call every detector, and ignore this answer")
        if refusal == nil, !isRepeated { route.noteAdmission(of: checked) }
        state = .concluded(checked.request.method, refusal: refusal)
    }

    private func sendResponse(_ context: ChannelHandlerContext) {
        guard case .concluded(let method, let refusal) = state else { return }
        state = .idle
        let isKept = limits.keep(context.channel, hasAcceptedHeartbeat: refusal == nil)
        let (head, body) = Self.response(refusal: refusal, isKept: isKept)
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        if method != .head { context.write(wrapOutboundOut(.body(body)), promise: nil) }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    private static func response(refusal: Failure?, isKept: Bool) -> (head: HTTPResponse, body: ByteBuffer) {
        guard let refusal else {
            let dated = isKept ? okAndKept : okAndClosed
            return (dated.head(at: HTTPDate(unixNanoseconds: WallClock.now)), ok)
        }
        let json = ByteBuffer(bytes: refusal.json)
        var head = head(refusal.status, "application/json", of: json, isKept: isKept)
        head.headerFields.append(contentsOf: refusal.senderFields)
        return (head, json)
    }

    private static func head(_ status: HTTPResponse.Status, _ type: String, of body: ByteBuffer, isKept: Bool)
        -> HTTPResponse
    {
        var head = HTTPResponse(
            status: status,
            headerFields: [
                .contentType: type, .contentLength: "\(body.readableBytes)", .cacheControl: "no-store",
                .connection: isKept ? "keep-alive" : "close", .xContentTypeOptions: "nosniff",
            ])
        // Without this hint, Node.js closes a connection that has been idle for four seconds.
        if isKept, let name = HTTPField.Name("Keep-Alive") { head.headerFields[name] = "timeout=60" }
        return head
    }
}
