import EventLoop
import Logging
import PhiAccrual
import PhiConfiguration
import Platform
import PlatformFoundation

/// Which cluster a detector belongs to, and what it requires of it.
///
/// Two clusters may have the same name. So each has a random id, and a detector keeps that of the first one that it joins, also in its state folder.
struct ClusterIdentity: Sendable {
    let cluster: String
    private let settings: ClusterDefinition
    /// Nil until it has joined, unless it is configured or stored.
    private var id: String?
    private let file: String?

    init(cluster: String, _ configuration: ServiceConfiguration) {
        let (levels, own) = (configuration.levels.map(\.name), configuration.cluster)
        self.cluster = cluster
        settings = ClusterDefinition(
            id: "", epoch: 0, levels: levels, replicas: own.replicas, presence: own.presenceLevel(among: levels),
            presenceLease: 0)
        file = configuration.state.map { "\($0)/cluster-id" }
        id =
            own.id
            ?? file.flatMap { readText(of: $0, size: 256)?.split(whereSeparator: \.isNewline).first.map(String.init) }
    }

    /// For a cluster that does not exist, or no longer.
    var newDefinition: ClusterDefinition {
        var definition = settings
        definition.id = id ?? String(UInt64.random(in: 1 << 60 ... .max), radix: 16)
        (definition.epoch, definition.presenceLease) = (
            UInt64(clamping: WallClock.now / 1_000_000), .random(in: 1..<1 << 53)
        )
        return definition
    }

    /// - Parameter found: Nil if the key has something else.
    mutating func admit(to found: ClusterDefinition?, logger: Logger) throws(ClusterRefusal) -> ClusterDefinition {
        guard let found else {
            throw refusal("its key 'cluster' in etcd was not written by this version of Phi: use another name")
        }
        if let id, id != found.id {
            throw refusal(
                "the cluster of this name in etcd has the id \(found.id), and this detector belongs to \(id): "
                    + "use another name, or move the detector with --cluster-id \(found.id)")
        }
        if let difference = found.difference(from: settings) { throw refusal(difference) }
        id = found.id
        if let file, readText(of: file, size: 256) != found.id + "\n" {
            do { try Data("\(found.id)\n".utf8).write(to: URL(filePath: file), options: .atomic) } catch {
                logger.warning(
                    "cannot store the id of the cluster", metadata: ["file": "\(file)", "reason": "\(error)"])
            }
        }
        return found
    }

    func refusal(ofName name: String) -> ClusterRefusal {
        refusal("another detector is up under the name \(name): give each detector its own --name")
    }

    private func refusal(_ reason: String) -> ClusterRefusal { ClusterRefusal(cluster: cluster, reason: reason) }
}

/// A detector cannot be a member of a cluster.
struct ClusterRefusal: Error, CustomStringConvertible {
    let cluster: String
    let reason: String
    var description: String { "cannot join the cluster \(cluster): \(reason)".escapingControls }
}
