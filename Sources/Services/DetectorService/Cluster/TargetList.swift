import PhiDurableFiles

/// The targets that a detector probes, as the other detectors of its cluster compare them with their own.
package struct TargetList: Codable, Equatable, Sendable {
    /// A fingerprint of the whole list, so that equal lists need no further comparison.
    package let digest: String
    /// By the name of each target, a fingerprint of how it is probed. Nil if the list is too large for etcd.
    package var targets: [String: String]?

    package init(_ targets: [String: String] = [:]) {
        self.targets = targets
        digest = fingerprint(targets.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] })
    }

    package static func == (one: TargetList, other: TargetList) -> Bool { one.digest == other.digest }
}
