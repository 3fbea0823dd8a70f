import NIOCore

/// Passes the bytes of a connection to the decoder in small pieces, and stops while it is shut.
///
/// It is not enough to stop reading. One read can bring thousands of requests, which take many times their size once they are decoded.
/// NIO also reads all that the system has kept as soon as the client closes its half.
final class InputGate: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = Never

    /// A connection that pipelines gets one piece in each turn of the loop, so that it hardly delays others.
    private static let pieceSize = 512  // bytes

    private let turns: LoopTurns
    private var context: ChannelHandlerContext?
    private var held = CircularBuffer<ByteBuffer>(initialCapacity: 0)
    private var isOpen = true
    private var holdsRead = false
    private var holdsEndOfInput = false

    init(_ turns: LoopTurns) { self.turns = turns }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        if isOpen, bytes.readableBytes <= Self.pieceSize { return context.fireChannelRead(data) }
        held.append(bytes)
        passHeldBytes(context)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard !isOpen, event as? ChannelEvent == .inputClosed else {
            return context.fireUserInboundEventTriggered(event)
        }
        holdsEndOfInput = true
    }

    func read(context: ChannelHandlerContext) {
        if isOpen { context.read() } else { holdsRead = true }
    }

    func shut() { isOpen = false }

    /// Opens the gate when all other connections have had their turn.
    func reopen() {
        guard !isOpen, let loop = context?.eventLoop else { return }
        let gate = NIOLoopBound(self, eventLoop: loop)
        turns.afterPresentTurn(of: loop) { gate.value.open() }
    }

    private func open() {
        guard let context, context.channel.isActive else { return }
        isOpen = true
        passHeldBytes(context)
        context.fireChannelReadComplete()
        guard isOpen else { return }
        if exchange(&holdsEndOfInput, with: false) { context.fireUserInboundEventTriggered(ChannelEvent.inputClosed) }
        if exchange(&holdsRead, with: false) { context.read() }
    }

    private func passHeldBytes(_ context: ChannelHandlerContext) {
        while isOpen, var bytes = held.popFirst() {
            guard let piece = bytes.readSlice(length: min(bytes.readableBytes, Self.pieceSize)) else { continue }
            if bytes.readableBytes > 0 { held.prepend(bytes) }
            context.fireChannelRead(wrapInboundOut(piece))
        }
    }
}
