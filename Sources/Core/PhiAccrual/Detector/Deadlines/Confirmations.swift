import BinaryCoding

/// Another observer says that it has no newer heartbeat of a node than this one.
package struct PeerAnswer: Hashable, Sendable {
    package var peer: NodeKey
    package var node: NodeKey
    /// The newest heartbeat of the node.
    package var incarnation, sequence: UInt32
    /// How long ago the peer received it, in nanoseconds; at least 0.
    package var silence: Int64

    package init(peer: NodeKey, node: NodeKey, incarnation: UInt32, sequence: UInt32, silence: Int64) {
        (self.peer, self.node, self.silence) = (peer, node, silence)
        (self.incarnation, self.sequence) = (incarnation, sequence)
    }
}

/// What other observers said of a silence that led to a suspicion.
package struct PeerEvidence: Hashable, Sendable {
    /// The detector keeps the answers of this many peers for each silence.
    package static let maxPeers = 16

    package var answered: Int
    /// How many of them received the last heartbeat later than this detector.
    package var later: Int
    /// How many of them had received nothing for the timeout of the first level when they answered.
    package var agreed: Int
    /// How many had to agree; 0 if the suspicion did not depend on them.
    package var required: Int
    /// By how much the first level's suspicion was delayed for them, in nanoseconds.
    package var delay: Int64
}

/// The answers of other observers about silent nodes, and the suspicions that wait for them.
struct Confirmations: Sendable {
    struct Answer: Sendable {
        var peer: NodeKey
        var silence: Int64  // ns
        var isLater: Bool
    }
    /// One silence of one node.
    struct Inquiry: Sendable {
        /// The last arrival before the silence. Another arrival makes the inquiry obsolete.
        var silentSince: Int64  // ns
        /// One per peer, the oldest first.
        private(set) var answers: [Answer] = []
        /// The period in which no level suspects the node; nil until its first deadline.
        var delay: Range<Int64>?

        init(silentSince: Int64) { self.silentSince = silentSince }

        mutating func add(_ answer: Answer) {
            answers.removeAll { $0.peer == answer.peer }
            if answers.count >= PeerEvidence.maxPeers { answers.removeFirst() }
            answers.append(answer)
        }
        func agreed(to timeout: Int64?) -> Int { answers.count { $0.silence >= timeout ?? .max } }
    }
    /// By the node's key; at most one for each node.
    private var inquiries: [UInt64: Inquiry] = [:]

    @inline(__always) var isEmpty: Bool { inquiries.isEmpty }

    /// The inquiry about the node's present silence.
    subscript(node: WatchedNode) -> Inquiry {
        get {
            guard let inquiry = inquiries[node.key], inquiry.silentSince == node.lastArrival else {
                return Inquiry(silentSince: node.lastArrival)
            }
            return inquiry
        }
        set { inquiries[node.key] = newValue }
    }

    mutating func forget(_ node: WatchedNode) { inquiries[node.key] = nil }

    /// Lengthens the delays that had not ended at `start`: no answer arrives while the detector is paused.
    mutating func lengthen(from start: Int64, by time: Int64) {
        for (key, inquiry) in inquiries {
            guard let delay = inquiry.delay, delay.upperBound > start else { continue }
            inquiries[key]?.delay = delay.lowerBound..<delay.upperBound.addingSaturated(time)
        }
    }
}

extension Confirmations: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(inquiries.count))
        for (key, inquiry) in inquiries.sorted(by: { $0.key < $1.key }) {
            writer.write(key)
            writer.write(inquiry.silentSince)
            writer.write(inquiry.delay) {
                $0.write($1.lowerBound)
                $0.write($1.upperBound)
            }
            writer.write(UInt8(inquiry.answers.count))
            for answer in inquiry.answers {
                writer.write(answer.peer.rawValue)
                writer.write(answer.silence)
                writer.write(answer.isLater)
            }
        }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 18)) {
            let key: UInt64 = try reader.integer()
            var inquiry = Inquiry(silentSince: try reader.integer())
            inquiry.delay = try reader.optional { reader throws(CorruptData) in
                let start: Int64 = try reader.integer()
                return start..<(try reader.integer(in: start...Int64.max))
            }
            for _ in 0..<(try reader.integer(UInt8.self)) {
                let peer = NodeKey(rawValue: try reader.integer())
                inquiry.add(Answer(peer: peer, silence: try reader.integer(), isLater: try reader.bool()))
            }
            inquiries[key] = inquiry
        }
    }
}
