import PhiRequests
import PhiStateStore

/// What damage has cost the state stores of a service.
struct StoredLosses: Sendable {
    private let notes: [LossNote]

    init(inState folder: String?) { notes = folder.map { [LossNote(in: $0), LossNote(in: "\($0)/cluster")] } ?? [] }

    /// It reads the disk, so answers take these from the view of `Alerting`.
    var issues: [HealthIssue] { notes.lazy.compactMap(\.problem).first.map { [HealthIssue(.lostState, $0)] } ?? [] }
}
