/// What the health checks answer. Holds, suspected nodes, and a lost state store change nothing: a restart would not mend them.
struct Health: Sendable {
    enum Phase: String, Sendable { case starting, running, draining }
    var phase: Phase
    /// Time since the detection loop last turned, or since the process started if there is no loop yet.
    var sinceLastTurn: Duration

    /// Why the process should be restarted; nil if it should not. The limit is also `WatchdogSec` of the unit.
    var livenessFailure: String? { failure(after: .seconds(30)) }
    /// Why the process should get no traffic; nil if it should.
    var readinessFailure: String? { phase == .running ? failure(after: .seconds(10)) : phase.rawValue }

    private func failure(after limit: Duration) -> String? {
        let seconds = sinceLastTurn.components.seconds
        return sinceLastTurn < limit ? nil : "the detection loop has not turned for \(seconds) s"
    }
}
