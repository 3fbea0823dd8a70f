import PhiPlatform

/// An endpoint that is a file: `ipc:///run/phi.sock`.
///
/// libzmq would remove any file with that name, and leave the permissions of the new one to the umask. So this type makes the file.
struct LocalEndpoint {
    private let path: String
    private var address = sockaddr_un()

    /// Nil for other transports, for a name that libzmq chooses or that is no file, and for an invalid path.
    init?(_ endpoint: String) {
        path = String(endpoint.dropFirst("ipc://".count))
        guard endpoint.hasPrefix("ipc://"), !path.hasPrefix("*"), !path.hasPrefix("@"), !path.utf8.contains(0),
            (1..<MemoryLayout.size(ofValue: address.sun_path)).contains(path.utf8.count)
        else { return nil }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { [path] in $0.copyBytes(from: path.utf8) }
    }

    /// Replaces a socket without a listener, which a process left behind, and no other file.
    /// - Returns: A descriptor that listens.
    func openListener(mode: UInt16) throws(ZeroMQError) -> Int32 {
        var status = stat()
        if lstat(path, &status) == 0 {
            guard status.st_mode & S_IFMT == S_IFSOCK else { throw failure(EEXIST) }
            guard !isListenedOn else { throw failure(EADDRINUSE) }
            unlink(path)
        }
        let descriptor = openLocalSocket()
        guard descriptor >= 0 else { throw failure(errno) }
        // Linux makes the file with this mode, less the umask. On every system, no peer can connect before `listen`.
        fchmod(descriptor, mode_t(mode))
        guard withAddress({ bind(descriptor, $0, $1) }) == 0, chmod(path, mode_t(mode)) == 0,
            listen(descriptor, SOMAXCONN) == 0
        else {
            defer { close(descriptor) }
            throw failure(errno)
        }
        return descriptor
    }

    private func failure(_ code: Int32) -> ZeroMQError {
        ZeroMQError(code: code, operation: .bind, subject: "ipc://\(path)")
    }

    private var isListenedOn: Bool {
        let descriptor = openLocalSocket()
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return withAddress { connect(descriptor, $0, $1) } == 0
    }

    private func withAddress(_ call: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        withUnsafePointer(to: address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                call($0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
    }
}
