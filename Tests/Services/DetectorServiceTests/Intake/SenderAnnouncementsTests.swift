import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `The labels of a node` {
    @Test(.slow, arguments: 0..<100 as Range<UInt64>) func `do not swing between senders, and follow the survivor`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        let name = try SharedNode()
        let senders = (0..<Int.random(in: 2...4, using: &random)).map {
            Sender(number: $0, incarnation: UInt32.random(in: 7...8, using: &random), label: "\($0)")
        }
        let isRace = Bool.random(using: &random)
        for second in 0..<200 {
            let order = isRace ? senders.shuffled(using: &random) : senders
            let batches = Bool.random(using: &random) ? [order] : order.map { [$0] }
            for batch in batches { try name.receive(from: batch, in: second) }
        }
        #expect(name.labels.count <= 2 * senders.count)
        let survivor = try #require(senders.randomElement(using: &random))
        for second in 200..<220 { try name.receive(from: [survivor], in: second) }
        #expect(name.labels.last == survivor.label)
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func `follow each change at once, also beside an older process`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        let name = try SharedNode()
        let older = seed.isMultiple(of: 2) ? [Sender(number: 0, incarnation: 7, label: "ready")] : []
        var sender = Sender(number: 1, incarnation: 8, label: "starting")
        for second in 0..<100 {
            try name.receive(from: older + [sender], in: second)
            sender.label = Bool.random(using: &random) ? "ready" : "draining"
            try name.receive(from: older + [sender], in: second, isRepetition: true)
            #expect(name.labels.last == sender.label)
        }
    }
}

private struct Sender {
    let number: Int
    let incarnation: UInt32
    var label: String
}

/// One name at a real detector. It takes the steps of `HeartbeatIntake` without a socket.
private final class SharedNode {
    private(set) var labels: [String] = []
    /// The label whose announcements are not parsed again.
    private var skipped: String?
    private let identity: NodeIdentity
    private var announced = SenderAnnouncements()
    private var fleet = WatchedFleet(
        Detector(.init(levels: Level.standard, model: .adaptive(), retention: .seconds(3600))),
        labels: NodeLabels(), pauses: PausePlan([], windows: [], wallOffset: 0), wallOffset: 0,
        at: Instant(nanoseconds: 0))

    init() throws { identity = try NodeIdentity(group: "g", name: "n") }

    func receive(from senders: [Sender], in second: Int, isRepetition: Bool = false) throws {
        let now = Instant(nanoseconds: 0) + .seconds(second + 1)
        let isLong = isRepetition || second < 10 || second.isMultiple(of: 10)
        var heartbeats: [Heartbeat] = []
        for sender in senders {
            let heartbeat = Heartbeat(
                key: NodeKey(of: identity), incarnation: sender.incarnation, sequence: UInt32(second),
                sent: now.nanoseconds + Int64(sender.number) * 1000, announcedInterval: 1_000_000_000)
            heartbeats.append(heartbeat)
            guard isLong, sender.label != skipped else { continue }
            skipped = nil
            announced.append(try NodeAnnouncement(identity: identity, labels: ["state": sender.label]), of: heartbeat)
        }
        apply(announced.beforeHeartbeats(sender: fleet.detector.sender), at: now)
        fleet.apply(.heartbeats(heartbeats, at: now))
        apply(announced.after(heartbeats, at: now, sender: fleet.detector.sender), at: now)
    }

    private func apply(_ announcements: [NodeAnnouncement], at now: Instant) {
        for announcement in announcements {
            _ = fleet.announce(announcement, at: now)
            skipped = announcement.labels["state"]
            if skipped != labels.last { labels += announcement.labels.values }
        }
    }
}
