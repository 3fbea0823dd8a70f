import Synchronization

/// Asks the kernel who owns the other end of a connection within this machine.
///
/// For TCP, that is one look-up in the kernel's hash table of connections (sock_diag(7)), whatever their number. The socket for
/// these questions is opened once, so that they also work when no more files can be opened.
package final class SocketOwners: Sendable {
    private static let netlinkProtocol: Int32 = 4  // NETLINK_SOCK_DIAG
    private let netlink = Mutex(
        socket(AF_NETLINK, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), SocketOwners.netlinkProtocol))

    package init() {}
    deinit { netlink.withLock { _ = close($0) } }

    /// The owner of the peer of an accepted connection, over TCP or a Unix socket; nil if the kernel does not say.
    package func owner(ofPeerOf descriptor: Int32) -> LocalUser? {
        guard let own = SocketName(of: descriptor), let peer = SocketName(peerOf: descriptor) else { return nil }
        if case .unix = own { return Self.credentials(ofPeerOf: descriptor) }
        let owner = owner(of: peer, connectedTo: own)
        // After a reset, another user's connection may have the same ports.
        return SocketName(peerOf: descriptor) == nil ? nil : owner
    }

    /// The owner of a TCP socket; nil if it is on another machine, or its process has closed it.
    package func owner(of peer: SocketName, connectedTo own: SocketName) -> LocalUser? {
        guard case .tcp(let source, let sourcePort) = peer, case .tcp(let target, let targetPort) = own else {
            return nil
        }
        let request = Self.request(from: source, sourcePort, to: target, targetPort)
        var reply = [UInt8](repeating: 0, count: 1024)
        // The kernel has replied when `send` returns.
        let size = netlink.withLock { netlink in
            send(netlink, request, request.count, 0) < 0 ? -1 : recv(netlink, &reply, reply.count, Int32(MSG_DONTWAIT))
        }
        return reply.withUnsafeBytes { Self.owner(in: UnsafeRawBufferPointer(rebasing: $0.prefix(max(0, size)))) }
    }

    private static let messageType: UInt16 = 20  // SOCK_DIAG_BY_FAMILY

    /// An `nlmsghdr`, and an `inet_diag_req_v2`.
    private static func request(
        from source: InternetAddress, _ sourcePort: UInt16, to target: InternetAddress, _ targetPort: UInt16
    ) -> [UInt8] {
        var request = [UInt8](repeating: 0, count: 72)
        request.withUnsafeMutableBytes { bytes in
            func store(_ value: some BitwiseCopyable, at offset: Int) {
                withUnsafeBytes(of: value) { bytes[offset..<offset + $0.count].copyBytes(from: $0) }
            }
            store(UInt32(bytes.count), at: 0)
            store(messageType, at: 4)
            store(UInt16(1), at: 6)  // NLM_F_REQUEST. Without NLM_F_DUMP, it is about one socket.
            store(UInt8(source.isIPv6 ? AF_INET6 : AF_INET), at: 16)
            store(UInt8(IPPROTO_TCP), at: 17)
            store(UInt32.max, at: 20)  // all states
            store(sourcePort.bigEndian, at: 24)
            store(targetPort.bigEndian, at: 26)
            store(source.bytes, at: 28)
            store(target.bytes, at: 44)
            store(UInt32(1), at: 60)  // the loopback interface, for a socket that is bound to it
            store(UInt64.max, at: 64)  // INET_DIAG_NOCOOKIE
        }
        return request
    }

    /// - Parameter reply: An `nlmsghdr`, and an `inet_diag_msg` or an error.
    private static func owner(in reply: UnsafeRawBufferPointer) -> LocalUser? {
        guard reply.count >= 88, reply.loadUnaligned(fromByteOffset: 4, as: UInt16.self) == messageType else {
            return nil
        }
        // Without such a connection, the kernel answers with a socket that listens at the port.
        let isListener = Int(reply[17]) == TCP_LISTEN
        // A closed socket has no inode, and the kernel may name root as its owner.
        let isClosed = reply.loadUnaligned(fromByteOffset: 84, as: UInt32.self) == 0
        guard !isListener, !isClosed else { return nil }
        return LocalUser(id: reply.loadUnaligned(fromByteOffset: 80, as: uid_t.self))
    }

    /// The kernel has noted them when the peer connected (unix(7)).
    private static func credentials(ofPeerOf descriptor: Int32) -> LocalUser? {
        var peer = (process: pid_t(0), user: uid_t.max, group: gid_t.max)
        var size = socklen_t(MemoryLayout.size(ofValue: peer))
        guard getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 else { return nil }
        var groups = [gid_t](repeating: 0, count: 1024)
        size = socklen_t(groups.count * MemoryLayout<gid_t>.size)
        let hasGroups = getsockopt(descriptor, SOL_SOCKET, SO_PEERGROUPS, &groups, &size) == 0
        let count = hasGroups ? Int(size) / MemoryLayout<gid_t>.size : 0
        return LocalUser(id: peer.user, processGroups: [peer.group] + groups.prefix(count))
    }
}
