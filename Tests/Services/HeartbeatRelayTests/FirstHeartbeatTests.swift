import Foundation
import HeartbeatPublisher
import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiTestSupport
import PhiZeroMQ
import Testing

@testable import PhiHeartbeatRelay

/// A subscriber in a detector's place.
private final class Receiver {
    let socket: Socket
    let endpoint: Endpoint

    init(at endpoint: Endpoint = "tcp://127.0.0.1:*") throws {
        let socket = try Socket(.subscribe, in: Context())
        try socket.subscribe(to: [])
        self.endpoint = try socket.bind(to: endpoint)
        self.socket = socket
    }

    /// Waits for the next heartbeat, which must have the node's name.
    func next() throws -> Heartbeat {
        var frame: [UInt8]?
        _ = try repeatedly {
            frame = try socket.receiveMultipart()?.first
            return frame != nil
        }
        let (heartbeat, announces) = try #require(frame).withUnsafeBytes { try HeartbeatFrame.decode($0) }
        #expect(announces)
        return heartbeat
    }

    /// Waits for the heartbeats up to a goodbye or a failure report.
    func life() throws -> [Heartbeat] {
        var heartbeats = [try next()]
        while heartbeats.last?.report == .alive { heartbeats.append(try next()) }
        return heartbeats
    }
}

private func hourlyNode(to endpoints: Endpoint...) throws -> HeartbeatPublisher {
    try HeartbeatPublisher(group: "lab", node: "n", to: endpoints, every: .seconds(3600))
}

@Suite struct `A node with a long interval` {
    @Test(arguments: 0...2) func `sends the same heartbeat to each detector that starts`(relays count: Int) throws {
        let path = temporaryPath()
        defer { unlink(path) }
        var target: Endpoint = "ipc://\(path)"
        let relays = try (0..<count).map { _ in
            var configuration = HeartbeatRelay.Configuration()
            (configuration.from, configuration.to) = (["tcp://127.0.0.1:*"], [target])
            var logger = Logger(label: "test")
            logger.logLevel = .critical
            let relay = try HeartbeatRelay(configuration, logger: logger)
            target = relay.boundEndpoints[0]
            return relay
        }
        defer { for relay in relays { relay.stop() } }
        let node = try hourlyNode(to: target)
        defer { node.stop() }
        let heartbeats = try (0..<3).map { _ in try Receiver(at: "ipc://\(path)").next() }
        #expect(Set(heartbeats).count == 1 && heartbeats[0].sequence == 0)
    }

    @Test func `answers a flood of subscriptions with few heartbeats`() throws {
        let detector = try Receiver()
        let start = ContinuousClock.now
        let node = try hourlyNode(to: detector.endpoint)
        _ = try detector.next()
        for _ in 0..<200 {
            try detector.socket.subscribe(to: [])
            usleep(1000)
        }
        node.leave()
        let count = try detector.life().count
        #expect(Double(count) <= 10 + (.now - start) / .milliseconds(800))
    }

    @Test func `is repeated by the reader of lines`() throws {
        let (path, input) = (temporaryPath(), Pipe())
        defer { unlink(path) }
        var configuration = LineHeartbeats.Configuration(group: "lab")
        (configuration.interval, configuration.connect) = (.seconds(3600), ["ipc://\(path)"])
        let lines = try LineHeartbeats(
            configuration, input: input.fileHandleForReading.fileDescriptor, onProblem: { _, _ in }, onEnd: { _ in })
        try input.fileHandleForWriting.write(contentsOf: Data("job\n".utf8))
        let heartbeats = try (0..<2).map { _ in try Receiver(at: "ipc://\(path)").next() }
        withExtendedLifetime(input) { lines.leave() }
        #expect(heartbeats[0] == heartbeats[1])
    }
}
