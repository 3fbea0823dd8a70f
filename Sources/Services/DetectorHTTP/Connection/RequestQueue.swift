import NIOCore
import NIOHTTP1

/// Passes on one request of a connection at a time, so that pipelined requests are answered in order (RFC 9112, section 9.3.2).
///
/// Whatever follows a request waits here until `proceed` is called, and the connection's `InputGate` is shut meanwhile. NIO's own
/// `HTTPServerPipelineHandler` goes on as soon as a response is queued, so a client that does not read could fill the memory.
final class RequestQueue: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart

    private enum Input {
        case part(HTTPServerRequestPart)
        case malformed(HTTPParserError)
        case endOfInput
    }

    /// Whether the client has ever sent a request before it had the response to the former one.
    private(set) var isPipelined = false
    private let gate: InputGate
    private var context: ChannelHandlerContext?
    private var waiting = CircularBuffer<Input>(initialCapacity: 0)
    private var isRequestComplete = true
    private var isAnswered = true
    /// Whether a task that passes on waiting input is scheduled or runs.
    private var isPassing = false

    init(behind gate: InputGate) { self.gate = gate }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { receive(.part(unwrapInboundIn(data)), context) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError else { return context.fireErrorCaught(error) }
        receive(.malformed(error), context)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed else { return context.fireUserInboundEventTriggered(event) }
        receive(.endOfInput, context)
    }

    /// The present request is answered, and the connection stays open.
    func proceed() {
        isAnswered = true
        guard !waiting.isEmpty, !isPassing else { return }
        isPassing = true
        // The caller is still writing its response.
        context?.eventLoop.assumeIsolated().execute { self.passWaiting() }
    }

    private var awaitsResponse: Bool { isRequestComplete && !isAnswered }

    private func receive(_ input: Input, _ context: ChannelHandlerContext) {
        guard awaitsResponse || !waiting.isEmpty else { return pass(input, context) }
        waiting.append(input)
        gate.shut()
        if case .endOfInput = input { return }
        isPipelined = true
    }

    private func passWaiting() {
        while !awaitsResponse, let context, context.channel.isActive, let input = waiting.popFirst() {
            pass(input, context)
            if isRequestComplete { context.fireChannelReadComplete() }
        }
        isPassing = false
        if waiting.isEmpty { gate.reopen() }
    }

    private func pass(_ input: Input, _ context: ChannelHandlerContext) {
        switch input {
        case .part(let part):
            if case .head = part {
                isRequestComplete = false
                isAnswered = false
            }
            if case .end = part { isRequestComplete = true }
            context.fireChannelRead(wrapInboundOut(part))
        case .malformed(let error): context.fireErrorCaught(error)
        case .endOfInput: context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        }
    }
}
