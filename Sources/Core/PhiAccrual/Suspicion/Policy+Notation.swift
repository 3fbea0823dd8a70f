// How policies are written.

extension Policy: CustomStringConvertible {
    /// Reads the notation used in options, files, and messages: `threshold=4`, `phi=8`, `price=1000`, `mistakes=1/30d`, or
    /// `mistakes=1/10000hb` (per heartbeats), each with bounds such as `after=2s` and `within=5x`; or a plain
    /// `timeout=5s` or `timeout=3x`.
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
            case .threshold(let phi): "threshold=\(phi.notation)"
            case .price(let price, let initially):
                "price=\(price.notation)" + (initially.map { ",initially=\($0)" } ?? "")
            case .timeout(let timeout): "timeout=\(timeout)"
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
            let name = part[..<equals].trimmedSetting
            names.append(name)
            guard values.updateValue(part[part.index(after: equals)...].trimmedSetting, forKey: name) == nil else {
                throw Unreadable(reason: "'\(name)' is given twice")
            }
        }
    }

    var policy: Policy {
        get throws(Unreadable) {
            let rule = try rule
            let known: [String] =
                switch rule {
                case .mistakes, .price: ["initially", "after", "within"]
                case .phi, .threshold: ["after", "within"]
                case .timeout: []
                }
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
            case "threshold": return .threshold(try number("threshold", upTo: Policy.maxPhi))
            case "price":
                let price = try number("price", upTo: Policy.maxPrice)
                let isStated = values["initially"] ?? "stated" == "stated"
                return .price(price, initially: isStated ? nil : try rate("initially", or: ", or 'stated'"))
            case "mistakes": return .mistakes(try budget)
            case "timeout": return .timeout(try bound("timeout") ?? .never)
            case let name? where ["after", "within", "initially"].contains(name):
                throw Unreadable(
                    reason:
                        "'\(name)' must follow a price, a budget, or a threshold of phi; a plain timeout is 'timeout='")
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
                throw Unreadable(reason: "initially=\(text) allows fewer false suspicions than mistakes=\(rate)")
            }
            return MistakeBudget(rate, initially: .rate(initial))
        }
    }

    /// Reads a rate such as `1/30d` or `1/10000hb`.
    private func rate(_ name: String, or alternative: String = "") throws(Unreadable) -> MistakeBudget.Rate {
        let parts = (values[name] ?? "").split(separator: "/", omittingEmptySubsequences: false).map(
            \.trimmedSetting)
        guard parts.count == 2, let count = Double(parts[0]), count >= 1e-200, count.isFinite else {
            throw Unreadable(
                reason:
                    "\(name) must be a number of false suspicions per time or per heartbeats, such as 1/30d or 1/10000hb"
                    + alternative)
        }
        if parts[1].hasSuffix("hb") {
            guard let heartbeats = Double(parts[1].dropLast(2).trimmedSetting), (heartbeats / count).isFinite,
                heartbeats >= count
            else {
                throw Unreadable(
                    reason:
                        "\(name) cannot exceed one false suspicion per heartbeat; a valid rate is for example 1/10000hb"
                )
            }
            return .perHeartbeat(count / heartbeats)
        }
        // `1/day` is `1/1day`.
        guard let time = try? Duration(parsing: (parts[1].first?.isLetter == true ? "1" : "") + parts[1]), time > .zero
        else {
            throw Unreadable(
                reason:
                    "'\(parts[1])' is neither a duration above 0, such as 30d, nor a number of heartbeats, such as 10000hb"
            )
        }
        let mean = Double(time.nanoseconds) / count
        guard mean >= Double(Policy.minTime) else {
            throw Unreadable(
                reason:
                    "\(name) allows more than one false suspicion per millisecond; a valid rate is for example 1/30d")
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
        case .every(let time) where time >= 9e18: "\(86_400e9 / time)/1d"  // beyond the range of durations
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
