import PhiAccrual
import PhiEvents

/// Which ended alerts a ledger drops, so that a receiver that fails costs bounded memory and time. An open alert is never dropped.
enum BacklogLimits {
    /// How many ended alerts wait for a receiver that has not acknowledged their beginning.
    static let maxUnannounced = 1000
    /// How many ends wait for a receiver that has acknowledged their beginning. Only a receiver that accepts beginnings and
    /// rejects ends can reach this limit.
    private static let maxAnnounced = 10_000
    private static let ageToGiveUp = Duration.seconds(3600)
    private static let failuresToGiveUp = 20

    /// What is lost if an ended alert is dropped from a full ledger, from the least to the most.
    private enum Loss: Comparable {
        case nothing, unsentIncident, unconfirmedOpening, endOfOpenAlert

        init(dropping record: AlertRecord) {
            if !record.isPending {
                self = .nothing
            } else if !record.wasSent {
                self = .unsentIncident
            } else {
                self = record.acknowledged == nil ? .unconfirmedOpening : .endOfOpenAlert
            }
        }
    }

    /// The ended alerts beyond the limits: those that are worth the least, and of those the oldest.
    static func surplus(among alerts: some Sequence<Alert>) -> [Alert.ID] {
        let ended = alerts.filter { $0.record.end != nil }
            .map { (loss: Loss(dropping: $0.record), number: $0.number, id: $0.id) }
            .sorted { ($0.loss, $0.number) < ($1.loss, $1.number) }
        let unannounced = ended.filter { $0.loss < .endOfOpenAlert }.dropLast(maxUnannounced)
        let announced = ended.filter { $0.loss == .endOfOpenAlert }.dropLast(maxAnnounced)
        return (unannounced + announced).map(\.id)
    }

    /// Whether the alert ended long ago, and keeps failing although the receiver has accepted a later message.
    static func isHopeless(_ alert: Alert, at time: Timestamp) -> Bool {
        guard let ended = alert.record.end?.ended else { return false }
        let age = Duration.nanoseconds(time.unixNanoseconds.subtractingSaturated(ended.unixNanoseconds))
        return age >= ageToGiveUp && alert.retries.failuresSincePassed ?? 0 >= failuresToGiveUp
    }
}
