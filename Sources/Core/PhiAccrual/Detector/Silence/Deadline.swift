/// When and why one level suspects a node that stays silent.
struct Deadline {
    /// The reading of the node's clock at which its time is up, if its connection stays open.
    var limit: Duration
    /// When its time is up. Users see this instant.
    var expiry: Instant
    /// When the level suspects the node. It is later than `expiry` while a pause, a hold, or other observers delay that.
    var suspicion: Instant
    var cause: Evidence.Cause
}
