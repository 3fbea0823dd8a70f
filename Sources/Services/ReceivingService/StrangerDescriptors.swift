import PhiPlatform
import Synchronization

/// Says whether a frame has come from a *stranger*: a user of this machine who needs a key, except for heartbeats.
///
/// A frame names only the descriptor of its connection. A job closes that connection at once, and the system may give the descriptor to
/// another user before the frame is read. So a descriptor that a stranger has had goes only to strangers, and the reverse.
package final class StrangerDescriptors: Sendable {
    package enum Holder: Sendable {
        case trusted
        /// Nil if the kernel does not name the user.
        case stranger(LocalUser?)

        fileprivate var isStranger: Bool { if case .stranger = self { true } else { false } }
    }

    private let holder: @Sendable (_ connection: Int32) -> Holder
    private let holders = Mutex<[Int32: Holder]>([:])

    init(holder: @escaping @Sendable (_ connection: Int32) -> Holder) { self.holder = holder }

    /// Notes who has made a connection, and moves it to another descriptor if that is needed.
    func place(_ connection: inout Int32) {
        let holder = holder(connection)
        holders.withLock { holders in
            func fits(_ descriptor: Int32) -> Bool {
                holders[descriptor].map { $0.isStranger == holder.isStranger } ?? true
            }
            while !fits(connection), let lowest = (connection...).first(where: fits) {
                let moved = fcntl(connection, F_DUPFD_CLOEXEC, lowest)
                // At the limit of open files, the descriptor changes sides.
                guard moved >= 0 else { break }
                close(connection)
                connection = moved
            }
            holders[connection] = holder
        }
    }

    /// - Parameter descriptor: Nil for a frame of ZMTP 2, which may be that of any connection.
    package func holder(of descriptor: Int32?) -> Holder {
        holders.withLock { holders in
            guard let descriptor else {
                return holders.values.contains(where: \.isStranger) ? .stranger(nil) : .trusted
            }
            return holders[descriptor] ?? .trusted
        }
    }
}

extension AccessControl {
    /// For the port for heartbeats; nil if the service can never check local users.
    package var strangers: StrangerDescriptors? { settings.mayCheckLocalUsers ? localUsers.strangers : nil }
}
