import HTTPTypes
import NIOCore
import NIOHTTPTypes
import PhiDetectorService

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
        /// The response is written, and is sent when all that has arrived is read.
        case answered(keepsConnection: Bool)
    }
    private let route: HeartbeatRoute
    private let limits: ConnectionLimits
    private let batches: CallBatches
    private var state = State.idle
    private var body: [UInt8] = []
    private var lastChecked: HeartbeatRoute.Checked?
    /// Whether the client has closed its half of the connection.
    private var hasInputEnded = false

    private static let ok = ByteBuffer(staticString: "OK\n")
    private static let okAndKept = head(.ok, "text/plain; charset=utf-8", length: ok.readableBytes, isKept: true)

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

    /// Hummingbird would close the connection at once, before the detector has answered.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed else { return context.fireUserInboundEventTriggered(event) }
        hasInputEnded = true
        sendResponse(context)
        if case .waitingForDetector = state { return }
        context.fireUserInboundEventTriggered(event)
    }

    private func accept(_ request: HTTPRequest, _ context: ChannelHandlerContext) {
        limits.noteCall(on: context.channel)
        defer { body.removeAll() }
        if let checked = lastChecked, route.holds(checked, for: request) {
            return pass(checked, of: request, isRepeated: true, context)
        }
        do {
            let checked = try route.check(request, body: body, from: context.remoteAddress?.ipAddress)
            lastChecked = checked
            pass(checked, of: request, isRepeated: false, context)
        } catch {
            refuse(request, with: Failure(error), context)
        }
    }

    private func pass(
        _ checked: HeartbeatRoute.Checked, of request: HTTPRequest, isRepeated: Bool, _ context: ChannelHandlerContext
    ) {
        let loop = context.eventLoop
        let handler = NIOLoopBound(self, eventLoop: loop)
        let boundContext = NIOLoopBound(context, eventLoop: loop)
        let outcome = route.send(checked) { outcome in
            loop.execute {
                handler.value.conclude(checked, of: request, as: outcome, isRepeated: false, boundContext.value)
                handler.value.sendResponse(boundContext.value)
            }
        }
        batches.noteCall(announcing: checked.interval, on: loop)
        guard let outcome else {
            state = .waitingForDetector
            return
        }
        conclude(checked, of: request, as: outcome, isRepeated: isRepeated, context)
    }

    // MARK: Answering

    private func conclude(
        _ checked: HeartbeatRoute.Checked, of request: HTTPRequest, as outcome: PingOutcome, isRepeated: Bool,
        _ context: ChannelHandlerContext
    ) {
        if let failure = Failure(outcome, shardAdvice: "call every detector, and ignore this answer") {
            return refuse(request, with: failure, context)
        }
        if !isRepeated { route.noteAdmission(of: checked) }
        let isKept = !hasInputEnded && request.headerFields[.connection] != "close" && limits.keep(context.channel)
        let head =
            isKept
            ? Self.okAndKept : Self.head(.ok, "text/plain; charset=utf-8", length: Self.ok.readableBytes, isKept: false)
        write(head, Self.ok, for: request, context)
        state = .answered(keepsConnection: isKept)
    }

    private func refuse(_ request: HTTPRequest, with failure: Failure, _ context: ChannelHandlerContext) {
        let json = ByteBuffer(bytes: failure.json)
        var head = Self.head(failure.status, "application/json", length: json.readableBytes, isKept: false)
        head.headerFields.append(contentsOf: failure.senderFields)
        write(head, json, for: request, context)
        state = .answered(keepsConnection: false)
    }

    private func write(
        _ head: HTTPResponse, _ body: ByteBuffer, for request: HTTPRequest, _ context: ChannelHandlerContext
    ) {
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        if request.method != .head { context.write(wrapOutboundOut(.body(body)), promise: nil) }
    }

    private func sendResponse(_ context: ChannelHandlerContext) {
        guard case .answered(let keepsConnection) = state else { return }
        state = .idle
        // A client that does not read its answers must not fill the memory.
        if keepsConnection, context.channel.isWritable, limits.awaitNextRequest() {
            return context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(.end(nil))).whenComplete { [channel = context.channel] _ in
            channel.close(promise: nil)
        }
    }

    private static func head(_ status: HTTPResponse.Status, _ type: String, length: Int, isKept: Bool) -> HTTPResponse {
        var head = HTTPResponse(
            status: status,
            headerFields: [
                .contentType: type, .contentLength: "\(length)", .cacheControl: "no-store",
                .connection: isKept ? "keep-alive" : "close", .xContentTypeOptions: "nosniff",
            ])
        // Without this hint, Node.js closes a connection that has been idle for four seconds.
        if isKept, let name = HTTPField.Name("Keep-Alive") { head.headerFields[name] = "timeout=60" }
        return head
    }
}
