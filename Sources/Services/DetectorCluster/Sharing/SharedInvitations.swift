import DetectorService
import PhiAccrual
import PhiConfiguration
import Roles

/// Keeps the invitations in a detector's role files the same as those in etcd, so that `phi invite` works at any detector.
///
/// It remembers which invitations both had. If one side lacks such an invitation, it was revoked there. Any other one is new.
struct SharedInvitations {
    private static let interval = Duration.milliseconds(500)
    /// `phi invite` locks the files for a moment, which is no problem.
    private static let toleratedFailures = 10

    private let folder: KeyFolder
    private var nextCheck = Instant(nanoseconds: .min)
    private var failures = 0
    private(set) var problem: String?

    /// Nil unless the detector has `listen`.
    init?(_ configuration: ServiceConfiguration) {
        guard configuration.security.listen != nil, let state = configuration.state else { return nil }
        folder = KeyFolder(inState: state)
    }

    /// Changes the files, and returns the changes for etcd.
    mutating func reconcile(with view: ClusterView, at now: Instant) -> [SharedChange] {
        guard now >= nextCheck else { return [] }
        nextCheck = now + Self.interval
        do {
            let changes = try reconcile(with: view)
            failures = 0
            problem = nil
            return changes
        } catch {
            failures += 1
            if failures > Self.toleratedFailures {
                problem = "this detector cannot share invitations with its cluster: \(error)"
            }
            return []
        }
    }

    private func reconcile(with view: ClusterView) throws -> [SharedChange] {
        let keys = try folder.invitations(waits: false)
        let revoked = try folder.revocations.read()
        let local = Dictionary(try keys.entries().map { ($0.fingerprint, $0) }) { first, _ in first }
        var remote: Set<String> = []
        for case .invitation(let fingerprint) in view.records.keys { remote.insert(fingerprint) }
        // An etcd that has lost its data has revoked nothing.
        let epoch = "\(view.definition.value?.epoch ?? 0)"
        let remembered = folder.lines(of: "shared")
        let common = remembered.first == epoch ? Set(remembered) : []

        var changes: [SharedChange] = []
        for (fingerprint, entry) in local where !remote.contains(fingerprint) {
            if common.contains(fingerprint) {
                try keys.revoke(entry)
            } else {
                changes.append(.put(.invitation(fingerprint: fingerprint, line: entry.line)))
            }
        }
        for fingerprint in remote where local[fingerprint] == nil {
            if common.contains(fingerprint) || revoked.contains(fingerprint) {
                changes.append(.remove(.invitation(fingerprint: fingerprint)))
            } else if case .invitation(_, let line)? = view.record(.invitation(fingerprint: fingerprint)) {
                try keys.add(line: line, fingerprint: fingerprint)
            }
        }
        let known = common.union(try keys.entries().map(\.fingerprint))
        try folder.keep([epoch] + remote.intersection(known).sorted(), in: "shared")
        try folder.keep(view.members.values.filter { !$0.isEmpty }.sorted(), in: "cluster")
        return changes
    }
}
