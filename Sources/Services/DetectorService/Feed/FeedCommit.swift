import PhiEvents
import PhiStateStore

/// What is to be persisted and then published.
struct FeedCommit {
    var events: [StoredEvent] = []
    var packedEvents: [PackedEvent] = []
    var changes: [StoreChange] = []
    /// Logged once they are published, because a line takes longer than an event.
    var unlogged: [EventMessage] = []
}
