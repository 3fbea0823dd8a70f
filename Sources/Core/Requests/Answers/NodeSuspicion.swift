import PhiAccrual
import PhiEvents

/// How suspicious a node's silence is at present, and when one level suspects it.
public struct NodeSuspicion: Hashable, Sendable {
    /// φ of the present silence: at least 0, without unit. Nil while too little is known.
    public let phi: Double?
    /// The φ that a silence reaches when the timeout expires. Nil while too little is known.
    public let threshold: Double?
    /// The silence after which the level suspects the node. Nil while its interval is unknown.
    public let timeout: Duration?
    /// Whether the level suspects the node. A closed connection or a reported failure causes that below the threshold.
    public let isSuspected: Bool

    /// - Throws: If the detector has no such level.
    package init(of node: NodesAnswer.Node, at level: String) throws(ControlError) {
        guard let atLevel = node.levels[level] else {
            throw ControlError(unknownLevel: level, among: node.levels.keys.sorted())
        }
        phi = node.phi
        threshold = atLevel.effectivePhi
        timeout = atLevel.thresholdSeconds.map { .nanoseconds(Int64(saturating: $0 * 1e9)) }
        isSuspected = atLevel.verdict == Verdict.suspected.rawValue
    }
}
