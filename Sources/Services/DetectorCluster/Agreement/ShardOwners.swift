import PhiAccrual

/// Which detectors watch which of the 256 shards. Every detector computes the same from the same names.
///
/// Each shard ranks the detectors by a hash, and goes to the first ones that are not full. So a detector that joins or leaves moves few shards
/// besides its own. Sources: Thaler and Ravishankar, “Using name-based mappings to increase hit rates”, 1998; for the cap, Mirrokni, Thorup and
/// Zadimoghaddam, “Consistent hashing with bounded loads”, SODA 2018.
struct ShardOwners: Sendable {
    private var owners: [[String]] = []

    /// How much more than its share a detector may own.
    private static let maxLoad = 1.15

    init(among detectors: Set<String>, replicas: Int) {
        let replicas = min(max(1, replicas), detectors.count)
        let cap = Int((256 * Double(replicas) / Double(max(1, detectors.count)) * Self.maxLoad).rounded(.up))
        var loads: [String: Int] = [:]
        for shard in UInt8.min ... .max {
            let ranked = detectors.map { (weight: Self.weight(of: $0, for: shard), name: $0) }.sorted(by: >).map(\.name)
            let chosen = (ranked.filter { loads[$0] ?? 0 < cap } + ranked.filter { loads[$0] ?? 0 >= cap }).prefix(
                replicas)
            for name in chosen { loads[name, default: 0] += 1 }
            owners.append(Array(chosen))
        }
    }

    /// A deaf detector keeps listening to its share, and the others share all shards as if it were not there.
    init(among detectors: Set<String>, deaf: Set<String>, replicas: Int) {
        self.init(among: detectors, replicas: replicas)
        guard !deaf.isEmpty else { return }
        let hearing = ShardOwners(among: detectors.subtracting(deaf), replicas: replicas)
        owners = zip(owners, hearing.owners).map { all, hearing in all + hearing.filter { !all.contains($0) } }
    }

    subscript(shard: UInt8) -> [String] { owners[Int(shard)] }
    func shards(of detector: String) -> Set<UInt8> { Set((UInt8.min ... .max).filter { self[$0].contains(detector) }) }

    /// Detectors of different versions must agree on it.
    private static func weight(of detector: String, for shard: UInt8) -> UInt64 {
        detector.utf8.reduce(UInt64(shard)) { hash, byte in
            var random = SplitMix64(seed: hash ^ UInt64(byte) << 56)
            return random.next()
        }
    }
}
