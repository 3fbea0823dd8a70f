import PhiBasics
import PhiEventLoop
import PhiInvitations
import Synchronization

extension HeartbeatPublisher {
    /// What a node says when no detector hears it, and when one does again.
    public struct LogMessage: Hashable, Sendable {
        /// Whether it reports a problem, and not the end of one.
        public let isWarning: Bool
        /// A sentence for people.
        public let text: String
    }
}

/// Passes a node's messages to the program's hook. A hook may wait, as for a full pipe, so the thread of the heartbeats does not call it.
final class PublisherLog: Sendable {
    typealias Message = HeartbeatPublisher.LogMessage
    typealias Hook = @Sendable (Message) -> Void

    private struct Queue {
        var messages: [Message] = []
        var isBeingDelivered = false
    }
    /// Without a hook, warnings go to standard error.
    let hook = Mutex<Hook?>(nil)
    private let queue = Mutex(Queue())
    private let node: NodeIdentity

    private static let capacity = 16

    init(of node: NodeIdentity) { self.node = node }

    /// Keeps a message until the next delivery.
    func append(_ message: Message) {
        queue.withLock { $0.messages = $0.messages.suffix(Self.capacity - 1) + [message] }
    }

    func deliverInBackground() {
        _ = try? SocketThread(name: "phi-log") { self.deliver() }
    }

    /// Returns at once if another thread is already delivering, so the messages keep their order.
    func deliver() {
        let wasBeingDelivered = queue.withLock { exchange(&$0.isBeingDelivered, with: true) }
        guard !wasBeingDelivered else { return }
        while let message = nextMessage() {
            if let hook = hook.withLock({ $0 }) {
                hook(message)
            } else if message.isWarning {
                printWarning("\(node): \(message.text)")
            }
        }
    }

    private func nextMessage() -> Message? {
        queue.withLock { queue in
            queue.isBeingDelivered = !queue.messages.isEmpty
            return queue.messages.isEmpty ? nil : queue.messages.removeFirst()
        }
    }
}
