import NIOCore
import PhiPlatform
import PhiReceivingService
import Synchronization

/// The other end of a connection. The kernel is asked about its user at most once, and only if that matters.
final class Caller: Sendable {
    struct Identity {
        /// Nil if the kernel does not say.
        let user: LocalUser?
        let isTrusted: Bool
    }
    private let remote: NIOCore.SocketAddress?
    private let local: NIOCore.SocketAddress?
    private let known = Mutex<Identity?>(nil)

    init(of channel: any Channel) {
        remote = channel.remoteAddress
        local = channel.localAddress
    }

    var address: String? { remote?.ipAddress }

    func identity(among users: LocalUsers) -> Identity {
        known.withLock { known in
            if let known { return known }
            var user: LocalUser?
            if let peer = Self.name(of: remote), let own = Self.name(of: local) {
                user = users.owners.owner(of: peer, connectedTo: own)
            }
            let identity = Identity(user: user, isTrusted: users.trusts(user))
            known = identity
            return identity
        }
    }

    private static func name(of address: NIOCore.SocketAddress?) -> SocketName? {
        guard let port = address?.port, let host = address?.withSockAddr({ pointer, _ in InternetAddress(pointer) })
        else { return nil }
        return .tcp(host, port: UInt16(clamping: port))
    }
}
