import PhiCLinux

/// The options of TCP's keepalive with which a connection runs. Times are seconds.
package struct KeepaliveSchedule: Hashable, Sendable {
    /// The silence after which the kernel sends the first probe.
    package var idle: Int32
    /// The time between two probes.
    package var interval: Int32
    /// The kernel closes the connection when a probe is due, and so many are unanswered.
    package var count: Int32
    /// `TCP_USER_TIMEOUT`. If it is set, the kernel closes the connection after this silence, and ignores `count`.
    package var userTimeout: Int32?

    package init(idle: Int32, interval: Int32, count: Int32, userTimeout: Int32? = nil) {
        self.idle = idle
        self.interval = interval
        self.count = count
        self.userTimeout = userTimeout
    }

    /// The silence after which the kernel closes the connection.
    package var limit: Duration { .seconds(userTimeout ?? idle + count * interval) }
}

/// What the kernel knows about the signs of life of a connection's other end.
package struct KeepaliveReading: Hashable, Sendable {
    /// The time since data or an acknowledgement last arrived. Data that the other end repeats may count too.
    package var silence: Duration
    /// The number of keepalive probes that are unanswered.
    package var probes: Int32
    /// How often the kernel has repeated unacknowledged data in vain. It sends no probe while it has such data.
    package var retransmissions: Int32
    /// The bytes that have arrived at either end so far. A repetition does not count again.
    package var deliveredBytes: UInt64
    /// The segments without data that have arrived so far, valid or not. The number wraps around.
    package var emptySegments: UInt32

    package init(
        silence: Duration, probes: Int32, retransmissions: Int32, deliveredBytes: UInt64, emptySegments: UInt32
    ) {
        self.deliveredBytes = deliveredBytes
        self.emptySegments = emptySegments
        self.silence = silence
        self.probes = probes
        self.retransmissions = retransmissions
    }
}

/// A TCP connection that another thread owns, and may close at any time. The system then gives its descriptor to the next file.
///
/// So this value knows the socket by its cookie, a number that the kernel never uses twice, and touches no other socket.
package struct BorrowedConnection: Hashable, Sendable {
    private let descriptor: Int32
    private let cookie: UInt64
    /// The address of the other end, without its port.
    package let peer: String

    /// Nil unless the descriptor is a connection with an internet address.
    package init?(_ descriptor: Int32) {
        guard let cookie = Self.cookie(of: descriptor), let address = SocketAddress(peerOf: descriptor) else {
            return nil
        }
        let host = withUnsafeBytes(of: address.words) { bytes in
            bytes.baseAddress.flatMap { InternetAddress($0.assumingMemoryBound(to: sockaddr.self)) }
        }
        guard let text = host?.description else { return nil }
        self.descriptor = descriptor
        self.cookie = cookie
        // A socket for both kinds of address gives those of IPv4 in the form of IPv6.
        peer = text.hasPrefix("::ffff:") ? String(text.dropFirst(7)) : text
    }

    /// Nil if either end has closed the connection.
    package func read() -> KeepaliveReading? {
        var info = phi_tcp_info()
        var size = socklen_t(MemoryLayout.size(ofValue: info))
        let established: UInt8 = 1  // netinet/tcp.h
        // In this order, a right cookie shows that the figures are those of this connection.
        guard getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size) == 0,
            Self.cookie(of: descriptor) == cookie, info.head.tcpi_state == established
        else { return nil }
        return KeepaliveReading(
            silence: .milliseconds(min(info.head.tcpi_last_data_recv, info.head.tcpi_last_ack_recv)),
            probes: Int32(info.head.tcpi_probes), retransmissions: Int32(info.head.tcpi_retransmits),
            deliveredBytes: info.tail.bytes_acked &+ info.tail.bytes_received,
            emptySegments: info.tail.segs_in &- info.tail.data_segs_in)
    }

    /// Sets `idle` and `count`. If the connection has been silent for `idle` already, the kernel sends a probe at once.
    package func apply(_ schedule: KeepaliveSchedule) {
        guard Self.cookie(of: descriptor) == cookie else { return }
        // A copy of the descriptor cannot become another socket between the check and the change. If no descriptor is free,
        // the options must still be set, or a former change would stay.
        let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
        defer { if copy >= 0 { close(copy) } }
        let socket = copy >= 0 ? copy : descriptor
        guard Self.cookie(of: socket) == cookie else { return }
        // While `idle` changes, the timer may fire. The highest count keeps it from closing the connection.
        Self.set(TCP_KEEPCNT, of: socket, to: Self.maxCount)
        Self.set(TCP_KEEPIDLE, of: socket, to: schedule.idle)
        Self.set(TCP_KEEPCNT, of: socket, to: min(schedule.count, Self.maxCount))
    }

    /// The highest `count` that Linux accepts.
    package static let maxCount: Int32 = 127

    private static func cookie(of descriptor: Int32) -> UInt64? {
        let option: Int32 = 57  // SO_COOKIE in asm-generic/socket.h, since Linux 4.12
        var cookie: UInt64 = 0
        var size = socklen_t(MemoryLayout.size(ofValue: cookie))
        return getsockopt(descriptor, SOL_SOCKET, option, &cookie, &size) == 0 ? cookie : nil
    }

    private static func set(_ option: Int32, of descriptor: Int32, to value: Int32) {
        var value = value
        _ = setsockopt(descriptor, Int32(IPPROTO_TCP), option, &value, socklen_t(MemoryLayout.size(ofValue: value)))
    }
}
