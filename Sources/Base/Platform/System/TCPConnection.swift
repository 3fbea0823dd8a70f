/// A TCP connection of this process, and what the kernel counted of it.
package struct TCPConnection: Hashable, Sendable {
    package var descriptor: Int32
    package var localPort: UInt16
    /// The peer's address, as the system stores it.
    package var peer: SIMD4<UInt64>
    /// Number of bytes that this process has read.
    package var bytesReceived: UInt64
    /// Number of sent bytes that the peer confirmed.
    package var bytesConfirmed: UInt64
    /// Number of bytes that wait to be sent or confirmed.
    package var bytesUnconfirmed: Int

    package init(
        descriptor: Int32, localPort: UInt16, peer: SIMD4<UInt64>, bytesReceived: UInt64 = 0,
        bytesConfirmed: UInt64 = 0, bytesUnconfirmed: Int = 0
    ) {
        (self.descriptor, self.localPort, self.peer) = (descriptor, localPort, peer)
        (self.bytesReceived, self.bytesConfirmed) = (bytesReceived, bytesConfirmed)
        self.bytesUnconfirmed = bytesUnconfirmed
    }

    package var peerPort: UInt16 { withUnsafeBytes(of: peer) { SocketAddress.port(in: $0) } }

    /// Ends the connection in both directions. Does nothing if the descriptor belongs to another one
    /// by now.
    package func cut() {
        guard SocketAddress(peerOf: descriptor)?.words == peer else { return }
        shutdown(descriptor, Int32(SHUT_RDWR))
    }
}

/// A socket of this process that accepts TCP connections.
package struct TCPListener: Hashable, Sendable {
    package var descriptor: Int32
    package var port: UInt16

    /// While a listener does not accept, the kernel drops requests for a connection, and peers repeat them. Connections that exist
    /// are not affected.
    package func setAccepting(_ accepts: Bool) {
        // A packet filter of one instruction, “drop” (BPF_RET | BPF_K, 0).
        var filter = (code: UInt16(6), jumpIfTrue: UInt8(0), jumpIfFalse: UInt8(0), value: UInt32(0))
        let option = accepts ? SO_DETACH_FILTER : SO_ATTACH_FILTER
        withUnsafeMutablePointer(to: &filter) { filter in
            var program = (count: UInt(1), filter: UnsafeMutableRawPointer(filter))
            _ = setsockopt(
                descriptor, SOL_SOCKET, option, &program, socklen_t(MemoryLayout.size(ofValue: program)))
        }
    }
}

/// The memory and the connections of this process, as the system counts them. What it needs is opened once, so that it works when no
/// more files can be opened.
package struct ProcessView: ~Copyable {
    private let files: OpaquePointer
    private let memory: Int32

    /// Nil if /proc cannot be opened.
    package init?() {
        guard let files = opendir("/proc/self/fd") else { return nil }
        self.files = files
        memory = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
    }

    deinit {
        closedir(files)
        close(memory)
    }

    /// Number of bytes in physical memory; 0 if the system does not say.
    package var residentBytes: Int {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 128) { text in
            guard let start = text.baseAddress else { return 0 }
            text[max(0, pread(memory, start, text.count - 1, 0))] = 0
            // The second field, in pages.
            return strchr(start, Int32(UInt8(ascii: " "))).map { atol($0) * Int(getpagesize()) } ?? 0
        }
    }

    /// Number of open files and connections.
    package var descriptorCount: Int {
        // Since Linux 6.2, this is the size of the folder.
        var status = stat()
        if fstat(dirfd(files), &status) == 0, status.st_size > 0 { return Int(status.st_size) }
        var count = 0
        rewinddir(files)
        while let entry = readdir(files) { if entry.pointee.d_name.0 != UInt8(ascii: ".") { count += 1 } }
        return count
    }

    /// All connections and listeners of this process.
    package func connections() -> (connections: [TCPConnection], listeners: [TCPListener]) {
        var connections: [TCPConnection] = []
        var listeners: [TCPListener] = []
        rewinddir(files)
        while let entry = readdir(files) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { UnsafeRawPointer($0) }
            let descriptor = Int32(atoi(name.assumingMemoryBound(to: CChar.self)))
            guard let own = SocketAddress(of: descriptor) else { continue }
            if let peer = SocketAddress(peerOf: descriptor) {
                if let connection = TCPConnection(descriptor, port: own.port, peer: peer) {
                    connections.append(connection)
                }
            } else if own.port > 0 {
                listeners.append(TCPListener(descriptor: descriptor, port: own.port))
            }
        }
        return (connections, listeners)
    }
}

extension TCPConnection {
    /// The bytes that the system has received for a descriptor and this process has not read, counted from the beginning of the
    /// connection. Nil if there are none, or it is no TCP connection.
    package static func unreadBytes(of descriptor: Int32) -> Range<UInt64>? {
        guard let unread = counts(of: descriptor)?.unread, !unread.isEmpty else { return nil }
        return unread
    }
}

extension TCPConnection {
    /// How long ago something must have been sent to lie a round trip before the last data from the peer. The peer has probably read
    /// all that is older. Nil if it is no TCP connection, or the system does not say.
    package static func ageOfAnsweredData(of descriptor: Int32) -> Duration? {
        var info = tcp_info()
        var size = socklen_t(MemoryLayout.size(ofValue: info))
        guard getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size) == 0 else { return nil }
        // The kernel counts in ticks of up to 10 ms, and the round trip is an average.
        return .milliseconds(info.tcpi_last_data_recv) + .microseconds(info.tcpi_rtt) * 2 + .milliseconds(20)
    }
}

extension TCPConnection {
    /// Bytes, counted from the beginning of the connection; nil if the socket is not a TCP connection.
    private static func counts(of descriptor: Int32) -> (unread: Range<UInt64>, confirmed: UInt64)? {
        // The first 136 bytes of the kernel's `tcp_info`, whose layout only grows.
        var info = InlineArray<17, UInt64>(repeating: 0)
        var size = socklen_t(MemoryLayout.size(ofValue: info))
        guard getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &size) == 0, size >= 136 else {
            return nil
        }
        // In this order, bytes that arrive in between make no unread ones look read.
        var unread: Int32 = 0
        _ = ioctl(descriptor, UInt(FIONREAD), &unread)
        let received = info[16]
        return (received - min(received, UInt64(max(0, unread)))..<received, info[15])
    }

    /// Nil if the socket is not a TCP connection.
    fileprivate init?(_ descriptor: Int32, port: UInt16, peer: SocketAddress) {
        guard let (unread, confirmed) = Self.counts(of: descriptor) else { return nil }
        var unsent: Int32 = 0
        _ = ioctl(descriptor, UInt(TIOCOUTQ), &unsent)
        self.init(
            descriptor: descriptor, localPort: port, peer: peer.words,
            bytesReceived: unread.lowerBound, bytesConfirmed: confirmed,
            bytesUnconfirmed: Int(unsent))
    }
}

/// The beginning of the kernel's `tcp_info`, as the value of the socket option `TCP_INFO`.
package struct TCPTimes: Sendable {
    private var words = InlineArray<14, UInt32>(repeating: 0)

    /// The time since the system has last received data. This is `tcpi_last_data_recv`.
    package var sinceLastByte: Duration { .milliseconds(words[13]) }
    /// For a socket that listens: the number of connections that wait to be accepted. Linux reports it as `tcpi_unacked`.
    package var waitingConnections: Int { Int(words[6]) }
}

/// An IPv4 or IPv6 address with its port.
struct SocketAddress {
    /// The 28 bytes of a `sockaddr_in6` or fewer, and zeros.
    private(set) var words = SIMD4<UInt64>()

    /// The socket's own address; nil if it has none.
    init?(of descriptor: Int32) {
        guard read(getsockname, descriptor) else { return nil }
    }
    /// The address to which the socket is connected; nil if it is not connected.
    init?(peerOf descriptor: Int32) {
        guard read(getpeername, descriptor) else { return nil }
    }

    private mutating func read(
        _ name: (Int32, UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>?) -> Int32,
        _ descriptor: Int32
    ) -> Bool {
        var size = socklen_t(MemoryLayout.size(ofValue: words))
        return withUnsafeMutableBytes(of: &words) { bytes in
            guard name(descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), &size) == 0 else {
                return false
            }
            let family = Int32(bytes.load(as: sockaddr.self).sa_family)
            return family == AF_INET || family == AF_INET6
        }
    }

    var port: UInt16 { withUnsafeBytes(of: words) { Self.port(in: $0) } }
    static func port(in address: UnsafeRawBufferPointer) -> UInt16 {
        UInt16(bigEndian: address.load(fromByteOffset: 2, as: UInt16.self))
    }
}
