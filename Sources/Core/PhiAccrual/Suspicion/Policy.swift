/// When silence becomes suspicion, as the user states it: a rule that gives a timeout, and bounds on that timeout.
///
/// What is nil was not stated. `TimeoutRule` fills in the defaults, which depend on the other levels.
public struct Policy: Hashable, Sendable {
    package enum Rule: Hashable, Sendable {
        /// Suspect as soon as φ reaches this threshold: above 0, at most `maxPhi`.
        case phi(Double)
        /// Suspect at the deadline that minimises the timeout plus this price times the probability of a mistake. The
        /// price is counted in intervals between heartbeats: at 1000, avoiding a mistake is worth 1000 intervals of
        /// waiting. Above 0, at most `maxPrice`.
        case price(Double)
        /// Suspect as early as the budget of mistakes allows.
        case mistakes(MistakeBudget)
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

    /// A policy is valid if its notation is.
    private init(checking rule: Rule, after: Duration?, within: Duration?) throws(InvalidPolicy) {
        let bounds = [after, within].map { $0.map { TimeoutBound.time($0.nanoseconds) } }
        try self.init(parsing: Policy(rule, after: bounds[0], within: bounds[1]).description)
    }

    /// The φ threshold; nil for policies that use more than φ.
    package var phi: Double? { if case .phi(let phi) = rule { phi } else { nil } }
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

// MARK: Notation

extension Policy: CustomStringConvertible {
    /// Reads the notation used in options, files, and messages: `phi=8`, `price=1000`, `mistakes=1/30d`, or
    /// `mistakes=1/10000hb` (per heartbeats), each with bounds such as `after=2s` and `within=5x`.
    public init(parsing text: String) throws(InvalidPolicy) {
        do throws(Unreadable) { self = try Parts(text).policy } catch {
            throw InvalidPolicy(text: text, reason: error.reason)
        }
    }

    /// The notation that `init(parsing:)` reads.
    public var description: String {
        let rule =
            switch rule {
            case .phi(let phi): "phi=\(phi.notation)"
            case .price(let price): "price=\(price.notation)"
            case .mistakes(let budget): budget.description
            }
        return rule + (after.map { ",after=\($0)" } ?? "") + (within.map { ",within=\($0)" } ?? "")
    }
}

private struct Unreadable: Error { var reason: String }

/// The parts of a policy's notation.
private struct Parts {
    private var names: [String] = []
    private var values: [String: String] = [:]

    init(_ text: String) throws(Unreadable) {
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let equals = part.firstIndex(of: "=") else { throw Unreadable(reason: "'\(part)' has no '='") }
            let name = String(part[..<equals])
            names.append(name)
            guard values.updateValue(String(part[part.index(after: equals)...]), forKey: name) == nil else {
                throw Unreadable(reason: "'\(name)' is given twice")
            }
        }
    }

    var policy: Policy {
        get throws(Unreadable) {
            let rule = try rule
            let known = if case .mistakes = rule { ["initially", "after", "within"] } else { ["after", "within"] }
            if let other = names.dropFirst().first(where: { !known.contains($0) }) {
                throw Unreadable(reason: "'\(other)' cannot be combined with '\(names[0])'")
            }
            let policy = Policy(rule, after: try bound("after"), within: try bound("within"))
            if let after = policy.after, let within = policy.within, after.isAbove(within) == true {
                throw Unreadable(reason: "after=\(after) is longer than within=\(within)")
            }
            return policy
        }
    }

    private var rule: Policy.Rule {
        get throws(Unreadable) {
            switch names.first {
            case "phi": return .phi(try number("phi", upTo: Policy.maxPhi))
            case "price": return .price(try number("price", upTo: Policy.maxPrice))
            case "mistakes": return .mistakes(try budget)
            case let name: throw Unreadable(reason: "unknown policy '\(name ?? "")'")
            }
        }
    }

    private func number(_ name: String, upTo largest: Double) throws(Unreadable) -> Double {
        guard let number = values[name].flatMap(Double.init), number >= Policy.minNumber, number <= largest else {
            throw Unreadable(reason: "\(name) must be a number from 0.000001 to \(Int64(saturating: largest))")
        }
        return number
    }

    private var budget: MistakeBudget {
        get throws(Unreadable) {
            let rate = try rate("mistakes")
            guard let text = values["initially"] else { return MistakeBudget(rate) }
            if text == "stated" { return MistakeBudget(rate, initially: .stated) }
            let initial = try self.rate("initially", or: ", or 'stated'")
            if initial.isStricter(than: rate) == true {
                throw Unreadable(reason: "initially=\(text) allows fewer mistakes than mistakes=\(rate)")
            }
            return MistakeBudget(rate, initially: .rate(initial))
        }
    }

    /// Reads a rate such as `1/30d` or `1/10000hb`.
    private func rate(_ name: String, or alternative: String = "") throws(Unreadable) -> MistakeBudget.Rate {
        let parts = (values[name] ?? "").split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let count = Double(parts[0]), count > 0, count.isFinite else {
            throw Unreadable(
                reason: "\(name) must be a number of mistakes per time or per heartbeats, such as 1/30d or 1/10000hb"
                    + alternative)
        }
        if parts[1].hasSuffix("hb") {
            guard let heartbeats = Double(parts[1].dropLast(2)), heartbeats.isFinite, heartbeats >= count else {
                throw Unreadable(
                    reason: "\(name) cannot exceed one mistake per heartbeat; a valid rate is for example 1/10000hb")
            }
            return .perHeartbeat(count / heartbeats)
        }
        guard let time = try? Duration(parsing: String(parts[1])), time > .zero else {
            throw Unreadable(
                reason:
                    "'\(parts[1])' is neither a duration above 0, such as 30d, nor a number of heartbeats, such as 10000hb"
            )
        }
        let mean = Double(time.nanoseconds) / count
        guard mean >= Double(Policy.minTime) else {
            throw Unreadable(
                reason: "\(name) allows more than one mistake per millisecond; a valid rate is for example 1/30d")
        }
        return .every(mean)
    }

    /// Reads a bound such as `3s`, `5x`, or `never`.
    private func bound(_ name: String) throws(Unreadable) -> TimeoutBound? {
        guard let text = values[name] else { return nil }
        if name == "within", text == "never" { return .never }
        if let bound = TimeoutBound(parsing: text) {
            if case .time(let time) = bound, time < Policy.minTime {
                throw Unreadable(reason: "\(name) must be at least 1ms, found \(text)")
            }
            return bound
        }
        let largest = Int64(TimeoutBound.maxIntervals)
        throw Unreadable(
            reason: "\(name) must be a duration above 0, such as 3s, or a multiple of the interval up to \(largest)x, "
                + "such as 5x" + (name == "within" ? ", or 'never'" : ""))
    }
}

extension MistakeBudget: CustomStringConvertible {
    package var description: String {
        let initially =
            switch initially {
            case nil: ""
            case .stated: ",initially=stated"
            case .rate(let rate): ",initially=\(rate)"
            }
        return "mistakes=\(rate)\(initially)"
    }
}

extension MistakeBudget.Rate: CustomStringConvertible {
    package var description: String {
        switch self {
        case .perHeartbeat(let share): "1/\(Self.reciprocal(share).notation)hb"
        case .every(let time): "1/\(Duration.notation(nanoseconds: time))"
        }
    }

    /// The whole number with this reciprocal, if there is one: in doubles, 1 / 10⁻⁵ is not quite 100,000.
    private static func reciprocal(_ share: Double) -> Double {
        let whole = (1 / share).rounded()
        return 1 / whole == share ? whole : 1 / share
    }

    /// Whether this rate allows fewer mistakes than the other; nil if their units differ.
    fileprivate func isStricter(than other: Self) -> Bool? {
        switch (self, other) {
        case (.perHeartbeat(let own), .perHeartbeat(let other)): own < other
        case (.every(let own), .every(let other)): own > other
        default: nil
        }
    }
}

extension TimeoutBound: CustomStringConvertible {
    /// Reads a duration such as `3s`, or a multiple of the interval such as `5x`; both are above 0.
    package init?(parsing text: String) {
        if text.hasSuffix("x") {
            guard let intervals = Double(text.dropLast()), intervals > 0, intervals <= Self.maxIntervals else {
                return nil
            }
            self = .intervals(intervals)
        } else {
            guard let time = try? Duration(parsing: text), time > .zero else { return nil }
            self = .time(time.nanoseconds)
        }
    }

    package var description: String {
        switch self {
        case .time(let time): Duration.notation(nanoseconds: Double(time))
        case .intervals(let intervals): "\(intervals.notation)x"
        case .never: "never"
        }
    }

    /// Whether this bound is longer than the other; nil if their units differ.
    func isAbove(_ other: TimeoutBound) -> Bool? {
        switch (self, other) {
        case (.time(let own), .time(let other)): own > other
        case (.intervals(let own), .intervals(let other)): own > other
        case (.never, let other): other != .never
        case (_, .never): false
        default: nil
        }
    }
}

extension Policy {
    /// A sentence if the stated maximum timeout is shorter than two intervals; nil if it is not, or if that is not known.
    /// - Parameter interval: Interval of a node, in nanoseconds. Without it, only a multiple of the interval can be judged.
    package func warning(level: String, interval: Int64?) -> String? {
        let isShort =
            switch within {
            case .intervals(let intervals)?: intervals < 2
            case .time(let time)?: interval.map { time < $0.addingSaturated($0) } ?? false
            case .never?, nil: false
            }
        guard isShort, let within else { return nil }
        return
            "within=\(within) of level \(level) is shorter than two intervals: one lost heartbeat is enough for a suspicion, "
            + "and mass silence may be recognised too late"
    }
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
        examples = "'mistakes=1/30d,within=3s', 'price=1000', or 'phi=3'"
    }
    /// A policy that is valid, but not for the chosen detector.
    package init(_ policy: Policy, refusedBecause reason: String) {
        (text, self.reason, examples) = (policy.description, reason, "'phi=8'")
    }
    public var description: String {
        "invalid policy \"\(text.escapingControls)\": \(reason.escapingControls); write, for example, \(examples)"
    }
}
