import PhiAccrual
import PhiDetectorService
import PhiEvaluation
import PhiEvents
import PhiPlatform
import PhiRequests

/// All metrics of a process at one instant.
///
/// Names, types, labels, help texts, and buckets are an interface. A golden file pins them, and `docs/reference/metrics.md` is made from it.
struct Metrics: Sendable {
    var process: ProcessUsage
    var http: ConnectionTable.Statistics
    /// Nil while the service starts.
    var service: ServiceMeasurements?

    func text(in format: ExpositionFormat) -> String {
        var text = Exposition(format)
        if let service {
            if let detector = service.detector {
                text.addGroups(detector.census.groups, service.levels)
                text.addNodes(detector, service.levels)
                text.addReception(detector)
            }
            text.addEvents(service)
            text.addIncidents(service.incidents, scope: service.alertScope)
            text.addCondition(service)
            text.addProblems(service.problems)
            text.addSecurity(service.security)
            if let cluster = service.cluster { text.addCluster(cluster) }
            if let store = service.feed.store { text.addStore(store) }
        }
        text.addProcess(process, http)
        return text.finished
    }
}

/// What the system counts of this process.
struct ProcessUsage: Sendable {
    var start: Int64  // Unix ns
    var processorTime = SystemClock.processTime  // ns
    var residentBytes = ProcessView()?.residentBytes
    var descriptors = ProcessView()?.descriptorCount
    var maxDescriptors = openFileLimit
}

extension Exposition {
    fileprivate mutating func addGroups(_ groups: [NodeCensus.Group], _ levels: [String]) {
        let rows = groups.flatMap { group in zip(levels, group.levels).map { (group.name, $0, $1) } }
        gauge("phi_nodes", "Number of nodes in each state.")
        for (group, level, totals) in rows {
            for state in NodeStatus.State.allCases {
                add(totals[state], ["group": group, "level": level, "state": state.rawValue])
            }
        }
        gauge(
            "phi_false_suspicion_budget_per_second",
            "False suspicions per second that the budgets in force allow, for all nodes together.")
        for (group, level, totals) in rows { add(totals.budget, ["group": group, "level": level]) }
        gauge(
            "phi_budget_infeasible_nodes", "Number of nodes that cannot meet their budget within the maximum timeout.")
        for (group, level, totals) in rows { add(totals.infeasible, ["group": group, "level": level]) }
        histogram(
            "phi_heartbeat_lateness_seconds",
            "How much longer than expected the gap before a heartbeat was. Early heartbeats count as 0.")
        for group in groups { add(group.lateness, ["group": group.name]) }
    }

    fileprivate mutating func addNodes(_ detector: ServiceMeasurements.OfDetector, _ levels: [String]) {
        let nodes = detector.census.nodes.compactMap { status in status.identity.map { ($0.group, $0.name, status) } }
        let rows = nodes.flatMap { group, node, status in zip(levels, status.levels).map { (group, node, $0, $1) } }
        gauge("phi_node_suspicion", "Suspicion level (phi) of the present silence of a node, at the scrape.")
        for (group, node, status) in nodes { add(status.phi, ["group": group, "node": node]) }
        gauge("phi_node_last_heartbeat_timestamp_seconds", "Unix time at which the last heartbeat of a node arrived.")
        for (group, node, status) in nodes {
            add(
                status.lastArrival?.nanoseconds.addingSaturated(detector.wallOffset).seconds,
                ["group": group, "node": node])
        }
        gauge("phi_node_timeout_seconds", "Silence after which a level suspects a node.")
        for (group, node, level, status) in rows {
            add(status.timeout?.seconds, ["group": group, "node": node, "level": level])
        }
        gauge("phi_node_state", "1 for the state of a node at a level, 0 for the other states.")
        for (group, node, level, status) in rows {
            for state in NodeStatus.State.allCases {
                add(state == status.state, ["group": group, "node": node, "level": level, "state": state.rawValue])
            }
        }
        gauge("phi_node_labels", "Always 1. Each label of the node, such as team, is a label with the prefix label_.")
        for (group, node, status) in nodes {
            let labels = status.identity.flatMap { detector.labels[$0] } ?? [:]
            addInfo(["group": group, "node": node], foreign: labels)
        }
        let probed = nodes.compactMap { group, node, status in
            status.identity.flatMap { detector.probes[$0] }.map { (group, node, $0) }
        }
        gauge("phi_node_probe_failure_ratio", "Share of the recent probes of a node that failed.")
        for (group, node, probes) in probed {
            add(Double(probes.failed) / Double(probes.count), ["group": group, "node": node])
        }
        gauge("phi_node_probe_last_error", "Always 1. The label error says why the last of those probes failed.")
        for (group, node, probes) in probed {
            if let error = probes.lastError { add(1, ["group": group, "node": node, "error": error]) }
        }
    }

    fileprivate mutating func addReception(_ detector: ServiceMeasurements.OfDetector) {
        let status = detector.status
        counter("phi_heartbeats_total", "Heartbeats, by what the detector did with them.")
        for outcome in HeartbeatOutcome.ofReceived {
            add(status.heartbeats[outcome.name] ?? 0, ["outcome": outcome.name])
        }
        counter("phi_malformed_heartbeats_total", "Messages that were dropped because they are no heartbeats.")
        for reason in MalformedHeartbeat.allCases {
            add(status.malformed[reason.rawValue] ?? 0, ["reason": reason.rawValue])
        }
        gauge("phi_timestamp_uncertainty_seconds", "How late the timestamps of arrivals may be at present.")
        add(status.timestampUncertaintySeconds)
        guard let gossip = status.gossip else { return }
        gauge("phi_gossip_interval_seconds", "Time between two heartbeats of this agent. Only in an agent.")
        add(gossip.intervalSeconds)
    }

    fileprivate mutating func addEvents(_ service: ServiceMeasurements) {
        let levels = zip(service.levels, service.feed.levels)
        counter("phi_transitions_total", "Changes of verdict, by the new verdict.")
        for (level, counts) in levels {
            for verdict in Verdict.allCases {
                add(counts.transitions[verdict] ?? 0, ["level": level, "to": verdict.rawValue])
            }
        }
        counter(
            "phi_false_suspicions_total",
            "Suspicions of nodes that were only late. Those after a closed connection count apart.")
        for (level, counts) in levels {
            add(counts.suspicions.mistakes, ["level": level, "cause": Evidence.Cause.timeout.rawValue])
            add(counts.suspicions.closingMistakes, ["level": level, "cause": Evidence.Cause.connectionClosed.rawValue])
        }
        counter(
            "phi_outages_total",
            "Suspicions of nodes that were away: they restarted, failed, were paused, or reached the last level.")
        for (level, counts) in levels { add(counts.suspicions.outages, ["level": level]) }
        counter("phi_node_restarts_total", "Restarts of nodes.")
        add(service.feed.restarts)
        histogram("phi_event_lag_seconds", "Time from the instant of a transition until its event was published.")
        add(service.feed.lag)
        gauge("phi_subscribers", "Number of TCP connections to the event feed, as last counted.")
        add(service.subscribers)
    }

    fileprivate mutating func addIncidents(_ incidents: IncidentStatistics, scope: String?) {
        gauge(
            "phi_alert_scope_info",
            "Always 1, once the open incidents are known. Detectors with the same scope report the same incidents.")
        if let scope, incidents.open != nil { add(true, ["scope": scope]) }
        gauge("phi_incidents_open", "Number of open incidents. A pause silences an incident.")
        for kind in Incident.Kind.allCases {
            for isSilenced in [false, true] {
                add(
                    incidents.open?.count { $0.kind == kind && $0.isSilenced == isSilenced },
                    ["kind": kind.rawValue, "silenced": "\(isSilenced)"])
            }
        }
        gauge("phi_incident_nodes", "Number of nodes of each open incident. Its summary changes while it is open.")
        for incident in incidents.open ?? [] {
            add(
                incident.count,
                [
                    "incident": incident.id, "kind": incident.kind.rawValue, "subject": incident.subject,
                    "group": incident.group ?? "", "silenced": "\(incident.isSilenced)", "summary": incident.summary,
                ])
        }
        let receivers = incidents.receivers
        guard !receivers.isEmpty else { return }
        counter("phi_notifications_sent_total", "Requests that a receiver of notifications accepted.")
        for receiver in receivers { add(receiver.sent, ["receiver": receiver.name]) }
        counter("phi_notifications_failed_total", "Attempts to notify a receiver that failed.")
        for receiver in receivers { add(receiver.failed, ["receiver": receiver.name]) }
        counter("phi_notifications_dropped_total", "Ended incidents that were not sent because too many waited.")
        for receiver in receivers { add(receiver.dropped, ["receiver": receiver.name]) }
        gauge("phi_notifications_pending", "Messages that wait for a receiver.")
        for receiver in receivers { add(receiver.pending, ["receiver": receiver.name]) }
        gauge("phi_receiver_up", "0 while the last attempt to notify a receiver has failed, else 1.")
        for receiver in receivers { add(receiver.failure == nil, ["receiver": receiver.name]) }
    }

    fileprivate mutating func addCluster(_ cluster: ClusterStatus) {
        gauge(
            "phi_cluster_joined",
            "1 while the detector takes part in the verdicts of its cluster on etcd. Only in a cluster.")
        add(cluster.scope == .cluster)
        gauge("phi_cluster_detectors", "Registered detectors of the cluster; 0 while this one cannot use etcd.")
        add(cluster.detectors)
        gauge("phi_cluster_shards", "How many of the 256 shards the detector watches. Only in a cluster.")
        add(cluster.shards)
    }

    fileprivate mutating func addProblems(_ problems: [Problem]) {
        gauge("phi_problems", "Number of present problems, up to 20 of each kind. 'phi status' describes them.")
        for kind in Problem.Kind.allCases { add(problems.count { $0.kind == kind.rawValue }, ["kind": kind.rawValue]) }
    }

    fileprivate mutating func addSecurity(_ security: SecurityStatus) {
        gauge("phi_insecure", "1 if the detector was started with --insecure, else 0.")
        add(security.insecure)
        gauge("phi_invalid_role_files", "Number of role files with an error. Their earlier lines stay in effect.")
        add(security.problems.count)
        counter("phi_access_refusals_total", "What was refused for lack of a key, a token, or a right.")
        for kind in SecurityStatus.Refusal.allCases {
            add(security.refused[kind.rawValue] ?? 0, ["kind": kind.rawValue])
        }
    }

    fileprivate mutating func addCondition(_ service: ServiceMeasurements) {
        gauge("phi_holds", "Number of holds in force. A hold delays suspicions after many nodes fell silent at once.")
        add(service.holds)
        gauge(
            "phi_detector_listening",
            "1 for the condition of the detector, 0 for the others. Only with yes does it hear its nodes in time.")
        for state in Listening.allCases { add(state == service.listening, ["state": state.rawValue]) }
        gauge(
            "phi_detector_loop_age_seconds",
            "Time since the detection loop last turned. It turns at least twice a second.")
        add(max(0, service.sinceLastTurn.nanoseconds.seconds))
        counter("phi_detector_pauses_total", "How often the detector itself was stopped or starved.")
        add(service.feed.pauses)
        counter("phi_detector_paused_seconds_total", "Duration of the pauses of the detector.")
        add(service.feed.pausedTime.nanoseconds.seconds)
        gauge("phi_queue_depth", "Events that wait to be published, and requests that wait for the detector.")
        add(service.feed.pending, ["queue": "events"])
        add(service.detector?.pendingRequests, ["queue": "requests"])
        counter("phi_limit_refusals_total", "Heartbeats, connections, and replies that a limit refused.")
        for limit in service.limits { add(limit.refused, ["limit": limit.name]) }
        gauge("phi_limit_usage_ratio", "Share of a limit that is in use.")
        for limit in service.limits {
            guard let used = limit.used, let maximum = limit.limit else { continue }
            add(Double(used) / Double(maximum), ["limit": limit.name])
        }
    }

    fileprivate mutating func addStore(_ store: FeedStatistics.Store) {
        gauge("phi_state_store_up", "1 while the state store works, 0 after it was lost. Only with a state store.")
        add(!store.isLost)
        gauge("phi_state_store_size_bytes", "Size of the files of the state store.")
        add(store.bytes)
        gauge(
            "phi_state_store_pending",
            "Lag of the state store: rows that are only in the journal, and pages of learned state that are not stored."
        )
        add(store.pendingRows, ["kind": "journal-rows"])
        add(store.pendingPages, ["kind": "learned-pages"])
    }

    fileprivate mutating func addProcess(_ process: ProcessUsage, _ http: ConnectionTable.Statistics) {
        gauge("phi_http_connections", "Number of open HTTP connections, without listeners.")
        add(http.open)
        gauge("phi_http_listeners", "Number of listeners of server-sent events, such as open pages.")
        add(http.listeners)
        counter("phi_http_refusals_total", "HTTP requests and connections that were refused or closed.")
        for reason in ConnectionTable.Refusal.allCases { add(http.refusals[reason] ?? 0, ["reason": reason.rawValue]) }
        gauge("phi_build_info", "Always 1. The label has the version of the program.")
        add(true, ["version": ProgramVersion.current])
        // The names that all client libraries of Prometheus use.
        gauge("process_start_time_seconds", "Unix time at which the process started.")
        add(process.start.seconds)
        counter("process_cpu_seconds_total", "Processor time of the process.")
        add(process.processorTime.seconds)
        gauge("process_resident_memory_bytes", "Physical memory of the process.")
        add(process.residentBytes)
        gauge("process_open_fds", "Number of open files and connections.")
        add(process.descriptors)
        gauge("process_max_fds", "Maximum number of open files and connections.")
        add(process.maxDescriptors)
    }
}
