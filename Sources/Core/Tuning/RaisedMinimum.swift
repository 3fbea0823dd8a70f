import PhiAccrual
import PhiRequests

/// The settings that give some nodes a minimum timeout at the first level, whatever their policies are.
struct RaisedMinimum {
    /// Rounded up to two digits.
    let seconds: Double
    let edit: PolicyEdit
    /// The first level's policy afterwards; nil if there is no such policy.
    let policy: Policy?
    /// A line for a shell.
    let command: String
    /// Whether the command also raises the maximum of a later level.
    let needsLaterLevel: Bool
    /// The next level, if it will expire together with the first one.
    let reachedLevel: String?

    init(to needed: Double, for scope: PolicyScope, of nodes: [TunedNode], under policies: PolicyTable) {
        var unit: Int64 = 1_000_000  // ns
        while needed > 100 * unit.seconds, unit < .max / 1000 { unit *= 10 }
        let time = unit * Int64(min(100, max(1, (needed / unit.seconds).rounded(.up))))
        let interval = nodes.map(\.interval).min() ?? 0

        // A stated maximum must make room. That of a later level gets twice as much, so that the levels stay apart.
        func raising(_ level: Int) -> PolicyEdit? {
            let present = policies.effectivePolicy(within: scope, level: level).policy
            let isInTheWay = present.bounds.within.map { $0.seconds(atInterval: interval) < time.seconds } ?? false
            guard level == 0 || isInTheWay else { return nil }
            let bound = TimeoutBound.time(level == 0 ? time : 2 * time)
            if case .timeout = present.rule { return .whole(Policy(.timeout(bound))) }
            return .bounds(after: level == 0 ? bound : nil, within: isInTheWay ? bound : nil)
        }
        seconds = time.seconds
        edit = raising(0) ?? .bounds(after: .time(time), within: nil)
        policy = try? edit.applied(to: policies.effectivePolicy(within: scope, level: 0).policy)
        let nextMinimum =
            policies.levels.count > 1 ? policies.effectivePolicy(within: scope, level: 1).policy.after : nil
        reachedLevel =
            nextMinimum?.seconds(atInterval: interval) ?? .infinity <= time.seconds ? policies.levels[1].name : nil
        let later = policies.levels.indices.dropFirst().reversed().compactMap { level in
            raising(level).map { "\(policies.levels[level].name)=\($0)" }
        }
        needsLaterLevel = !later.isEmpty
        command = (later + [edit.description]).map { "phi tune \($0.quotedForShell)\(scope.options)" }.joined(
            separator: " && ")
    }
}

extension PolicyScope {
    /// What selects it on the command line of `phi tune`, after a space.
    package var options: String {
        func option(_ name: String, _ value: String) -> String {
            " \(name)\(value.hasPrefix("-") ? "=" : " ")\(value.quotedForShell)"
        }
        return switch self {
        case .everyone: ""
        case .group(let name): option("--group", name)
        case .node(let identity): option("--node", identity.description)
        }
    }
}
