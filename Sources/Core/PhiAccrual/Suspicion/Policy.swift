/// When silence becomes suspicion, as the user states it: a rule that gives a timeout, and bounds on that timeout.
///
/// What is nil was not stated. `TimeoutRule` fills in the defaults, which depend on the other levels.
public struct Policy: Hashable, Sendable {
    package enum Rule: Hashable, Sendable {
        /// Suspect as soon as φ reaches this threshold: above 0, at most `maxPhi`.
        case phi(Double)
        /// The same, but under the node's `Contract`, and with a default minimum.
        case threshold(Double)
        /// Suspect at the deadline that minimises the timeout plus this price times the probability of a mistake. The
        /// price is counted in intervals between heartbeats: at 1000, avoiding a mistake is worth 1000 intervals of
        /// waiting. Above 0, at most `maxPrice`. With `initially`, a young node follows that budget instead.
        case price(Double, initially: MistakeBudget.Rate? = nil)
        /// Suspect as early as the budget of mistakes allows.
        case mistakes(MistakeBudget)
        /// Suspect after this silence, whatever was learned. It is never `never`, and the policy has no bounds.
        case timeout(TimeoutBound)
    }
    package var rule: Rule
    /// Minimum timeout after the last arrival.
    package var after: TimeoutBound?
    /// Maximum timeout after the last arrival, even if it costs more mistakes than a budget allows.
    package var within: TimeoutBound?

    package static let maxPhi = 1e6
    package static let maxPrice = 1e12
    /// A smaller φ or price, a shorter bound, or a budget of more mistakes would suspect every node all the time.
    static let (minNumber, minTime): (Double, Int64) = (1e-6, 1_000_000)

    package init(_ rule: Rule, after: TimeoutBound? = nil, within: TimeoutBound? = nil) {
        (self.rule, self.after, self.within) = (rule, after, within)
    }

    package static func phi(_ threshold: Double) -> Policy { Policy(.phi(threshold)) }
    package static func price(_ price: Double) -> Policy { Policy(.price(price)) }
    package static func mistakes(_ budget: MistakeBudget, within: TimeoutBound? = nil) -> Policy {
        Policy(.mistakes(budget), within: within)
    }

    /// Suspect a node as soon as φ reaches a threshold.
    ///
    /// - Parameters:
    ///   - phi: The threshold: above 0, at most 10⁶, without unit.
    ///   - after: The minimum timeout after the last arrival; nil for the default.
    ///   - within: The maximum timeout after the last arrival; nil for the default, which depends on the level.
    /// - Throws: `InvalidPolicy` if a value is out of range.
    public init(phi: Double, after: Duration? = nil, within: Duration? = nil) throws(InvalidPolicy) {
        try self.init(checking: .phi(phi), after: after, within: within)
    }

    /// Suspect a node when waiting longer costs more than a false suspicion.
    ///
    /// - Parameters:
    ///   - price: What a false suspicion costs, in intervals of waiting: above 0, at most 10¹².
    ///   - after: The minimum timeout after the last arrival; nil for the default.
    ///   - within: The maximum timeout after the last arrival; nil for the default, which depends on the level.
    /// - Throws: `InvalidPolicy` if a value is out of range.
    public init(price: Double, after: Duration? = nil, within: Duration? = nil) throws(InvalidPolicy) {
        try self.init(checking: .price(price), after: after, within: within)
    }

    /// Suspect a node as early as a budget of mistakes allows. A mistake is a false suspicion.
    ///
    /// - Parameters:
    ///   - time: The mean time from one mistake about a node to the next: above 0.
    ///   - after: The minimum timeout after the last arrival; nil for the default.
    ///   - within: The maximum timeout after the last arrival, even if it costs more mistakes; nil for the default, which depends on
    ///     the level.
    /// - Throws: `InvalidPolicy` if a value is out of range.
    public init(oneMistakePer time: Duration, after: Duration? = nil, within: Duration? = nil) throws(InvalidPolicy) {
        try self.init(
            checking: .mistakes(MistakeBudget(.every(Double(time.nanoseconds)))), after: after, within: within)
    }

    /// Suspect a node after a fixed silence, whatever its heartbeats were like.
    ///
    /// - Parameter timeout: The time from the last arrival to the suspicion: at least a millisecond.
    /// - Throws: `InvalidPolicy` if the value is out of range.
    public init(timeout: Duration) throws(InvalidPolicy) {
        try self.init(checking: .timeout(.time(timeout.nanoseconds)), after: nil, within: nil)
    }

    /// A policy is valid if its notation is.
    private init(checking rule: Rule, after: Duration?, within: Duration?) throws(InvalidPolicy) {
        let bounds = [after, within].map { $0.map { TimeoutBound.time($0.nanoseconds) } }
        try self.init(parsing: Policy(rule, after: bounds[0], within: bounds[1]).description)
    }

    /// The φ threshold; nil for policies that use more than φ.
    package var phi: Double? {
        switch rule {
        case .phi(let phi), .threshold(let phi): phi
        case .price, .mistakes, .timeout: nil
        }
    }

    /// Whether the detector chooses the threshold.
    package var isAdapting: Bool { TimeoutRule(self).needsChoice }

    /// The stated bounds on the timeout. A plain timeout is both.
    package var bounds: (after: TimeoutBound?, within: TimeoutBound?) {
        if case .timeout(let timeout) = rule { (timeout, timeout) } else { (after, within) }
    }
}

/// How many mistakes are acceptable. A mistake is a false suspicion: suspecting a node that is up.
package struct MistakeBudget: Hashable, Sendable {
    package enum Rate: Hashable, Sendable {
        /// Mistakes per heartbeat: above 0, at most 1.
        case perHeartbeat(Double)
        /// Mean number of nanoseconds from one mistake to the next: above 0.
        case every(Double)

        /// Mistakes per heartbeat, for an interval in nanoseconds.
        package func perHeartbeat(interval: Double) -> Double {
            switch self {
            case .perHeartbeat(let share): share
            case .every(let time): min(1, interval / time)
            }
        }
    }
    /// The budget of a young node. n heartbeats give no information about mistakes much rarer than one in n.
    package enum Initially: Hashable, Sendable {
        /// The stated budget, from the first heartbeat on.
        case stated
        case rate(Rate)

        /// Nil if the stated budget is in force.
        var rate: Rate? { if case .rate(let rate) = self { rate } else { nil } }
    }
    package var rate: Rate
    /// Nil: the default, which depends on the level.
    package var initially: Initially?

    package init(_ rate: Rate, initially: Initially? = nil) { (self.rate, self.initially) = (rate, initially) }
}

/// A bound on a timeout.
package enum TimeoutBound: Hashable, Sendable {
    /// Nanoseconds, above 0.
    case time(Int64)
    /// A multiple of the node's interval: above 0, at most `maxIntervals`.
    case intervals(Double)
    /// No bound. Only a maximum can be `never`.
    case never

    package static let maxIntervals = 1e6
}

/// A policy that is invalid or not supported, with the reason.
public struct InvalidPolicy: Error, Hashable, Sendable, CustomStringConvertible {
    /// The policy as it was given.
    public let text: String
    /// What is wrong with it.
    public let reason: String
    private let examples: String

    init(text: String, reason: String) {
        (self.text, self.reason) = (text, reason)
        examples = "'timeout=5s', 'mistakes=1/30d,within=3s', 'price=1000', or 'threshold=4'"
    }
    /// A policy that is valid, but not for the chosen detector.
    package init(_ policy: Policy, refusedBecause reason: String) {
        (text, self.reason, examples) = (policy.description, reason, "'phi=8'")
    }
    public var description: String {
        "invalid policy \"\(text.escapingControls)\": \(reason.escapingControls); write, for example, \(examples)"
    }
}
