import PhiAccrual
import PhiEvents
import PhiGossip
import Testing

@Suite struct `A gossip message` {
    private static func message() throws -> GossipMessage {
        let peer = try `An agent that gossips`.peer("b")
        var message = GossipMessage(sender: peer.announcement.key)
        message.wantsAnswer = true
        message.entries = [.init(key: NodeKey(rawValue: 7), counter: HeartbeatCounter(generation: 3, version: 4))]
        message.requests = [NodeKey(rawValue: 8)]
        message.newPeers = [.init(peer: peer, counter: .goodbye(of: 3))]
        message.questions = [NodeKey(rawValue: 9)]
        message.silences = [.init(entry: message.entries[0], milliseconds: 1500)]
        return message
    }

    private static var digest: GossipDigest {
        var digest = GossipDigest()
        (digest.checksum, digest.marks) = (77, [1, 200, 3])
        return digest
    }

    @Test func `is read as it was written, and its size is known before`() throws {
        let message = try Self.message()
        let bytes = message.encoded(cluster: "production")
        #expect(try GossipMessage(decoding: bytes[...], cluster: "production") == message)
        #expect(message.size == bytes.count)
    }

    @Test(arguments: [false, true]) func `has version 2 only with a digest`(hasLists: Bool) throws {
        var message = hasLists ? try Self.message() : GossipMessage(sender: NodeKey(rawValue: 1))
        message.readsDigests = true
        for version: UInt8 in [1, 2] {
            let bytes = message.encoded(cluster: "production")
            #expect(bytes[2] == version && message.size == bytes.count)
            #expect(try GossipMessage(decoding: bytes[...], cluster: "production") == message)
            message.digest = Self.digest
        }
    }

    @Test func `of another cluster is refused`() throws {
        let bytes = try Self.message().encoded(cluster: "staging")
        #expect(throws: GossipRefusals.Reason.otherCluster) {
            try GossipMessage(decoding: bytes[...], cluster: "production")
        }
    }

    @Test func `with a million names is refused`() throws {
        var message = try Self.message()
        message.entries = Array(repeating: message.entries[0], count: 1_000_000)
        let bytes = message.encoded(cluster: "production")
        #expect(throws: GossipRefusals.Reason.tooLong) {
            try GossipMessage(decoding: bytes[...], cluster: "production")
        }
    }

    @Test(arguments: 0..<50 as Range<UInt64>) func `with damaged bytes is refused or harmless`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var message = try Self.message()
        (message.readsDigests, message.digest) = (true, seed.isMultiple(of: 2) ? Self.digest : nil)
        let whole = message.encoded(cluster: "production")
        for _ in 0..<100 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                bytes[Int.random(in: bytes.indices, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            bytes = Array(bytes.prefix(Int.random(in: 0...bytes.count, using: &random)))
            if let message = try? GossipMessage(decoding: bytes[...], cluster: "production") {
                #expect(message.encoded(cluster: "production") == bytes)
            }
        }
    }
}
