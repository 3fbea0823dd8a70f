import NIOCore
import NIOHTTP1
import PhiEventLoop

/// Applies the rules of HTTP/1 that hold for all routes. Later handlers do not see the version of a request.
final class MessageFraming: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    /// Of the request that is being answered.
    private var version = HTTPVersion.http1_1
    private var isHead = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(var head) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
        version = head.version
        isHead = head.method == .HEAD
        // No other request can follow these. After a request for an upgrade, which Java sends by default, NIO's decoder stops.
        if !head.isKeepAlive || head.headers.contains(name: "upgrade") {
            head.headers.replaceOrAdd(name: "connection", value: "close")
        }
        // HTTP/1.0 has no interim responses (RFC 9110, section 10.1.1).
        if version == .http1_0 { head.headers.remove(name: "expect") }
        context.fireChannelRead(wrapInboundOut(.head(head)))
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        switch unwrapOutboundIn(data) {
        case .head(var head):
            if !head.headers.contains(name: "date") {
                head.headers.add(name: "Date", value: HTTPDate(unixNanoseconds: WallClock.now).description)
            }
            // NIO sends a body of unknown length in chunks, unless the response has this version too (RFC 9112, section 6.1).
            if version == .http1_0, !head.headers.contains(name: "content-length") { head.version = version }
            context.write(wrapOutboundOut(.head(head)), promise: promise)
        case .end where isHead:
            // NIO would write a last chunk, although the response to HEAD has no body.
            isHead = false
            context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer()))), promise: promise)
        case .body, .end: context.write(data, promise: promise)
        }
    }
}
