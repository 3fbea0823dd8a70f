import PhiAccrual
import PhiClient
import PhiDetectorCluster
import PhiDetectorService
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiPlatform
import PhiRequests
import Synchronization

/// Asks detectors, every few seconds, for what incidents need and their feeds lack.
package final class DetectorPoller: Sendable {
    /// What one round of requests has found.
    package struct Answers: Sendable {
        /// In the order of the detectors; nil if none answered.
        var levels: [String]?
        /// By detector. Nil for one that did not answer, or is too old to have a scope.
        var scopes: [String?] = []
        /// Nil if they were not asked for.
        var pauses: [NodeIdentity: Incident.Pause]?
        /// Nil if no detector answered.
        var alertPauses: [AlertPause]?
        /// By group, the nodes that a quorum hears but does not trust yet; nil if they were not asked for.
        var learning: [String: Int]?
        /// The nodes that all detectors that answered have dropped while they were down; nil if they were not asked for.
        var dropped: [DroppedNode]?
        /// The present labels of the suspected and the paused nodes; nil if they were not asked for.
        var labels: [NodeIdentity: [String: String]]?
        /// The carriers that as many detectors find silent as make a verdict; nil if fewer have answered that.
        var silentCarriers: [Carrier]?
        /// For each limit, which nodes it keeps so many detectors from watching that no verdict is possible; nil if none answered.
        var unwatched: [ServiceLimit: String]?
        /// The events that were requested with `requestEvents`.
        var missedEvents: [EventMessage] = []
    }
    private struct Wishes {
        var needsPauses = true
        var needsLabels = true
        var needsDropped = true
        var needsLearning = false
        /// By detector, the time since which its events are wanted.
        var eventsSince: [Int: Timestamp] = [:]
        var isStopped = false
    }

    /// The clocks of the subscriber and the detectors may differ.
    private static let clockMargin: Int64 = 60_000_000_000  // ns
    private static let maxMissedEvents = 100_000

    private let detectors: [VantagePoint]
    /// The feed of one detector has pauses and learning nodes. That of a quorum has neither.
    private let quorum: Quorum?
    private let feed: VerdictFeed
    private let wishes = Mutex(Wishes())

    package init(_ feed: VerdictFeed) {
        self.feed = feed
        detectors = feed.detectors
        quorum = if case .quorum(let quorum) = feed { quorum } else { nil }
    }

    /// - Parameter deliver: It is called on the poller's own thread.
    package func start(deliver: @escaping @Sendable (Answers) -> Void) throws {
        _ = try SocketThread(name: "phi-ask") { [self] in
            var stored: ClusterPauses?
            if case .cluster(let name, let etcd) = feed { stored = try? ClusterPauses(cluster: name, etcd: etcd) }
            while !wishes.withLock({ $0.isStopped }) {
                let answers = feed.clusterName == nil ? poll() : pollCluster(stored)
                deliver(answers)
                sleep(answers.alertPauses == nil ? 1 : 3)
            }
        }
    }

    /// The feed of a cluster has all else.
    /// - Parameter stored: Nil if the cluster is read through its detectors.
    private func pollCluster(_ stored: ClusterPauses?) -> Answers {
        if let stored { return Answers(alertPauses: try? stored.read().ofAlerts) }
        for endpoint in feed.controls {
            do {
                var client = try ControlClient(endpoint: endpoint)
                return Answers(alertPauses: try client.status(within: .seconds(2)).alertPauses ?? [])
            } catch {
                // The detectors share their pauses, so the next one will do.
            }
        }
        return Answers()
    }

    package func stop() { wishes.withLock { $0.isStopped = true } }

    /// Asks again for what the feed's state lacks: the pauses, the present labels, and the dropped nodes.
    package func requestState() {
        wishes.withLock { wishes in
            wishes.needsPauses = true
            wishes.needsLabels = true
            wishes.needsDropped = true
        }
    }

    package func setNeedsLearning(_ isNeeded: Bool) { wishes.withLock { $0.needsLearning = isNeeded } }

    /// Asks each detector for the goodbyes and the forgotten nodes in its history, until it has answered.
    package func requestEvents(since time: Timestamp) {
        wishes.withLock { wishes in
            for index in detectors.indices { wishes.eventsSince[index] = min(time, wishes.eventsSince[index] ?? time) }
        }
    }

    private func poll() -> Answers {
        let wanted = wishes.withLock { wishes in
            defer {
                wishes.needsPauses = quorum != nil
                wishes.needsLabels = false
                wishes.needsDropped = false
            }
            return wishes
        }
        var answers = Answers(scopes: detectors.map { _ in nil })
        var hearing: [NodeIdentity: Int] = [:]
        var pauses: [[NodeIdentity: Incident.Pause]] = []
        var dropped: [[DroppedNode]] = []
        var carriers: [[Carrier]] = []
        var alertPauses: [[AlertPause]] = []
        var limits: [[StatusAnswer.LimitStatus]] = []
        for (index, detector) in detectors.enumerated() {
            do {
                var client = try ControlClient(endpoint: detector.control)
                let status = try client.status(within: .seconds(2))
                answers.levels = answers.levels ?? status.levels.map(\.name)
                answers.scopes[index] = status.alertScope
                alertPauses.append(status.alertPauses ?? [])
                limits.append(status.limits ?? [])
                if let silent = status.silentCarriers { carriers.append(silent) }
                let needsLabels = wanted.needsLabels && answers.labels == nil
                let paused = wanted.needsPauses || needsLabels ? try Self.nodes(in: .paused, at: &client) : []
                if wanted.needsPauses { pauses.append(Self.pauses(of: paused)) }
                if needsLabels {
                    answers.labels = Self.labels(of: try Self.nodes(in: .suspected, at: &client) + paused)
                }
                if wanted.needsDropped { dropped.append(try Self.droppedNodes(status, at: &client)) }
                if wanted.needsLearning, quorum != nil {
                    for (node, _) in try Self.nodes(in: .learning, at: &client) { hearing[node, default: 0] += 1 }
                }
                guard let since = wanted.eventsSince[index] else { continue }
                answers.missedEvents += try Self.endsOfNodes(since: since, at: &client)
                wishes.withLock { if $0.eventsSince[index] == since { $0.eventsSince[index] = nil } }
            } catch {
                // The feed reports a detector that is away. This one is asked again in the next round.
            }
        }
        answers.silentCarriers = Self.carriers(inAtLeast: quorum?.required ?? 1, of: carriers)
        if !limits.isEmpty { answers.unwatched = Self.unwatched(in: limits, required: quorum?.required ?? 1) }
        if !alertPauses.isEmpty { answers.alertPauses = Self.ofMajority(alertPauses) }
        if !pauses.isEmpty { answers.pauses = Self.ofMajority(pauses) }
        if wanted.needsPauses, answers.pauses == nil { wishes.withLock { $0.needsPauses = true } }
        if wanted.needsLabels, answers.labels == nil { wishes.withLock { $0.needsLabels = true } }
        // As many detectors as make a verdict are enough. One that stays away must not hide a dead node.
        if dropped.count >= quorum?.required ?? 1 {
            answers.dropped = Self.common(dropped)
        } else if wanted.needsDropped {
            wishes.withLock { $0.needsDropped = true }
        }
        if let quorum, wanted.needsLearning, answers.levels != nil {
            let learning = hearing.filter { $0.value >= quorum.required }.keys
            answers.learning = Dictionary(learning.map { ($0.group, 1) }, uniquingKeysWith: +)
        }
        return answers
    }

    /// The pauses that most of the detectors that answered have. One that has missed `phi resume` must not hide a dead node.
    private static func ofMajority(_ lists: [[NodeIdentity: Incident.Pause]]) -> [NodeIdentity: Incident.Pause] {
        Dictionary(grouping: lists.joined(), by: \.key).compactMapValues { versions in
            versions.map(\.value).sorted { $0.until > $1.until }.dropFirst(lists.count / 2).first
        }
    }

    private static func ofMajority(_ lists: [[AlertPause]]) -> [AlertPause] {
        let targets = lists.map { Set($0.map(\.target)) }
        return lists.joined().filter { pause in 2 * targets.count { $0.contains(pause.target) } > lists.count }
    }

    /// - Parameter required: How many detectors make a verdict.
    private static func unwatched(in lists: [[StatusAnswer.LimitStatus]], required: Int) -> [ServiceLimit: String] {
        guard lists.count(where: { $0.allSatisfy { $0.unwatched == nil } }) < required else { return [:] }
        var summaries: [ServiceLimit: String] = [:]
        for status in lists.joined() {
            if let limit = ServiceLimit(rawValue: status.name), summaries[limit] == nil {
                summaries[limit] = status.unwatched
            }
        }
        return summaries
    }

    private static func carriers(inAtLeast required: Int, of lists: [[Carrier]]) -> [Carrier]? {
        guard lists.count >= required else { return nil }
        return Dictionary(grouping: lists.joined(), by: \.self).filter { $0.value.count >= required }.keys.sorted()
    }

    private static func labels(of found: [(NodeIdentity, NodesAnswer.Node)]) -> [NodeIdentity: [String: String]] {
        // A detector knows no labels of a node that it has never heard.
        return Dictionary(found.map { ($0, $1.labels) }) { $1 }.filter { !$0.value.isEmpty }
    }

    private static func droppedNodes(_ status: StatusAnswer, at client: inout ControlClient) throws -> [DroppedNode] {
        guard status.openIncidents ?? 0 > 0 else { return [] }
        let answer: IncidentsAnswer = try client.request(ControlFrame(.incidents), within: .seconds(5))
        return answer.dropped ?? []
    }

    /// The nodes that are in all lists, each with its longest pause. An operator may forget or pause a node at any one detector.
    private static func common(_ lists: [[DroppedNode]]) -> [DroppedNode] {
        let byName = Dictionary(grouping: lists.joined()) { [$0.group, $0.node] }
        return byName.values.filter { $0.count == lists.count }.compactMap { versions in
            versions.max { $0.pausedUntil?.unixNanoseconds ?? .min < $1.pausedUntil?.unixNanoseconds ?? .min }
        }
    }

    private static func pauses(of paused: [(NodeIdentity, NodesAnswer.Node)]) -> [NodeIdentity: Incident.Pause] {
        var pauses: [NodeIdentity: Incident.Pause] = [:]
        for (identity, node) in paused {
            guard let pause = node.pause else { continue }
            let end = WallClock.now.addingSaturated(Int64(saturating: pause.secondsLeft * 1e9))
            pauses[identity] = Incident.Pause(until: Timestamp(unixNanoseconds: end), reason: pause.reason)
        }
        return pauses
    }

    private static func nodes(in state: NodeStatus.State, at client: inout ControlClient) throws -> [(
        NodeIdentity, NodesAnswer.Node
    )] {
        var found: [(NodeIdentity, NodesAnswer.Node)] = []
        var cursor: Int? = 0
        while let start = cursor {
            var request = ControlFrame(.detector(.nodes(from: start, limit: ControlRequest.pageLimit)))
            request.state = state.rawValue
            let page: NodesAnswer = try client.request(request, within: .seconds(5))
            for node in page.nodes {
                if let identity = try? NodeIdentity(group: node.group ?? "", name: node.node ?? "") {
                    found.append((identity, node))
                }
            }
            cursor = page.cursor.flatMap { $0 > start ? $0 : nil }
        }
        return found
    }

    private static func endsOfNodes(since time: Timestamp, at client: inout ControlClient) throws -> [EventMessage] {
        var request = HistoryRequest(
            from: Timestamp(unixNanoseconds: time.unixNanoseconds.subtractingSaturated(clockMargin)),
            to: Timestamp(unixNanoseconds: WallClock.now.addingSaturated(clockMargin)))
        var found: [EventMessage] = []
        while found.count < maxMissedEvents {
            let page: HistoryAnswer<EventMessage> = try client.request(
                ControlFrame(.history(request)), within: .seconds(30))
            found += page.entries.compactMap(\.event).filter { event in
                guard case .transition(let transition) = event else { return event.amendsVerdicts }
                return transition.to == .left || transition.to == .forgotten
            }
            guard let next = page.next, next.from != request.from || next.cursor != request.cursor else { break }
            request.from = next.from
            request.cursor = next.cursor
        }
        return found
    }
}
