import PhiStateStore
import Synchronization

/// What damage has cost the state stores of a service. One thread reads their notes, so that no other one waits for the disk.
final class StoredLosses: Sendable {
    private let notes: [LossNote]
    private let present = Mutex<String?>(nil)

    init(inState folder: String?) {
        notes = folder.map { [LossNote(in: $0), LossNote(in: "\($0)/cluster")] } ?? []
        refresh()
    }

    /// One sentence without a full stop; nil if nothing is lost.
    var problem: String? { present.withLock { $0 } }

    func refresh() {
        let problem = notes.lazy.compactMap(\.problem).first
        present.withLock { $0 = problem }
    }
}
