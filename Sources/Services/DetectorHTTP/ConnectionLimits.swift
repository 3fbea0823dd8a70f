import HTTPTypes
import NIOCore
import NIOHTTPTypes

/// Limits one connection to one request, in size and in time. The body of a ping may have any size, and is cut.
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
    /// So much of the body of a ping is read at once, in bytes. borgmatic sends 100,000.
    private static let freeSize = 131_072
    /// What the system may keep for a listener, in bytes. By itself, it would keep megabytes.
    private static let streamBuffer: SocketOptionValue = 131_072

    private let table: ConnectionTable
    private var timeout: Scheduled<Void>?
    /// The last bytes of a ping's body, after those that were passed on.
    private var endOfBody: [UInt8] = []
    private var (hasRequest, isRefused, isStream, isPing) = (false, false, false, false)
    /// Nil unless a long body must wait before more of it is read.
    private var nextRead: NIODeadline?
    private var bodySize = 0

    init(in table: ConnectionTable) { self.table = table }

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
        guard !isRefused else { return }
        switch unwrapInboundIn(data) {
        case .head(var head):
            guard !hasRequest else { return refuseAsTooLarge(context) }
            hasRequest = true
            close(context.channel, after: head.method == .post ? Self.changeTime : Self.responseTime)
            head.headerFields[.connection] = "close"
            isPing = PingURL.Dialect(of: head.path) != nil
            if isPing, head.headerFields[.expect]?.lowercased() == "100-continue" {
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

    private func refuseAsTooLarge(_ context: ChannelHandlerContext) {
        isRefused = true
        table.count(.tooLarge)
        context.close(promise: nil)
    }

    private func close(_ channel: any Channel, after time: TimeAmount) {
        timeout?.cancel()
        timeout = channel.eventLoop.scheduleTask(in: time) { [table] in
            table.count(.timeout)
            channel.close(promise: nil)
        }
    }
}
