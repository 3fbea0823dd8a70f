/// Makes TCP repeat a lost packet at the pace of heartbeats.
///
/// TCP doubles its wait after each loss. On a link that loses a fifth of its packets, these waits make silences of more than ten
/// seconds, although heartbeats are far too few to congest anything. Two options of Linux change that:
///
/// - `TCP_THIN_LINEAR_TIMEOUTS` keeps the wait constant for the first six repetitions, while fewer than four packets are under way.
/// - `TCP_RTO_MAX_MS`, from Linux 6.15 on, puts a limit on the wait.
///
/// Where the system lacks an option, the connection works without it.
package enum Retransmission {
    /// The range that the kernel accepts for the limit.
    private static let limits = Duration.seconds(1)...Duration.seconds(120)

    /// The longest wait before a packet is repeated. It leaves time for the answer on a slow path, where each repetition would
    /// otherwise be needless.
    package static func limit(interval: Duration, roundTrip: Duration) -> Duration {
        min(max(interval, roundTrip * 3, limits.lowerBound), limits.upperBound)
    }

    /// Does nothing unless the descriptor is a TCP connection with this port at one of its ends. The connection for which it was
    /// reported may have closed, and another one may have got its number.
    ///
    /// - Parameter interval: The time between two heartbeats.
    package static func pace(_ descriptor: Int32, withPort port: UInt16, interval: Duration) {
        guard [SocketAddress(of: descriptor)?.port, SocketAddress(peerOf: descriptor)?.port].contains(port),
            let roundTrip = roundTrip(of: descriptor)
        else { return }
        let (thinLinearTimeouts, maxTimeout): (Int32, Int32) = (16, 44)  // linux/tcp.h
        set(thinLinearTimeouts, of: descriptor, to: 1)
        set(
            maxTimeout, of: descriptor,
            to: Int32(limit(interval: interval, roundTrip: roundTrip) / .milliseconds(1)))
    }

    /// What the kernel has measured so far, at least in the connection's handshake.
    private static func roundTrip(of descriptor: Int32) -> Duration? {
        var info = tcp_info()
        var size = socklen_t(MemoryLayout.size(ofValue: info))
        guard getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size) == 0 else { return nil }
        return .microseconds(info.tcpi_rtt)
    }

    private static func set(_ option: Int32, of descriptor: Int32, to value: Int32) {
        var value = value
        _ = setsockopt(descriptor, Int32(IPPROTO_TCP), option, &value, socklen_t(MemoryLayout.size(ofValue: value)))
    }
}
