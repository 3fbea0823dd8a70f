import PhiCZeroMQ
import PhiPlatform

extension Socket {
    /// A socket option. Most take effect for later binds and connects.
    package struct Option: Hashable, Sendable {
        package let name: String  // as in libzmq's documentation and errors
        let number: Int32
        let values: String  // the valid ones, for error messages

        init(_ name: String, _ number: Int32, takes values: String) {
            (self.name, self.number, self.values) = (name, number, values)
        }
    }

    /// - Throws: `setOption`, naming the option, the value, and the valid values.
    package borrowing func set(_ option: Option, to value: Int32) throws(ZeroMQError) {
        let result = withUnsafeBytes(of: value) { apply(option, $0) }
        if result < 0 { throw option.error(-result, value: "\(value)") }
    }

    /// Sets an option whose value is text or a key.
    ///
    /// - Throws: `setOption`, naming the option. It omits the value, which may be a secret.
    package borrowing func set(_ option: Option, to value: [UInt8]) throws(ZeroMQError) {
        let result = value.withUnsafeBytes { apply(option, $0) }
        if result < 0 { throw option.error(-result, value: "\(value.count) bytes") }
    }

    /// Limits the size of received frames. A peer that sends a longer one is disconnected.
    ///
    /// - Parameter bytes: −1 for no limit, which lets a peer make libzmq allocate as much as it announces.
    package borrowing func setMaximumMessageSize(_ bytes: Int64) throws(ZeroMQError) {
        let option = Option("ZMQ_MAXMSGSIZE", ZMQ_MAXMSGSIZE, takes: "-1 (no limit), or a number of bytes")
        // libzmq treats every negative value as no limit, even one from faulty arithmetic.
        let result = bytes < -1 ? -EINVAL : withUnsafeBytes(of: bytes) { apply(option, $0) }
        if result < 0 { throw option.error(-result, value: "\(bytes)") }
        handle.maximumSize = bytes
    }

    borrowing func value(of option: Option) throws(ZeroMQError) -> Int32 {
        var (value, size) = (Int32(0), MemoryLayout<Int32>.size)
        let result = uninterrupted { zmq_getsockopt(handle.pointer, option.number, &value, &size) }
        if result < 0 { throw ZeroMQError(code: -result, operation: .getOption, subject: option.name) }
        return value
    }

    private borrowing func apply(_ option: Option, _ value: UnsafeRawBufferPointer) -> Int32 {
        uninterrupted { zmq_setsockopt(handle.pointer, option.number, value.baseAddress, value.count) }
    }
}

extension Socket.Option {
    // Queues.

    /// Maximum number of messages that wait for the application, per peer.
    package static let receiveHighWaterMark = Self(
        "ZMQ_RCVHWM", ZMQ_RCVHWM, takes: "0 (no limit), or a number of messages")
    /// Maximum number of messages that wait for the network, per peer.
    package static let sendHighWaterMark = Self(
        "ZMQ_SNDHWM", ZMQ_SNDHWM, takes: "0 (no limit), or a number of messages")
    /// How long a closed socket keeps sending, in milliseconds; 0 in these contexts unless set.
    package static let linger = Self("ZMQ_LINGER", ZMQ_LINGER, takes: "-1 (no limit), or a number of milliseconds")
    /// 1: queue messages only for peers whose connection is complete.
    package static let immediate = Self("ZMQ_IMMEDIATE", ZMQ_IMMEDIATE, takes: "0 or 1")

    // Connections.

    /// 1: the next bind or connect uses IPv6.
    static let ipv6 = Self("ZMQ_IPV6", ZMQ_IPV6, takes: "0 or 1")
    /// Milliseconds before a lost connection is retried.
    package static let reconnectInterval = Self(
        "ZMQ_RECONNECT_IVL", ZMQ_RECONNECT_IVL, takes: "-1 (no reconnection), or a number of milliseconds")
    /// Milliseconds up to which the interval doubles with each failure; 0 keeps it constant.
    package static let reconnectIntervalMaximum = Self(
        "ZMQ_RECONNECT_IVL_MAX", ZMQ_RECONNECT_IVL_MAX, takes: "0 (constant interval), or a number of milliseconds")
    /// Maximum number of connections that wait to be accepted; the kernel's `somaxconn` limits it further.
    package static let backlog = Self("ZMQ_BACKLOG", ZMQ_BACKLOG, takes: "1 or more connections")
    /// Milliseconds in which a new connection must complete the ZeroMQ handshake and authenticate. Every socket has a
    /// default that suits the version of the library.
    package static let handshakeInterval = Self(
        "ZMQ_HANDSHAKE_IVL", ZMQ_HANDSHAKE_IVL, takes: "0 (no limit), or a number of milliseconds")

    /// Milliseconds after which an attempt to connect is given up, and another begins.
    package static let connectTimeout = Self(
        "ZMQ_CONNECT_TIMEOUT", ZMQ_CONNECT_TIMEOUT, takes: "0 (that of the system), or a number of milliseconds")

    // Detection of lost peers.

    package static let tcpKeepalive = Self(
        "ZMQ_TCP_KEEPALIVE", ZMQ_TCP_KEEPALIVE, takes: "-1 (system default), 0 (off), or 1 (on)")
    /// Seconds of silence before the first probe.
    package static let tcpKeepaliveIdle = Self(
        "ZMQ_TCP_KEEPALIVE_IDLE", ZMQ_TCP_KEEPALIVE_IDLE, takes: "-1 (system default), or 1 or more seconds")
    /// Seconds between probes.
    package static let tcpKeepaliveInterval = Self(
        "ZMQ_TCP_KEEPALIVE_INTVL", ZMQ_TCP_KEEPALIVE_INTVL, takes: "-1 (system default), or 1 or more seconds")
    /// Unanswered probes after which the connection counts as lost.
    package static let tcpKeepaliveCount = Self(
        "ZMQ_TCP_KEEPALIVE_CNT", ZMQ_TCP_KEEPALIVE_CNT, takes: "-1 (system default), or 1 or more probes")
    /// Maximum time that sent data may stay unacknowledged, in milliseconds.
    package static let tcpMaximumRetransmitTime = Self(
        "ZMQ_TCP_MAXRT", ZMQ_TCP_MAXRT, takes: "0 (system default), or a number of milliseconds")

    /// Milliseconds between pings of ZMTP 3, to which a peer answers whatever lies between; peers with ZMTP 2 get none.
    package static let pingInterval = Self(
        "ZMQ_HEARTBEAT_IVL", ZMQ_HEARTBEAT_IVL, takes: "0 (off), or a number of milliseconds")
    /// Milliseconds without anything from the peer after a ping until the connection is closed.
    package static let pingTimeout = Self(
        "ZMQ_HEARTBEAT_TIMEOUT", ZMQ_HEARTBEAT_TIMEOUT, takes: "0 (the interval), or a number of milliseconds")

    // Kinds of sockets.

    /// 1: a router's `send` returns false for an unknown peer, instead of dropping the message.
    package static let routerMandatory = Self("ZMQ_ROUTER_MANDATORY", ZMQ_ROUTER_MANDATORY, takes: "0 or 1")
    /// 1: an XPUB reports every subscription, not only the first one for a prefix.
    package static let xpublishVerbose = Self("ZMQ_XPUB_VERBOSE", ZMQ_XPUB_VERBOSE, takes: "0 or 1")
    /// 1: an XPUB's `send` returns false while a subscriber's queue is full, instead of dropping the message for it.
    package static let xpublishNoDrop = Self("ZMQ_XPUB_NODROP", ZMQ_XPUB_NODROP, takes: "0 or 1")
    /// 1: an XPUB applies no subscription itself. `subscribe(to:)` applies one for the peer of the message that was received last.
    package static let xpublishManual = Self("ZMQ_XPUB_MANUAL", ZMQ_XPUB_MANUAL, takes: "0 or 1")
    /// A descriptor that listens already, for the next bind.
    static let listener = Self("ZMQ_USE_FD", ZMQ_USE_FD, takes: "-1 (none), or a file descriptor")
    /// Bytes that identify this socket to routers.
    package static let routingID = Self(
        "ZMQ_ROUTING_ID", ZMQ_ROUTING_ID, takes: "1 to 255 bytes that do not begin with a zero byte")

    /// A property that the peer gets in the handshake. The number is from zmq.h, as that of `zapEnforceDomain` is.
    package static let metadata = Self("ZMQ_METADATA", 95, takes: "a text of the form X-Name:value")

    // Security.

    package static let curveServer = Self("ZMQ_CURVE_SERVER", ZMQ_CURVE_SERVER, takes: "0 or 1")
    package static let curvePublicKey = Self("ZMQ_CURVE_PUBLICKEY", ZMQ_CURVE_PUBLICKEY, takes: "32 bytes")
    package static let curveSecretKey = Self("ZMQ_CURVE_SECRETKEY", ZMQ_CURVE_SECRETKEY, takes: "32 bytes")
    package static let curveServerKey = Self("ZMQ_CURVE_SERVERKEY", ZMQ_CURVE_SERVERKEY, takes: "32 bytes")
    /// The domain that is passed to the authenticator at `inproc://zeromq.zap.01`.
    package static let zapDomain = Self("ZMQ_ZAP_DOMAIN", ZMQ_ZAP_DOMAIN, takes: "0 to 255 bytes")
    /// 1: all peers are rejected while there is no authenticator. The number is from zmq.h, which declares it for draft
    /// builds only; stable builds of the library support it all the same.
    package static let zapEnforceDomain = Self("ZMQ_ZAP_ENFORCE_DOMAIN", 93, takes: "0 or 1")

    fileprivate func error(_ code: Int32, value: String) -> ZeroMQError {
        ZeroMQError(
            code: code, operation: .setOption, subject: "\(name) to \(value)",
            advice: code == zmqTerminated ? nil : "valid values: \(values)")
    }
}
