/// The log of a server that notes what it receives from its peers, and what it sends to them.
///
/// Protocols with a keep-alive let any message stand in for it, so a busy peer may never send the regular kind. Then each
/// received message is a heartbeat of its sender.
struct Exchange {
    private var senders = NodeNames()
    private var received = 0
    private var answers = 0

    private static let verbsOfReceiving = WordList("received receiving receive recv got rx")
    private static let verbsOfSending = WordList("sending sent send tx")
    private static let maxPeers = 100_000

    /// The peer in a message such as `Received PINGREQ from unit-1`.
    static func sender(in fields: RecordFields) -> UnsafeRawBufferPointer? {
        peer(in: fields, after: "FROM", verbs: verbsOfReceiving)
    }

    mutating func note(_ fields: RecordFields) {
        if let sender = Self.sender(in: fields) {
            received += 1
            if senders.names.count < Self.maxPeers { _ = senders.index(of: sender) }
        } else if received > 0, let peer = Self.peer(in: fields, after: "TO", verbs: Self.verbsOfSending) {
            if senders.index(ofKnown: peer) != nil { answers += 1 }
        }
    }

    /// Whether the log is mostly such an exchange, with more peers than its regular kind has nodes.
    func hasMorePeers(than nodes: Int, amongLines lines: Int) -> Bool {
        answers > 0 && (received + answers) * 2 > lines && senders.names.count > nodes
    }

    private static func peer(in fields: RecordFields, after preposition: StaticString, verbs: WordList)
        -> UnsafeRawBufferPointer?
    {
        guard let column = fields.words.dropLast().first(where: { fields[$0].isIgnoringCase(preposition) }),
            (fields.words.lowerBound..<column).contains(where: { verbs.contains(fields[$0]) })
        else { return nil }
        return fields[column + 1]
    }
}
