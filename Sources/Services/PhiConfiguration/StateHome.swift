import PhiAccrual
import PhiDurableFiles
import PhiPlatform
import PhiPlatformFoundation
import PhiZeroMQ

/// Where a program keeps its state unless its user names a directory.
///
/// Sources: `StateDirectory=` in systemd.exec(5), and the XDG Base Directory Specification 0.8.
package enum StateHome: Hashable, Sendable {
    /// The directory that systemd has made for this unit.
    case ofUnit(String)
    /// A directory in which each program of this user has a directory of its own.
    case ofUser(String)

    /// The directory of the detector in the Debian package.
    private static let ofPackage = "/var/lib/phi"
    private static let detectorPrefix = "detector-"

    /// - Throws: If neither the environment nor the system names a directory.
    package init(environment: [String: String]) throws(NoDefaultState) {
        // A unit can have several, with colons between them.
        if let first = environment["STATE_DIRECTORY"]?.split(separator: ":").first {
            self = .ofUnit(String(first))
            return
        }
        let places = [environment["XDG_STATE_HOME"], "\(environment["HOME"] ?? "~")/.local/state".expandingHome]
        // The specification says to ignore a relative path.
        guard let place = places.compactMap(\.self).first(where: { $0.hasPrefix("/") }) else { throw .noHome }
        self = .ofUser("\(place)/phi")
    }

    private func folder(named name: String) -> String {
        switch self {
        case .ofUnit(let path): path
        case .ofUser(let path): "\(path)/\(name)"
        }
    }

    /// The directory of a detector, which a fixed address names.
    /// - Parameter gossip: Where it listens to other agents, if it is a gossip agent.
    /// - Returns: Nil if all its ports are `*`. Nothing then tells its next start from another detector.
    package func folder(of detector: ServiceConfiguration, gossip: Endpoint? = nil) -> String? {
        if case .ofUnit(let path) = self { return path }
        let kinds = [
            gossip.map { [$0] }, detector.heartbeats, detector.security.listen?.endpoints, detector.control,
            detector.events,
        ]
        let prefix = gossip == nil ? Self.detectorPrefix : "agent-"
        return kinds.lazy.compactMap { $0?.lastingName }.first.map { folder(named: prefix + $0) }
    }

    /// The directory of a watcher that sends alerts.
    /// - Parameter source: What it watches, in any order.
    package func folder(ofWatcherOf source: [String]) -> String {
        folder(named: "watch-\(fingerprint(source.sorted()).prefix(12))")
    }

    /// The directory of the detector that a command on this machine means.
    ///
    /// That is the one that `phi detect` would take, or the one of the package. If neither exists, it is that of this user's only
    /// detector, whatever its port.
    /// - Parameters:
    ///   - heartbeats: Those of the detector, if the user has stated them.
    ///   - exists: Whether a directory has what the command needs.
    /// - Throws: If several directories could be meant.
    package func folderOfLocalDetector(
        heartbeats: [Endpoint], exists: (String) -> Bool
    ) throws(NoDefaultState) -> String {
        var detector = ServiceConfiguration()
        if !heartbeats.isEmpty { detector.heartbeats = heartbeats }
        guard let usual = folder(of: detector) else { throw .noHome }
        guard case .ofUser(let path) = self else { return usual }
        var found = [usual, Self.ofPackage].filter(exists)
        if found.isEmpty, heartbeats.isEmpty {
            let others = (names(inFolder: path) ?? []).filter { $0.hasPrefix(Self.detectorPrefix) }
            found = others.sorted().map(folder(named:)).filter(exists)
        }
        guard found.count <= 1 else { throw .several(found) }
        return found.first ?? usual
    }
}

/// Why a user must name the state directory.
package enum NoDefaultState: Error, Hashable, CustomStringConvertible {
    case noHome
    case several([String])

    package var description: String {
        switch self {
        case .noHome: "this user has no home directory for the state: \(adviceOnStateDirectory)"
        case .several(let folders):
            "several detectors have a state directory here: name one with --state, such as "
                + folders.map(\.escapingControls).joined(separator: " or ")
        }
    }
}

extension [Endpoint] {
    /// It does not depend on their order, and a port goes before a file. So a socket file that is added leaves the state where it is.
    fileprivate var lastingName: String? {
        let ports = filter { $0.host != nil }.sorted { $0.port ?? 0 < $1.port ?? 0 }
        return ports.lazy.compactMap(\.lastingName).first ?? compactMap(\.lastingName).min()
    }
}

extension Endpoint {
    /// The address, with the whole path of a socket file.
    package var absoluteAddress: String {
        let path = address.trimmingPrefix("ipc://")
        guard address.hasPrefix("ipc://"), !path.hasPrefix("/"), !path.hasPrefix("@") else { return address }
        return "ipc://\(FileManager.default.currentDirectoryPath)/\(path)"
    }

    /// The port, or a hash of another kind of address. Nil if the system chooses the address at each start.
    fileprivate var lastingName: String? {
        if host != nil { return port.flatMap { $0 == 0 ? nil : "\($0)" } }
        guard !address.hasSuffix("*"), !address.hasPrefix("inproc://") else { return nil }
        return String(fingerprint([absoluteAddress]).prefix(12))
    }
}
