import PhiAccrual
import PhiEvents

extension NodeVerdict {
    /// What an event of version 0.3 or 0.4 shows of a job's runs.
    func runOfEarlierVersion(at time: Timestamp) -> TransitionMessage.Run {
        var run = TransitionMessage.Run()
        if verdict == .suspected { run.failed = time }
        if isTrust, cause == nil { run.lastSuccess = time }
        return run
    }
}
