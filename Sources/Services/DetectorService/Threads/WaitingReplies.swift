import DequeModule
import PhiZeroMQ

/// Replies that wait until their clients have read earlier ones, in order for each client.
struct WaitingReplies {
    private struct Client {
        var replies = Deque<[[UInt8]]>()
        var bytes = 0
    }
    /// By the frame that addresses the client.
    private var clients: [[UInt8]: Client] = [:]
    private var bytes = 0
    private let limit: Int

    /// A client may have more replies than the limit if they are short: this much for each.
    private static let replySize = 16_384  // bytes
    /// Maximum size of all replies together.
    private static let maxBytes = 64 << 20

    /// - Parameter limit: Maximum number of replies for one client.
    init(limit: Int) { self.limit = limit }

    var isEmpty: Bool { clients.isEmpty }

    /// Sends the waiting replies, as far as there is room for them.
    mutating func send(through send: ([[UInt8]]) -> Socket.Sending) {
        for address in clients.keys {
            while let reply = clients[address]?.replies.first {
                let sending = send(reply)
                if sending == .queueIsFull { break }
                if sending == .sent {
                    removeFirst(of: address)
                } else {
                    bytes -= clients.removeValue(forKey: address)?.bytes ?? 0
                }
            }
        }
    }

    /// Sends a reply after those that wait for the same client, or keeps it.
    /// - Returns: False if the reply was dropped, because too many wait.
    mutating func put(_ reply: [[UInt8]], through send: ([[UInt8]]) -> Socket.Sending) -> Bool {
        guard let address = reply.first else { return true }
        if clients[address] == nil, send(reply) != .queueIsFull { return true }
        let size = reply.reduce(0) { $0 + $1.count }
        var client = clients.removeValue(forKey: address) ?? Client()  // not copied
        defer { if !client.replies.isEmpty { clients[address] = client } }
        guard client.replies.count < limit || client.bytes + size <= limit * Self.replySize,
            bytes + size <= Self.maxBytes
        else { return false }
        client.replies.append(reply)
        client.bytes += size
        bytes += size
        return true
    }

    private mutating func removeFirst(of address: [UInt8]) {
        guard var client = clients.removeValue(forKey: address), let reply = client.replies.popFirst() else { return }
        let size = reply.reduce(0) { $0 + $1.count }
        client.bytes -= size
        bytes -= size
        if !client.replies.isEmpty { clients[address] = client }
    }
}
