import Foundation
import PhiEvents
import PhiTestSupport

extension TransitionMessage {
    /// When the detector acted, which may be later than the deadline.
    var reportedAt: Date { place.at.date + ownLateSeconds }
}

extension Timestamp {
    fileprivate var date: Date { Date(timeIntervalSince1970: Double(unixNanoseconds) / 1e9) }
}

extension RunningProgram {
    /// For how many seconds the detector was paused between two instants, by its own reports.
    func detectorPause(from start: Date, to end: Date) -> Double {
        events.compactMap(\.notice).filter { $0.code == "detector-paused" && (start...end).contains($0.place.at.date) }
            .compactMap { $0.numbers["seconds"] }.reduce(0, +)
    }

    /// Whether a busy machine explains that a running node was suspected.
    ///
    /// The detector reported a pause of its own since the node's last heartbeat. Or, in the short form of a soak, which
    /// runs beside other tests, the node was silent for longer than the test made it.
    func excuses(_ suspicion: TransitionMessage, afterSilenceOf seconds: Double) -> Bool {
        let end = suspicion.reportedAt
        let start = end - suspicion.ownLateSeconds - suspicion.silenceSeconds
        return detectorPause(from: start, to: end) > 0 || !Soak.isFull && suspicion.silenceSeconds >= seconds
    }
}
