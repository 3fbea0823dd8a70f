import PhiConfiguration
import PhiDetectorService
import PhiEventLoop

/// Reads the pauses of a cluster from etcd, since its feed lacks them. It belongs to one thread.
package struct ClusterPauses {
    private let keys: ClusterKeys
    private let etcd: EtcdClient
    private let members: Int

    package init(cluster: String, etcd access: EtcdAccess) throws {
        keys = ClusterKeys(cluster: cluster)
        etcd = EtcdClient(access, stop: try WakeUp())
        members = access.endpoints.count
    }

    /// Tries each member of etcd once.
    package func read() throws -> SharedPauses {
        for _ in 1..<max(1, members) {
            if let pauses = try? readFromPresentMember() { return pauses }
            _ = etcd.failOver()
        }
        return try readFromPresentMember()
    }

    private func readFromPresentMember() throws -> SharedPauses {
        var records: [SharedRecord] = []
        try etcd.connect()
        do {
            try etcd.read(keys.pauses) { page in
                for version in page {
                    guard case .record(let name) = keys.meaning(of: version.key), let json = version.value,
                        let record = SharedRecord(name, json: json)
                    else { continue }
                    records.append(record)
                }
            }
        } catch let error as EtcdError where error.reason == .forbidden {
            // A user who may read only the feed sees no pause.
        }
        return SharedPauses(records, at: WallClock.now)
    }
}
