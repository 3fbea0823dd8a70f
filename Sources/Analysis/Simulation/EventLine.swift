import PhiAccrual

extension Event {
    /// One line for this event, for outcomes that are compared as text: time, level, node, and change.
    /// - Parameter time: Nanoseconds since the end of the time in which the detector learned.
    package func line(at time: Int64, levels: [Level]) -> String {
        let thousandths = String(time / 1_000_000 + 1_000_000_000_000).suffix(9)
        let seconds = "\(Int(thousandths.dropLast(3)) ?? 0).\(thousandths.suffix(3))"
        switch self {
        case .transition(let transition):
            let cause = transition.evidence.cause.map { " (\($0.rawValue))" } ?? ""
            return "\(seconds) \(levels[transition.level].name) \(transition.node): "
                + "\(transition.from.rawValue) → \(transition.to.rawValue)\(cause)"
        case .notice(let notice):
            return "\(seconds) notice \(notice.code.rawValue) \(notice.node?.description ?? notice.key.description)"
        case .hold(let change):
            return "\(seconds) hold \(change.phase.rawValue) \(change.group ?? "all"): "
                + "\(change.overdue) overdue, \(change.heard) heard"
                + (change.carrier.map { ", behind the \($0)" } ?? "")
        case .carrier(let change):
            return "\(seconds) carrier \(change.isSilent ? "silent" : "heard"): \(change.carrier)"
        }
    }
}
