import PhiAccrual
import PhiEvents

/// How people are told of one kind of `HealthIssue`.
package struct HealthRule: Sendable {
    package enum Advice: Sendable {
        /// A person could set something better.
        case hint
        /// A death could go unnoticed, so the live page shows it too.
        case doubt
    }

    package var advice: Advice?
    package var problem: Problem.Kind?
    package var incident: IncidentRule?
}

/// The incident of one kind of `HealthIssue`.
package struct IncidentRule: Sendable {
    /// What it does to the judgement of nodes.
    package enum Harm: Sendable {
        /// The observer would not even learn of a node that is heard.
        case deafness
        /// Any node could fail unnoticed.
        case hiddenFailures
        /// All nodes are still watched, but a further fault may end that.
        case lostRedundancy
        /// The judgement of all other nodes is intact.
        case someNodes
    }
    /// Which detectors of a cluster know of it.
    package enum Reach: Sendable {
        /// Each one finds it by itself.
        case cluster
        /// Only the one that has it, which must tell the others.
        case detector
        /// Only the one that has it. The others see for themselves that it has lost etcd.
        case detectorWithoutEtcd
        /// Detectors usually share their name servers, but a failure may also hit a single one.
        case either
    }
    /// How long it must last, given the setting `incidents.after`.
    package enum Wait: Sendable {
        case none, usual
        case exactly(Duration), atMost(Duration), atLeast(Duration)
        /// With the defaults, a hold expires earlier, and only its nodes make an incident.
        case beyondHold
        case reboot
    }

    /// The subject of the incident. The topic's detail follows it after a slash.
    package let name: String
    /// What is wrong, in a few words, as for the subject of a mail.
    package let title: String
    package let harm: Harm
    package let reach: Reach
    package let wait: Wait
    /// Whether it is no reason to wake a person.
    package var isWarning = false
    /// Whether it shows only when a node tries again, which it does every ten seconds, or with its next heartbeat.
    package var showsOnRetry = false
    /// The summary of its end, for the topic's detail.
    package let end: @Sendable (String?) -> String

    /// A detector of a later version may have further kinds. They count as the worst.
    package static let unknown = IncidentRule(
        name: "", title: "The detector cannot judge", harm: .deafness, reach: .detector, wait: .usual
    ) { _ in "" }
}

extension HealthIssue.Kind {
    /// The one table of a detector's health.
    package var rule: HealthRule {
        switch self {
        case .overload:
            incident("overload", "The detector is overloaded", .deafness, .detector, .beyondHold) { _ in
                "The detector has caught up"
            }
            .listed(as: .overload)
        case .stalled:
            incident("stalled", "The detector is stalled", .deafness, .detector, .usual) { _ in
                "The detector runs again"
            }
            .listed(as: .overload)
        case .source:
            incident("source", "No verdicts arrive", .deafness, .detector, .usual) {
                "Verdicts arrive from \($0 ?? "") again"
            }
        case .restartLoop:
            incident("restarts", "The detector restarts again and again", .hiddenFailures, .detector, .none) { _ in
                "The detector keeps running again"
            }
        case .hold:
            incident("hold", "Many nodes fell silent at once", .hiddenFailures, .cluster, .beyondHold) { group in
                "Suspicions in \(group.map { "group \($0)" } ?? "all groups") are no longer held"
            }.listed(as: .hold)
        case .holdLoop:
            incident("hold-loop", "Many nodes are silent for most of the time", .someNodes, .cluster, .none) { _ in
                "The nodes are heard steadily again"
            }
        case .repeatedHolds:
            warning("repeated-holds", "Many nodes fall silent again and again", .someNodes, .cluster, .none) { _ in
                "The nodes are heard steadily again"
            }
        case .undecided:
            incident("undecided", "The detectors reach no verdict", .hiddenFailures, .cluster, .none) { _ in
                "The detectors reach a verdict on each node again"
            }

        case .stateStore:
            incident("state-store", "The detector cannot persist its state", .hiddenFailures, .detector, .none) { _ in
                "The detector persists its state again"
            }
            .listed(as: .store)
        case .lostState:
            incident("lost-state", "The detector has lost stored state", .someNodes, .detector, .none) { _ in
                "The loss of stored state was dealt with"
            }
            .listed(as: .store)
        case .movedJobs:
            warning("moved-jobs", "Jobs have moved to another shard", .someNodes, .detector, .none) { _ in
                "The jobs that have moved are now left to their new shard"
            }
        case .unknownRuns:
            warning("unknown-runs", "The result of a run is unknown", .someNodes, .cluster, .usual) {
                "No job of group \($0 ?? "") is waiting with an unknown result any more"
            }

        case .refusingLimit: HealthRule(problem: .limit)
        case .nodesLimit: incident(of: .nodes, .atMost(.seconds(30)))
        // A large fleet that starts at once needs some time to get past this limit.
        case .newNodesLimit: incident(of: .newNodes, .exactly(.seconds(30)))
        case .connectionsLimit: incident(of: .connections, .atMost(.seconds(30)))

        case .cluster: HealthRule(problem: .cluster)
        case .alone:
            warning("etcd", "A detector takes no part in its cluster", .lostRedundancy, .detectorWithoutEtcd, .usual) {
                _ in
                "The detector takes part in its cluster again"
            }
        case .cutOff:
            incident("cut-off", "A detector is cut off", .hiddenFailures, .detectorWithoutEtcd, .beyondHold) { _ in
                "The detector is no longer cut off"
            }
        case .missingMember:
            warning(
                "members", "A detector of the cluster is missing", .lostRedundancy, .cluster, .atLeast(.seconds(45))
            ) { _ in
                "No detector of the cluster is missing any more"
            }
        case .impairedMember:
            warning("impaired-members", "A detector of the cluster is impaired", .lostRedundancy, .cluster, .usual) {
                _ in
                "No detector of the cluster needs the others to cover for it any more"
            }
        case .missingEtcdMember:
            warning("etcd-members", "A member of etcd is missing", .lostRedundancy, .cluster, .reboot) { _ in
                "No member of etcd is reported as missing any more"
            }
        case .unclaimedLead:
            warning("unclaimed-lead", "A job of the leader does not run", .someNodes, .cluster, .exactly(.seconds(30)))
            {
                "The leader of group \($0 ?? "") has claimed its jobs, or no 'phi lead' waits for it any more"
            }
        case .gossip: HealthRule(problem: .gossip)

        case .address: HealthRule(problem: .address)
        case .refusedSender: HealthRule(problem: .refusedSender)
        case .sharedName: HealthRule(problem: .sharedName)
        case .roles: HealthRule(problem: .roles)
        case .expiringKey: HealthRule(problem: .expiringKey)
        case .lockout:
            incident("access/lockout", "Known nodes are shut out", .someNodes, .detector, .usual) { _ in
                "No known node is shut out any more"
            }
        case .refusal:
            incident("access/refused", "Nodes are refused", .someNodes, .cluster, .usual) {
                "No node of group \($0 ?? "") is refused any more"
            }.showingOnRetry
        case .expiry:
            warning("access/expiring", "A key expires", .someNodes, .cluster, .usual) {
                "The key of group \($0 ?? "") is no longer in use by a node that is up"
            }

        case .reload: HealthRule(problem: .reload)
        case .receiver: HealthRule(problem: .receiver)
        case .dns:
            warning("dns", "DNS resolves no name", .someNodes, .either, .usual) { _ in
                "No prober reports a failure of DNS any more"
            }

        case .changedFile, .replaceableGroup, .malformedHeartbeats, .unnamedURLs: HealthRule(advice: .hint)
        case .goneReceivers, .refusedSuccessor, .oldAddress: HealthRule(advice: .doubt)
        }
    }

    private func incident(
        _ name: String, _ title: String, _ harm: IncidentRule.Harm, _ reach: IncidentRule.Reach,
        _ wait: IncidentRule.Wait,
        end: @escaping @Sendable (String?) -> String
    ) -> HealthRule {
        HealthRule(incident: IncidentRule(name: name, title: title, harm: harm, reach: reach, wait: wait, end: end))
    }

    private func warning(
        _ name: String, _ title: String, _ harm: IncidentRule.Harm, _ reach: IncidentRule.Reach,
        _ wait: IncidentRule.Wait,
        end: @escaping @Sendable (String?) -> String
    ) -> HealthRule {
        HealthRule(
            incident: IncidentRule(
                name: name, title: title, harm: harm, reach: reach, wait: wait, isWarning: true, end: end))
    }

    private func incident(of limit: ServiceLimit, _ wait: IncidentRule.Wait) -> HealthRule {
        let name = "limit/" + limit.rawValue.trimmingPrefix("limits.")
        return incident(name, "The limit \(limit.rawValue) keeps nodes out", .someNodes, .detector, wait) { _ in
            "The limit \(limit.rawValue) no longer keeps new nodes out"
        }.showingOnRetry
    }
}

extension HealthRule {
    fileprivate func listed(as problem: Problem.Kind) -> HealthRule {
        HealthRule(advice: advice, problem: problem, incident: incident)
    }

    fileprivate var showingOnRetry: HealthRule {
        var rule = self
        rule.incident?.showsOnRetry = true
        return rule
    }
}

extension ServiceLimit {
    /// The issue of the nodes that it leaves unwatched; nil if it leaves none.
    package var healthKind: HealthIssue.Kind? {
        switch self {
        case .nodes: .nodesLimit
        case .newNodes: .newNodesLimit
        case .connections: .connectionsLimit
        case .subscriptions, .replies, .memory: nil
        }
    }
}
