import EventLoop
import ReceivingService

extension DetectorLoop {
    /// Applies what the agent of this process reported besides heartbeats.
    mutating func receiveAgentReports() {
        let now = MonotonicClock.now
        for report in source?.agent?.reports.drain() ?? [] {
            switch report {
            case .answer(let answer): detector.apply(.peerAnswer(answer, at: now), into: &events)
            case .duplicate(let identity): publisher.put(.notice(.duplicateAgent(identity), at: now))
            case .status(let status): gossip = status
            }
        }
    }
}
