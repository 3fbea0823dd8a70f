import PhiCZeroMQ

/// Time in which a new connection must complete the ZeroMQ handshake, by the version of the library that is loaded.
///
/// Up to version 4.3.4, libzmq does not stop this timer for peers that speak ZMTP 2, such as JeroMQ 0.3. It closes their
/// working connections when the interval ends, and they connect again.
enum HandshakeInterval {
    /// In milliseconds.
    static let current = milliseconds(forVersion: libraryVersion)

    static func milliseconds(forVersion version: (major: Int32, minor: Int32, patch: Int32)) -> Int32 {
        version < (4, 3, 5) ? 120_000 : 3000
    }
}

/// The version of the libzmq that is loaded.
package var libraryVersion: (major: Int32, minor: Int32, patch: Int32) {
    var (major, minor, patch): (Int32, Int32, Int32) = (0, 0, 0)
    zmq_version(&major, &minor, &patch)
    return (major, minor, patch)
}
