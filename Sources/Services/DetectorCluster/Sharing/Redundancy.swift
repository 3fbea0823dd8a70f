import PhiAccrual
import PhiEvents
import PhiIncidents

/// What a cluster has lost of its reserves, in sentences for people. Pure.
///
/// All detectors read this from etcd, so the cluster's sender warns of it once, whichever detector has the trouble.
struct Redundancy {
    let view: ClusterView
    let time: Timestamp

    /// Whether each node has a sound detector, even if this one is none.
    func covers(_ detector: String) -> Bool {
        let others = view.detectors.keys.filter { $0 != detector }
        let unsound = 1 + others.count { !isSound($0) }
        return unsound < min(view.definition.value?.replicas ?? 1, others.count + 1)
    }

    private func isSound(_ detector: String) -> Bool {
        view.detectors[detector]?.value?.isListening == true && !view.isDeaf(detector)
            && view.reports[detector]?.troubles == []
    }

    private func isRebooting(_ detector: String) -> Bool {
        view.stops[detector].map {
            time.unixNanoseconds.subtractingSaturated($0).magnitude < IncidentTiming.reboot.nanoseconds
        } ?? false
    }

    /// Nil if no detector is away after a clean stop.
    var reboots: String? {
        let names = view.missingMembers.filter(isRebooting)
        guard !names.isEmpty else { return nil }
        return "the cluster waits for \(names.joined(separator: ", ")), for up to ten minutes after a clean stop"
    }

    /// Nil if no detector is missing for longer than it may.
    func missingDetectors(of cluster: String) -> String? {
        let names = view.missingMembers.filter { !isRebooting($0) }
        return names.first.map {
            "The cluster \(cluster) lacks \(names.joined(separator: ", ")): that detector is down, or cannot reach etcd. "
                + "If it is gone for good, replace it, or remove it with 'etcdctl del \(view.keys.member($0))'"
        }
    }

    /// A detector that is not covered sends a page itself. Nil if no detector has trouble that the others cover.
    var impairedDetectors: String? {
        let sentences = view.reports.keys.sorted().filter(covers).flatMap { name in
            (view.reports[name]?.troubles ?? []).map { "The other detectors cover for \(name): \($0)" }
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: ". ").escapingControls
    }
}
