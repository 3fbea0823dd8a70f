import PhiAccrual
import PhiBinaryCoding

/// What a prober keeps of a target over a restart, so that it can say goodbye for a target that was removed meanwhile.
package struct SavedTarget: Hashable, Sendable {
    package let identity: NodeIdentity
    /// The sequence numbers of its heartbeats count such periods.
    package let period: Duration

    private static let version: UInt8 = 1

    /// A target with the same numbers, which is never probed.
    var standIn: ProbeTarget {
        var probe = Probe(.exec([]))
        probe.period = period
        return ProbeTarget(identity: identity, host: "", probe: probe)
    }

    package static func bytes(of targets: [SavedTarget]) -> [UInt8] {
        var writer = BinaryWriter()
        writer.write(version)
        writer.write(UInt32(clamping: targets.count))
        for target in targets {
            writer.write(target.identity.group)
            writer.write(target.identity.name)
            writer.write(target.period.nanoseconds)
        }
        return writer.bytes
    }

    package static func list(in bytes: [UInt8]) throws -> [SavedTarget] {
        var reader = BinaryReader(bytes)
        guard try reader.integer(UInt8.self) == version else { throw CorruptData("a later version of Phi wrote it") }
        return try (0..<reader.count(ofBytes: 10)).map { _ in
            SavedTarget(
                identity: try NodeIdentity(group: reader.text(), name: reader.text()),
                period: .nanoseconds(try reader.integer(Int64.self, in: 1_000_000 ... .max / 4)))
        }
    }
}

extension ProbePlan {
    package var savedTargets: [SavedTarget] {
        targets.map { SavedTarget(identity: $0.identity, period: $0.probe.period) }
    }
}
