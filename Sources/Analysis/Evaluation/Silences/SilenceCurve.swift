import PhiAccrual
import PhiCMath

/// How φ rises in the silence of a suspected node. The gaps cannot show that: they have φ only at their end, and an outage may have none.
package struct SilenceCurve: Sendable {
    /// What a transition says about the silence of a node, by its name in the steps of the replay.
    package enum Change: Sendable {
        case begins(node: String, SilenceCurve)
        case ends(node: String, at: Int64)
    }
    /// The node's last arrival, in nanoseconds.
    package let start: Int64
    /// In seconds.
    private let firstSilence: Double
    /// φ at `firstSilence`, and at silences that grow by `factor`.
    private let values: [Double]

    private static let factor = 1.25
    /// From a tenth of the timeout to a million timeouts.
    private static let count = 73

    /// Nil if the detector knows no φ of the node.
    /// - Parameter offset: From the detector's instants to those of the steps.
    private init?(after suspicion: Transition, of key: NodeKey, in detector: Detector, offset: Int64) {
        guard suspicion.evidence.silence > 0, suspicion.evidence.expected != nil else { return nil }
        let first = suspicion.evidence.silence.seconds / 10
        let values = (0..<Self.count).compactMap { step in
            let silence = Int64(saturating: 1e9 * first * pow(Self.factor, Double(step)))
            return detector.inspector.phi(of: key, after: silence).map { min($0, 1000) }
        }
        guard values.count == Self.count else { return nil }
        start = Silence(of: suspicion).start.addingSaturated(offset)
        firstSilence = first
        self.values = values
    }

    /// Nil unless the transition begins or ends a suspicion.
    static func change(
        by transition: Transition, of node: (name: String, key: NodeKey), in detector: Detector, offset: Int64
    )
        -> Change?
    {
        if transition.from == .suspected {
            return .ends(node: node.name, at: transition.at.nanoseconds.addingSaturated(offset))
        }
        guard transition.to == .suspected, [.learning, .trusted].contains(transition.from) else { return nil }
        return SilenceCurve(after: transition, of: node.key, in: detector, offset: offset).map {
            .begins(node: node.name, $0)
        }
    }

    /// Interpolated between the model's values.
    package func phi(after seconds: Double) -> Double {
        guard seconds >= firstSilence else { return 0 }
        let place = min(Double(values.count - 1), log(seconds / firstSilence) / log(Self.factor))
        let index = min(values.count - 2, Int(place))
        return values[index] + (place - Double(index)) * (values[index + 1] - values[index])
    }
}

/// Finds the curves of the nodes that a replay judges.
struct FollowedSilences: Sendable {
    private var nodes: [NodeIdentity: (name: String, key: NodeKey)] = [:]
    private var changes: [SilenceCurve.Change] = []

    mutating func follow(_ node: NodeIdentity, named name: String, key: NodeKey) { nodes[node] = (name, key) }

    mutating func note(_ event: Event, level: Int, in detector: Detector, offset: Int64) {
        guard case .transition(let transition) = event, transition.level == level, let node = nodes[transition.node],
            let change = SilenceCurve.change(by: transition, of: node, in: detector, offset: offset)
        else { return }
        changes.append(change)
    }

    mutating func dequeue() -> [SilenceCurve.Change] { changes.isEmpty ? [] : exchange(&changes, with: []) }
}
