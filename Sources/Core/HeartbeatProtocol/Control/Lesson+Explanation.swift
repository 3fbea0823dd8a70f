import PhiAccrual

extension Lesson {
    /// What was learned, and what follows from it.
    package var explanation: String {
        func text(_ time: Int64) -> String { time.seconds.formattedDuration }
        switch self {
        case .newPace(let pace, let former, let heartbeats):
            return "Phi learned a new pace \(counted(heartbeats, "heartbeat")) ago: "
                + "a heartbeat about every \(text(pace)), instead of every \(text(former))."
        case .slowPhases(let pace, let count, let timeLeft):
            return "Phi has learned that the node works in phases: it has slowed down \(count) times, to a heartbeat "
                + "about every \(text(pace)). Phi expects another slow phase within \(text(timeLeft))."
        case .coveredStalls(let length, let count, let timeLeft):
            return "Phi has learned a recurring stall: the node has come back from \(count) silences of about "
                + "\(text(length)). The timeout covers them, and Phi expects another within \(text(timeLeft))."
        case .uncoveredStalls(let length, let count, _):
            return "The node has come back from \(count) silences of about \(text(length)), but its policy does not "
                + "wait so long. If these stalls are normal, 'phi tune --suggest' says what to set."
        }
    }
}
