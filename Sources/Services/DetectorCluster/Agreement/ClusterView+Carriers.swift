import PhiAccrual

// Which carriers are silent for the whole cluster.

extension ClusterView {
    /// The carriers that most of the detectors find silent. One detector that is cut off from a relay neither blames nor clears it.
    ///
    /// With shards, only as many detectors as there are replicas may know a carrier. If the votes are even, nothing changes.
    var agreedSilentCarriers: [Carrier] {
        let lists = reports.values.compactMap(\.silentCarriers)
        let published = silentCarriers.values.compactMap(\.value)
        guard !lists.isEmpty else { return published.sorted() }
        let voters = min(lists.count, definition.value?.replicas ?? 1)
        let votes = Dictionary(grouping: lists.joined(), by: \.self).mapValues(\.count)
        let agreed = votes.filter { carrier, count in
            2 * count > voters || 2 * count == voters && published.contains(carrier)
        }
        return agreed.keys.sorted()
    }

    /// Writes the difference between the agreed and the published carriers, with a notice for each.
    func writesOfCarriers(_ events: inout EventWriter, limit: Int) -> [Transaction] {
        let agreed = Set(agreedSilentCarriers)
        let changed = agreed.symmetricDifference(silentCarriers.values.compactMap(\.value))
        return changed.sorted().prefix(limit).map { carrier in
            let key = keys.silent(carrier)
            var write = Transaction(conditions: [.revision(of: key, is: silentCarriers[key]?.revision ?? 0)])
            if agreed.contains(carrier) {
                write.operations = [.put(key, json: carrier), events.put(silenceOf: carrier, in: keys)]
            } else {
                let notice = events.put(returnOf: carrier, after: revision, in: keys)
                write.operations = [.delete(key), .delete(keys.silenceNotice(carrier)), notice]
            }
            return write
        }
    }
}
