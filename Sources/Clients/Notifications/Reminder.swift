import PhiAccrual
import PhiEvents

/// One message about all alerts of a receiver that are still firing. It is due when one of them has not been mentioned for an interval.
///
/// It follows from the records alone. So it survives a restart, and the next sender of a cluster does not repeat it.
struct Reminder {
    private let records: [AlertRecord]
    private let due: Timestamp
    private let interval: Duration

    /// Nil if no alert needs one.
    init?(of alerts: some Sequence<Alert>, every interval: Duration) {
        records = alerts.filter(\.needsReminders).sorted { $0.number < $1.number }.map(\.record)
        guard let oldest = records.map({ $0.toldAt ?? $0.incident.began }).min() else { return nil }
        due = Timestamp(unixNanoseconds: oldest.unixNanoseconds.addingSaturated(interval.nanoseconds))
        self.interval = interval
    }

    /// The time until it is due. A clock that was set far back makes it due at once.
    func delay(at time: Timestamp) -> Duration {
        let delay = Duration.nanoseconds(due.unixNanoseconds.subtractingSaturated(time.unixNanoseconds))
        return delay > interval * 2 ? .zero : max(.zero, delay)
    }

    var messages: [Message] {
        records.map { record in
            var message = Message(.changed, record.incident)
            message.isReminder = true
            message.time = due
            message.thread = record.thread
            return message
        }
    }
}
