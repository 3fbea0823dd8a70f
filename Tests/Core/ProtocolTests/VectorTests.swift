import Foundation
import PhiAccrual
import PhiEvents
import Testing

/// `docs/reference/vectors.json` is for implementers of nodes and subscribers.
@Suite struct `The published vectors` {
    private struct Vectors: Decodable {
        struct SentHeartbeat: Decodable {
            var what, group, node, frame: String
            var interval_seconds: Double
            var incarnation, sequence: UInt32
            var sent_nanoseconds: Int64
            var leaving: Bool
            var labels: [String: String]?
        }
        struct Published: Decodable {
            var epoch, sequence: UInt64
            var frames: [String]
        }
        var heartbeats: [SentHeartbeat]
        var event, beacon: Published
    }
    private let vectors: Vectors

    init() throws {
        let file = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../../docs/reference/vectors.json")
        vectors = try JSONDecoder().decode(Vectors.self, from: Data(contentsOf: file.standardizedFileURL))
    }
    private func bytes(_ hexadecimal: String) throws -> [UInt8] {
        try stride(from: 0, to: hexadecimal.count, by: 2).map { start in
            try #require(UInt8(hexadecimal.dropFirst(start).prefix(2), radix: 16))
        }
    }

    @Test func `are the heartbeats that a node sends`() throws {
        #expect(vectors.heartbeats.count == 3)
        for vector in vectors.heartbeats {
            let identity = try NodeIdentity(group: vector.group, name: vector.node)
            let heartbeat = Heartbeat(
                key: NodeKey(of: identity), incarnation: vector.incarnation, sequence: vector.sequence,
                sent: vector.sent_nanoseconds, announcedInterval: Int64(vector.interval_seconds * 1e9),
                isLeaving: vector.leaving)
            let announcement = try vector.labels.map { try NodeAnnouncement(identity: identity, labels: $0) }
            let frame = try bytes(vector.frame)
            #expect(HeartbeatFrame.encode(heartbeat, announcing: announcement) == frame, "\(vector.what)")
            #expect(try frame.withUnsafeBytes { try HeartbeatFrame.decode($0).heartbeat } == heartbeat)
        }
    }

    @Test func `are an event and a beacon that a detector publishes`() throws {
        let event = try vectors.event.frames.map(bytes)
        let message = try WireJSON.decode(EventMessage.self, from: event[2])
        #expect(Array(message.topic.description.utf8) == event[0] && message.json == event[2])
        let beacon = try vectors.beacon.frames.map(bytes)
        #expect(Array(Beacon.topic.utf8) == beacon[0])
        #expect(try WireJSON.encode(WireJSON.decode(Beacon.self, from: beacon[2])) == beacon[2])
        for (published, frames) in [(vectors.event, event), (vectors.beacon, beacon)] {
            #expect(FeedHeader(epoch: published.epoch, sequence: published.sequence).encoded == frames[1])
        }
    }
}
