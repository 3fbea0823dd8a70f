import PhiAccrual
import PhiCMath
import PhiEvents

/// The bytes of heartbeats on their way, as IP packets.
package struct HeartbeatSize: Hashable, Sendable {
    /// Mean size of a heartbeat with ZeroMQ's framing. Most are compact, and some announce the node's name.
    package let message: Double
    /// Bytes per second of a connection without heartbeats. libzmq's PING and PONG show that the peer is there.
    package let idle: Double
    /// Headers of the packet that carries one or more heartbeats, and the packet that acknowledges it.
    static let perSegment = Double(2 * (ipHeader + tcpHeader))

    private static let ipHeader = 20  // without options: RFC 791, section 3.1
    private static let tcpHeader = 20 + 12  // RFC 9293, section 3.1, with the timestamps of RFC 7323, appendix A
    /// Data of one packet on an Ethernet, whose packets have at most 1,500 bytes: RFC 894.
    private static let segment = Double(1500 - ipHeader - tcpHeader)

    /// - Parameters:
    ///   - identity: A node with a name of usual length.
    ///   - interval: Between heartbeats, in nanoseconds.
    ///   - announcementInterval: Between two announcements of the name, in nanoseconds.
    ///   - pingInterval: Between two questions whether the peer is there, in nanoseconds.
    package init(
        of identity: NodeIdentity, every interval: Int64, announcing announcementInterval: Int64,
        pinging pingInterval: Int64
    ) throws {
        let heartbeat = Heartbeat(key: NodeKey(of: identity), sequence: 0, announcedInterval: interval)
        let compact = Self.framed(HeartbeatFrame.encode(heartbeat).count)
        let long = Self.framed(
            HeartbeatFrame.encode(heartbeat, announcing: try NodeAnnouncement(identity: identity)).count)
        // The first heartbeat after this time announces the name.
        let heartbeats = max(1, (Double(announcementInterval) / Double(interval)).rounded(.up))
        message = compact + (long - compact) / heartbeats
        // Length and name of the command; a PING also has a time to live of two bytes: ZMTP 3.1 (rfc.zeromq.org/spec/37), “Heartbeats”.
        let commands = Self.framed(1 + "PING".utf8.count + 2) + Self.framed(1 + "PONG".utf8.count)
        idle = (commands + 2 * Self.perSegment) * 1e9 / Double(pingInterval)
    }

    /// A flag byte and the size, in one byte or in eight: ZMTP 3.0 (rfc.zeromq.org/spec/23), “Framing”.
    static func framed(_ body: Int) -> Double { Double(body + (body <= 255 ? 2 : 9)) }

    /// Bytes per second of heartbeats that come one by one, each in its own packet, which is acknowledged at once.
    /// - Parameter rate: Heartbeats per second over all connections.
    package func alone(_ rate: Double, connections: Double) -> Double {
        rate * (message + Self.perSegment) + connections * idle
    }

    /// Bytes per second of heartbeats that a relay forwards together.
    /// - Parameters:
    ///   - rate: Heartbeats per second of one relay.
    ///   - gather: Seconds for which the relay collects heartbeats after it forwarded some.
    func gathered(_ rate: Double, for gather: Double) -> Double {
        guard rate > 0 else { return 0 }
        // Heartbeats of many nodes come at random. If none came while the relay collected, it waits for the next one.
        let turns = 1 / (gather + exp(-rate * gather) / rate)
        return rate * message + max(turns, rate * message / Self.segment) * Self.perSegment + idle
    }
}
