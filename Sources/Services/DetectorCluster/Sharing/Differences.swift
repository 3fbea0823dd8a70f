import PhiAccrual
import PhiDetectorService
import PhiEvents

/// How the configurations of a cluster's detectors differ, in sentences for people. Pure.
///
/// Two releases describe the same file differently. So only the names of targets are compared between releases.
struct Differences {
    /// Each detector that would judge or alert differently, and the targets that only one detector lists. The others cannot confirm that
    /// such a target is down.
    private(set) var problems: [String] = []
    private(set) var warnings: [String] = []

    /// - Parameter settings: The fingerprints of this detector's settings.
    init(in view: ClusterView, from settings: [String: String]) {
        for (name, stored) in view.detectors.sorted(by: { $0.key < $1.key }) {
            if let registration = stored.value { compare(registration, of: name, with: settings) }
        }
        if view.detectors.count > 1, view.detectors.keys.allSatisfy({ view.targets[$0] != nil }) {
            compareTargets(in: view)
        }
        problems = problems.map(\.escapingControls)
    }

    private mutating func compare(_ registration: Registration, of name: String, with own: [String: String]) {
        // Such a detector cannot know that it must not join.
        guard !registration.isTooOld, let release = registration.release else {
            return problems.append("the detector \(name) is older than version 0.9.0: stop it, and upgrade it")
        }
        guard release == ProgramVersion.current else {
            return warnings.append("the detector \(name) runs version \(release): finish the upgrade")
        }
        let theirs = registration.settings ?? [:]
        let keys = Set(own.keys).union(theirs.keys).filter { own[$0] != theirs[$0] }.sorted()
        guard !keys.isEmpty else { return }
        problems.append(
            "the detector \(name) has other settings than this one: compare \(keys.joined(separator: ", "))")
    }

    private mutating func compareTargets(in view: ClusterView) {
        let names = view.detectors.keys.sorted()
        guard Set(names.map { view.targets[$0]?.digest }).count > 1 else { return }
        let isOneRelease = Set(view.detectors.values.map { $0.value?.release }).count == 1
        let lists = names.compactMap { view.targets[$0]?.targets }
        guard lists.count == names.count else {
            if isOneRelease { warnings.append("the detectors have different probes: " + Self.advice) }
            return
        }
        var listedByOne: [String: [String]] = [:]
        var unlisted: [String: [String]] = [:]
        var unlike: [String] = []
        for target in Set(lists.lazy.flatMap(\.keys)) {
            let entries = lists.map { $0[target] }
            let listing = names.indices.filter { entries[$0] != nil }
            if listing.count == 1 {
                listedByOne[names[listing[0]], default: []].append(target)
                continue
            }
            for index in names.indices where entries[index] == nil {
                unlisted[names[index], default: []].append(target)
            }
            if isOneRelease, Set(listing.map { entries[$0] }).count > 1 { unlike.append(target) }
        }
        for name in names {
            if let targets = listedByOne[name] {
                problems.append("only the detector \(name) probes \(Self.phrase(targets)): " + Self.advice)
            }
            if let targets = unlisted[name] {
                warnings.append("the detector \(name) does not probe \(Self.phrase(targets)): " + Self.advice)
            }
        }
        if !unlike.isEmpty {
            warnings.append("the detectors probe \(Self.phrase(unlike)) in different ways: " + Self.advice)
        }
    }

    private static let advice = "give all detectors the same list"

    private static func phrase(_ targets: [String]) -> String {
        (targets.min() ?? "") + (targets.count > 1 ? " and \(counted(targets.count - 1, "other target"))" : "")
    }
}

extension TargetList {
    /// Nil if etcd has this list.
    func write(for member: ClusterMember, maxBytes: Int) -> Transaction? {
        guard member.view.targets[member.name] != self else { return nil }
        var list = self
        if (try? WireJSON.encode(list))?.count ?? 0 > maxBytes { list.targets = nil }
        return Transaction(operations: [.put(member.keys.targets(of: member.name), json: list, lease: member.lease)])
    }
}
