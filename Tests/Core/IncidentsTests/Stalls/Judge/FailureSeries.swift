/// The failures of one node in one episode. They say whether the node flaps, and so when its alert may end.
struct FailureSeries {
    private static let failuresOfFlapping = 5
    private static let alertsOfFlapping = 4
    /// How long a node that flaps must stay up until its alert ends.
    private static let timeToBeSteady = 60.0...300.0

    /// A failure is a suspicion, or a restart that came before the suspicion.
    private let failures: [(at: Double, absence: Absence)]
    private let absences: [Absence]
    private let alerts: [AlertRecord.Alert]
    private let flapsOfDamping: Int?

    init(
        of node: WorldNode, in episode: Story.Episode, promises: [Promise], alerts: [AlertRecord.Alert], flaps: Int?
    ) {
        absences = episode.absences.filter { $0.node == node }
        failures = absences.compactMap { absence in
            let promise = promises.first { $0.absence.node == node && $0.absence.start == absence.start }
            if let promise { return (promise.suspicion.at, absence) }
            return absence.endsInNewLife ? (absence.end, absence) : nil
        }
        self.alerts = alerts.filter { $0.start > episode.start }
        flapsOfDamping = flaps
    }

    /// The last absence that was a failure at this time.
    func lastFailure(at time: Double) -> Absence? { failures.last { $0.at <= time }?.absence }

    /// The absence with which the node began to flap by its failures alone; nil if it did not.
    var fifthFailure: Absence? { failures.dropFirst(Self.failuresOfFlapping - 1).first?.absence }

    func flaps(at time: Double) -> Bool {
        failures.count { $0.at <= time } >= Self.failuresOfFlapping
            || alerts.count { $0.start <= time } >= Self.alertsOfFlapping
    }

    /// Damping has a count of its own at each level, which the judge does not follow.
    func mayFlap(at time: Double) -> Bool {
        flaps(at: time) || absences.count { $0.start <= time } >= flapsOfDamping ?? .max
    }

    /// When an alert ends, if this absence is the node's last failure.
    func end(after absence: Absence) -> Promise.Window {
        let back = absence.end
        // The alert of a crash may open only at the return.
        let known = back + Promise.tolerance
        let earliest = flaps(at: back) ? back + Self.timeToBeSteady.lowerBound : back
        let latest = mayFlap(at: known) ? back + Self.timeToBeSteady.upperBound : back
        return Promise.Window(earliest, latest)
    }
}
