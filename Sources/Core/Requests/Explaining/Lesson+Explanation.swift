import PhiAccrual

extension Lesson {
    /// What was learned, and what follows from it.
    /// - Parameter timeout: That of the first level, in nanoseconds.
    package func explanation(atTimeout timeout: Int64?) -> String {
        func text(_ time: Int64) -> String { time.seconds.formattedDuration }
        switch self {
        case .coveredStalls(let length, let count, let timeLeft) where length < timeout ?? .max:
            return "Phi has learned a recurring stall: the node has come back from \(count) silences of about "
                + "\(text(length)). The timeout covers them, and Phi expects another within \(text(timeLeft))."
        case .coveredStalls(let length, let count, _), .uncoveredStalls(let length, let count, _):
            return "The node has come back from \(count) silences of about \(text(length)), but its policy does not "
                + "wait so long. If these stalls are normal, 'phi tune --suggest' says what to set."
        case .shortfall(let announced, let proven):
            let past = proven == announced ? "once kept that interval" : "once sent one at least every \(text(proven))"
            return "The node announces a heartbeat every \(text(announced)), and \(past). It now delivers less than a "
                + "quarter of that, so Phi suspects its silences instead of learning them. If the slow pace is "
                + "normal, let the node announce it."
        case .wrongAnnouncement(let announced, let pace):
            return "The node announces a heartbeat every \(text(announced)), but Phi has never seen it keep that "
                + "interval. So its real pace of about \(text(pace)) counts as normal, and opens no incident."
        case .soonerThanAnnounced(let announced, let pace):
            return "The node sends a heartbeat about every \(text(pace)), but announces one every \(text(announced)). "
                + "Its timeout allows for the announced interval."
        case .lossyLink:
            return "Several of the node's last heartbeats were lost on their way. Phi waits longer on a lossy link, "
                + "which may lose up to two heartbeats in three without an incident."
        }
    }
}
