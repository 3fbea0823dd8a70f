import PhiBinaryCoding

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

/// The answers of other observers about one silence of one node.
struct PeerInquiry: Hashable, Sendable {
    private struct Answer: Hashable, Sendable {
        var peer: NodeKey
        var silence: Int64  // ns
        var isLater: Bool
    }

    /// One for each peer, the oldest first.
    private var answers: [Answer] = []
    /// The readings of the node's clock between which its suspicion waits for answers; nil until its first deadline.
    var wait: Range<Duration>?

    /// - Parameter isLater: Whether the peer received the last heartbeat later than this detector.
    mutating func add(_ answer: PeerAnswer, isLater: Bool) {
        answers.removeAll { $0.peer == answer.peer }
        if answers.count >= PeerEvidence.maxPeers { answers.removeFirst() }
        answers.append(Answer(peer: answer.peer, silence: answer.silence, isLater: isLater))
    }

    mutating func endWait(at reading: Duration) {
        guard let wait, reading < wait.upperBound else { return }
        self.wait = wait.lowerBound..<max(wait.lowerBound, reading)
    }

    /// The suspicion has waited in an earlier run of the detector, and must not wait again.
    mutating func noteEarlierWait() {
        let longAgo = Duration.nanoseconds(Int64.min)
        wait = longAgo..<longAgo
    }

    func agreed(to timeout: Int64?) -> Int { answers.count { $0.silence >= timeout ?? .max } }

    /// Nil if no peer answered, and none had to.
    func evidence(timeout: Int64?, required: Int) -> PeerEvidence? {
        guard !answers.isEmpty || wait != nil else { return nil }
        return PeerEvidence(
            answered: answers.count, later: answers.count(where: \.isLater), agreed: agreed(to: timeout),
            required: required, delay: wait.map { ($0.upperBound - $0.lowerBound).nanoseconds } ?? 0)
    }
}

extension PeerInquiry: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(wait) { writer, wait in
            writer.write(wait.lowerBound.nanoseconds)
            writer.write(wait.upperBound.nanoseconds)
        }
        writer.write(UInt8(answers.count))
        for answer in answers {
            writer.write(answer.peer.rawValue)
            writer.write(answer.silence)
            writer.write(answer.isLater)
        }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        if try reader.bool() {
            let start: Int64 = try reader.integer()
            let end = try reader.integer(in: start...Int64.max)
            wait = Duration.nanoseconds(start)..<Duration.nanoseconds(end)
        }
        for _ in 0..<(try reader.integer(in: 0...UInt8(PeerEvidence.maxPeers))) {
            let peer = NodeKey(rawValue: try reader.integer())
            answers.append(Answer(peer: peer, silence: try reader.integer(), isLater: try reader.bool()))
        }
    }
}

extension SilenceClocks {
    func isConfirmed(_ slot: Int, in nodes: NodeTable) -> Bool {
        self[slot].peers.agreed(to: nodes.timeout(slot, 0)) >= nodes.rules(slot).confirmations
    }
}
