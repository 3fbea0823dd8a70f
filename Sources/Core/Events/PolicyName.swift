import PhiAccrual

/// What people read instead of the notation of a default policy. JSON keeps the notation.
package enum PolicyName {
    /// - Parameter interval: That of a node, in seconds. Without it, the bounds are counted in intervals.
    /// - Returns: Any other text unchanged.
    package static func of(_ notation: String, interval: Double? = nil) -> String {
        guard let policy = try? Policy(parsing: notation),
            let level = Level.standard.firstIndex(where: { $0.policy.rule == policy.rule })
        else { return notation }
        let standard = Level.standard[level].policy
        if policy == standard { return "default (adaptive, \(range(ofLevel: level, interval: interval)))" }
        guard policy.after != nil else { return notation }
        let changes = bounds(after: policy.after == standard.after ? nil : policy.after, within: policy.within)
        return "default with \(changes)"
    }

    /// Such as `after=7s,within=9s`.
    package static func bounds(after: TimeoutBound?, within: TimeoutBound?) -> String {
        let parts = [after.map { "after=\($0)" }, within.map { "within=\($0)" }]
        return parts.compactMap(\.self).joined(separator: ",")
    }

    private static func range(ofLevel level: Int, interval: Double?) -> String {
        let seconds = TimeoutRule.standardRange(atLevel: level, interval: interval ?? 1)
        guard interval != nil else {
            return
                "\(seconds.lowerBound.formattedToThreeDigits) to \(seconds.upperBound.formattedToThreeDigits) intervals"
        }
        let shortest = seconds.lowerBound.formattedDuration.split(separator: " ")
        let longest = seconds.upperBound.formattedDuration
        let hasSameUnit = shortest.count == 2 && shortest.last == longest.split(separator: " ").last
        return "\(shortest.dropLast(hasSameUnit ? 1 : 0).joined(separator: " ")) to \(longest)"
    }
}
