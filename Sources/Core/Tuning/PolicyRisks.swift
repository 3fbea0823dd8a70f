import PhiAccrual
import PhiRequests

/// What a new policy does that its user may not expect. `tune`, what-if, and a replay all warn with it.
package struct PolicyRisks: Sendable {
    /// A timeout counts as shorter below this share of the former one, because timeouts also move by themselves.
    private static let shorter = 0.9
    /// From here on, a threshold of φ was most likely taken from a system whose φ has another scale.
    private static let foreignPhi = 7.0

    /// The threshold of φ, if the policy is one for the adaptive detector.
    private let phi: Double?
    /// Whether the policy is a plain `phi=`, which has no minimum.
    private let lacksMinimum: Bool
    private let policy: Policy
    private let level: Int
    private let formerPolicies: PolicyTable
    private var unexamined: ArraySlice<(key: NodeKey, timeout: Int64?)>
    /// Those of the nodes that were examined.
    package private(set) var formerTimeouts = TimeoutSummary()
    private var shortened = NodeList()
    private var hasLoweredMinimum = false
    /// The nodes whose timeout is less than two intervals.
    private var tight = NodeList()
    /// Among the nodes that were examined, in nanoseconds.
    private var longestInterval: Int64?

    /// - Parameter detector: With the former policies.
    package init(of policy: Policy, atLevel level: Int, replacing detector: Detector) {
        phi = detector.model.isAdaptive ? policy.phi : nil
        lacksMinimum = phi.map(Policy.Rule.phi) == policy.rule && policy.after == nil
        self.policy = policy
        self.level = level
        formerPolicies = detector.policies
        unexamined = detector.inspector.allTimeouts(atLevel: level)[...]
    }

    /// Compares the next nodes with those of a detector that has the new policy.
    package mutating func examine(
        _ count: Int = .max, in detector: Detector, where isCounted: (NodeIdentity) -> Bool = { _ in true }
    ) {
        for (key, formerTimeout) in unexamined.prefix(count) {
            guard let (node, timeout, interval) = detector.inspector.timing(of: key, level: level), isCounted(node)
            else { continue }
            formerTimeouts.add(NodeTimeout(timeout: formerTimeout))
            longestInterval = max(interval, longestInterval ?? 0)
            let former = formerPolicies.effectivePolicy(node, level: level).policy
            let present = detector.policies.effectivePolicy(node, level: level).policy
            guard former != present else { continue }
            // A young node sinks to its new minimum only later.
            let minimum = present.after?.seconds(atInterval: interval.seconds) ?? .infinity
            let isLowered = minimum < Self.shorter * (former.after?.seconds(atInterval: interval.seconds) ?? 0)
            if isLowered, case .time? = present.after, case .intervals? = former.after { hasLoweredMinimum = true }
            if isLowered || timeout.seconds < Self.shorter * (formerTimeout?.seconds ?? 0) { shortened.add(node) }
            if timeout / 2 < interval { tight.add(node) }
        }
        unexamined = unexamined.dropFirst(count)
    }

    /// Whether the stated maximum timeout ends before the next heartbeat of some node.
    package var endsBetweenHeartbeats: Bool { policy.endsBetweenHeartbeats(interval: longestInterval) }

    package var warnings: [String] {
        let ofMaximum = policy.warning(level: formerPolicies.levels[level].name, interval: longestInterval)
        return (ofMaximum.map { [$0] } ?? []) + warningsOfChange
    }

    /// Without the warning about a short maximum timeout, which the answer to `tune` has already.
    package var warningsOfChange: [String] {
        var warnings: [String] = []
        if !shortened.isEmpty {
            let reason = hasLoweredMinimum ? ", because a minimum in seconds replaces the one in intervals" : ""
            warnings.append("this shortens the timeout of \(shortened)\(reason)")
        }
        if let phi, phi >= Self.foreignPhi {
            warnings.append("Akka's φ rises far faster than Phi's, so for a threshold from Akka, use --detector akka")
        }
        if let phi, lacksMinimum {
            warnings.append(
                "\(Policy.phi(phi)) drops the minimum timeout, so one lost heartbeat can be enough for a suspicion; "
                    + "--threshold \(phi.formattedToThreeDigits) keeps the minimum")
        } else if phi != nil, !tight.isEmpty {
            warnings.append("one lost heartbeat is enough for a suspicion of \(tight); add after=3.2x to allow two")
        }
        return warnings
    }
}

/// Some nodes for a sentence: the first few by name, and the number of the others.
package struct NodeList: Sendable, CustomStringConvertible {
    private static let maxNamed = 5

    private var names: [String] = []
    private var count = 0

    package init() {}

    package var isEmpty: Bool { count == 0 }

    package mutating func add(_ node: NodeIdentity) {
        count += 1
        names = Array((names + [node.description]).sorted().prefix(Self.maxNamed))
    }

    package var description: String {
        names.joined(separator: ", ") + (count > names.count ? ", and \(count - names.count) more" : "")
    }
}
