import PhiAccrual

/// An incident with all its nodes. `Incident` itself has a bounded size, and so names only the first of them.
package struct IncidentState: Sendable {
    /// A node of an incident.
    package struct Member: Sendable {
        package var identity: NodeIdentity
        package var key: NodeKey
        /// Its present labels; nil if it was never heard, and so may have any.
        package var labels: [String: String]?
        package var isPaused = false
        /// Nil unless it is a job that is down.
        var failedRun: FailedRun?
        /// What it has reported, unless it is a job.
        var failure: String?
        /// Whether its machine still answers; nil if that is not known.
        var host: HostAnswer?
        /// Whether the summary of its incident says why it is down.
        var isInSummary = false

        package init(_ identity: NodeIdentity, key: NodeKey, labels: [String: String]?) {
            self.identity = identity
            self.key = key
            self.labels = labels
        }
    }

    package var incident: Incident
    /// The most important first. An incident that has ended has none.
    package var members: [Member] = []
    /// The labels of the healthy nodes of a group that has too few. Their receivers want to know of the shortage too.
    package var labelsOfOthers: [[String: String]] = []
    /// The pauses of the members that have one.
    package var pauses: [NodeKey: Incident.Pause] = [:]
    /// Rises if the trouble gets worse without a further member: a group loses a node, or what flapped stays down.
    package var severity = 0
    /// Whether its cause was repaired, so that only nodes that did not come back were left.
    package var wasRepaired = false
    /// Whether the incidents that it has just taken over were the beginning of the same failure.
    package var hasSpread = false

    package init(_ incident: Incident) { self.incident = incident }

    /// The severity for a receiver of these members. It also rises when one of them, a job, fails for a new reason.
    /// Receivers only compare severities, so it adds the time of that failure. A count would fall when another job recovers.
    package func severity(for members: [Member]) -> Int {
        let news = members.lazy.compactMap { $0.failedRun?.newsTime }.max()
        return severity + Int(max(0, news?.unixNanoseconds ?? 0) / 1_000_000)
    }

    /// Whether the end of the incident should repeat this version, and no longer the largest one so far.
    func replaces(largest: Incident?) -> Bool {
        let most = largest?.count ?? 0
        return incident.count > most || incident.count == most && !wasRepaired
    }
}

/// What has changed in one step of an `IncidentTracker`. Its parts belong together: a node that has left one incident for another
/// is in that one already.
package struct IncidentUpdate: Sendable {
    /// The incidents that opened, changed, or ended, for receivers.
    package var states: [IncidentState] = []
    /// Why nodes have left their incidents.
    package var departures: [NodeKey: Incident.EndReason] = [:]
    /// What to publish as events, in this order.
    package var notices: [IncidentChange] = []
    package var awaitedProbes = AwaitedProbes()

    package init(states: [IncidentState] = [], departures: [NodeKey: Incident.EndReason] = [:]) {
        self.states = states
        self.departures = departures
    }

    package var isEmpty: Bool { states.isEmpty && notices.isEmpty }
}

extension Incident.EndReason {
    /// What has become of nodes that left an incident for this reason, as the rest of a sentence about them.
    package func predicate(of count: Int) -> String {
        switch self {
        case .recovered: "\(isOrAre(count)) back"
        case .left: "said goodbye"
        case .forgotten: "did not come back and \(isOrAre(count)) no longer watched"
        case .merged: "\(isOrAre(count)) still down, in \(count == 1 ? "another incident" : "other incidents")"
        case .reconfigured: "\(isOrAre(count)) not suspected under the settings that count now"
        }
    }
}

func isOrAre(_ count: Int) -> String { count == 1 ? "is" : "are" }
