import PhiAccrual
import PhiEventLoop
import PhiReceivingService
import PhiTestSupport
import PhiZeroMQ
import Testing

@testable import PhiDetectorService

@Suite struct `The socket for heartbeats` {
    /// Sends a message until a frame arrives: a PUB socket drops what it sends before the subscription.
    private func firstFrame(
        of frames: [[UInt8]], _ sockets: inout HeartbeatSockets, in context: Context
    ) throws -> FrameSkipper.Frame? {
        let node = try Socket(.publish, in: context)
        try node.connect(to: try #require(sockets.bound.first))
        var message = Message()
        let end = MonotonicClock.now + testTimeout
        while MonotonicClock.now < end {
            _ = sockets.bindAgain(at: MonotonicClock.now)
            _ = try node.send(frames)
            var loop = EventLoop(until: try WakeUp())
            sockets.add(to: &loop)
            try loop.wait(until: MonotonicClock.now + .milliseconds(10))
            if let frame = try sockets.receive(from: 0, into: &message) { return frame }
        }
        return nil
    }

    @Test func `skips no frame after a reset within a message of several`() throws {
        let context = try Context()
        var sockets = try HeartbeatSockets(bind: ["tcp://127.0.0.1:*"], connect: [], in: context)
        let before = try firstFrame(of: [[1], [2], [3]], &sockets, in: context)
        var loop = EventLoop(until: try WakeUp())
        try sockets.reset(at: MonotonicClock.now, in: &loop)
        let after = try firstFrame(of: [[4]], &sockets, in: context)
        #expect(before == .first && after == .whole)
    }
}
