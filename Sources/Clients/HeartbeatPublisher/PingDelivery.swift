import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiZeroMQ

extension Ping {
    /// Connects, sends the ping to each detector that subscribes in time, and returns when it has left. It blocks the thread.
    /// - Parameter time: How long to wait for the first detector that wants the node.
    /// - Returns: False if none did.
    package func deliver(to connect: [Endpoint], binding bind: [Endpoint], within time: Duration) throws -> Bool {
        var sender = try HeartbeatSender(connect: connect, bind: bind)
        var loop = EventLoop(until: try WakeUp())
        sender.add(to: &loop)
        var end = MonotonicClock.now + time
        while true {
            let now = MonotonicClock.now
            try sender.update(at: now.nanoseconds)
            let isWanted = sender.hasSubscribers(for: node.key)
            if isWanted { end = min(end, now + Self.timeOfOthers) }
            if now >= end || isWanted && !sender.awaitsSubscribers && connect.count + bind.count == 1 { break }
            try loop.wait(until: end)
        }
        guard sender.hasSubscribers(for: node.key) else { return false }
        try sender.lingerOnClose()
        try sender.send(self)
        return true
    }

    /// How long further detectors may take after the first.
    private static let timeOfOthers: Duration = .seconds(1)
}
