import PhiAccrual

extension Policy {
    /// The budget of mistakes in force, such as `1/1000hb`; nil if there is none.
    /// - Parameter provisional: The budget of a young node, while it is in force.
    package func budgetInForce(_ provisional: ProvisionalBudget?) -> String? {
        if let provisional { return "\(provisional.rate)" }
        return if case .mistakes(let budget) = rule { "\(budget.rate)" } else { nil }
    }

    /// A sentence about the budget of a young node; nil for policies without a budget.
    package func schedule(of provisional: ProvisionalBudget) -> String? {
        let later: String
        switch rule {
        case .mistakes(let budget): later = "\(budget.rate)"
        case .price(let price, _): later = "\(Policy.price(price))"
        case .phi, .threshold, .timeout: return nil
        }
        let rate = "one false suspicion in \(counted(provisional.heartbeatsPerMistake, "heartbeat"))"
        // No node sends that many.
        guard provisional.heartbeats < 1_000_000_000_000 else { return "Phi accepts \(rate)." }
        let heartbeats = counted(provisional.heartbeats.roughly, "heartbeat")
        return "For now, Phi accepts \(rate); \(later) takes over after about \(heartbeats)."
    }
}

extension Int64 {
    /// Rounded to two digits.
    var roughly: Int64 {
        var (number, unit) = (self, Int64(1))
        while number >= 100 { (number, unit) = ((number + 5) / 10, unit * 10) }
        return number * unit
    }
}

extension ProvisionalBudget {
    /// Rounded to whole heartbeats.
    var heartbeatsPerMistake: Int64 { Int64(max(1, (1 / max(mistakesPerHeartbeat, 1e-15)).rounded())) }

    var rate: MistakeBudget.Rate { .perHeartbeat(1 / Double(heartbeatsPerMistake)) }
}
