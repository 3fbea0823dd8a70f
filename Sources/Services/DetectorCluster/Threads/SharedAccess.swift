import PhiAccrual
import PhiConfiguration
import PhiDetectorService
import PhiDurableFiles
import PhiEventLoop
import PhiRoles

/// Keeps the invitations, tokens, and secrets for pings in a detector's role files the same as those in etcd. So they can be added,
/// used, and removed at any detector.
///
/// It remembers which lines both sides had. If one side lacks such a line, it was removed there. Any other line is new.
struct SharedAccess {
    private static let interval = Duration.milliseconds(500)
    private static let maxInterval = Duration.seconds(10)
    /// `phi invite` locks the files for a moment, which is no problem.
    private static let toleratedFailures = 10

    private let folder: KeyFolder
    private var nextCheck = Instant(nanoseconds: .min)
    private var failures = 0
    private var lastingFailure: String?
    private var failureOfSecrets: String?
    /// The secrets in the files at the last check.
    private var lastSecrets: [String: String]?

    /// Nil unless the detector has `listen`.
    init?(_ configuration: ServiceConfiguration) {
        guard configuration.security.listen != nil, let state = configuration.state else { return nil }
        folder = KeyFolder(inState: state)
    }

    /// The addresses of all members, as etcd last had them.
    var rememberedAddresses: [String] { folder.lines(of: "cluster") }

    var failure: String? { lastingFailure ?? failureOfSecrets }

    /// Changes the files, and returns the changes for etcd.
    mutating func reconcile(with view: ClusterView, at now: Instant) -> [SharedChange] {
        guard now >= nextCheck else { return [] }
        // Large files may take only a small share of the thread's time.
        let start = MonotonicClock.now
        defer { nextCheck = now + min(max(Self.interval, (MonotonicClock.now - start) * 20), Self.maxInterval) }
        do {
            let changes = try reconcile(with: view)
            failures = 0
            lastingFailure = nil
            return changes
        } catch {
            failures += 1
            if failures > Self.toleratedFailures {
                lastingFailure = "\(error)"
            }
            return []
        }
    }

    private mutating func reconcile(with view: ClusterView) throws -> [SharedChange] {
        let keys = try folder.invitations(waits: false)
        let revoked = try folder.revocations.read()
        let local = Dictionary(try keys.entries().map { ($0.fingerprint, $0) }) { first, _ in first }
        var remote: Set<String> = []
        for case .invitation(let fingerprint) in view.records.keys { remote.insert(fingerprint) }
        // An etcd that has lost its data has revoked nothing.
        let epoch = "\(view.epoch)"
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
        var added: [String: String] = [:]
        for fingerprint in remote where local[fingerprint] == nil {
            if common.contains(fingerprint) || revoked.contains(fingerprint) {
                changes.append(.remove(.invitation(fingerprint: fingerprint)))
            } else if case .invitation(_, let line)? = view.record(.invitation(fingerprint: fingerprint)) {
                added[fingerprint] = line
            }
        }
        try keys.add(lines: added)
        let known = common.union(try keys.entries().map(\.fingerprint))
        let secrets = reconcileSecrets(in: keys, with: view, common: common, into: &changes)
        try folder.keep([epoch] + remote.intersection(known).union(secrets).sorted(), in: "shared")
        try folder.keep(view.members.values.filter { !$0.isEmpty }.sorted(), in: "cluster")
        return changes
    }

    /// A fault in these files must not keep an invitation from being revoked, so it does not throw.
    ///
    /// - Parameter common: It has a mark for each line that both sides had.
    /// - Returns: The marks to remember.
    private mutating func reconcileSecrets(
        in keys: borrowing InvitedKeys, with view: ClusterView, common: Set<String>, into changes: inout [SharedChange]
    ) -> [String] {
        var marks = Dictionary(common.filter { $0.contains(" ") }.map { (String($0.prefix { $0 != " " }), $0) }) {
            first, _ in first
        }
        do {
            let local = try keys.secrets()
            let revoked = try folder.revocations.read()
            // An editor may be about to put the file back.
            guard exchange(&lastSecrets, with: local) == local else { return Array(marks.values) }
            var remote: [String: String] = [:]
            for case .secret(let id) in view.records.keys {
                if case .secret(_, let line)? = view.record(.secret(id: id)) { remote[id] = line }
            }
            failureOfSecrets = nil
            func mark(_ id: String, _ line: String) -> String { "\(id) \(PhiDurableFiles.fingerprint([line]))" }
            var adopted: [String: String] = [:]
            for id in Set(local.keys).union(remote.keys) {
                // A removed line stays in etcd as an empty one, so that an old copy of the file does not bring it back.
                let own = local[id] ?? ""
                let theirs = remote[id]
                // If both sides have changed a line, a removal wins, and else the cluster does.
                let isRevoked = revoked.contains(String(id.drop { $0 != "/" }.dropFirst()))
                let isOwnNewer =
                    marks[id] != nil && mark(id, own) != marks[id]
                    && (theirs.map { mark(id, $0) } == marks[id] || own.isEmpty)
                guard let theirs, own == theirs || !(isOwnNewer || isRevoked && own.isEmpty) else {
                    changes.append(.put(.secret(id: id, line: own)))
                    continue
                }
                if own == theirs { marks[id] = mark(id, theirs) } else { adopted[id] = theirs }
            }
            for entry in try keys.tokenEntries() where adopted["tokens/\(entry.fingerprint)"] == "" {
                try keys.revoke(entry)
            }
            try keys.setSecrets(adopted)
            for (id, line) in adopted { marks[id] = mark(id, line) }
        } catch { failureOfSecrets = "\(error)" }
        return Array(marks.values)
    }
}
