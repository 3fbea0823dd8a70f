import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiRequests
import Testing

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications
@testable import WholeServiceTests

extension ServiceConfiguration {
    init(suspect: String, evict: String, hold: HoldRule? = nil) throws {
        self.init()
        model = .adaptive()
        policies = PolicyTable(levels: [
            try Level(name: "suspect", policy: Policy(parsing: suspect)),
            try Level(name: "evict", policy: Policy(parsing: evict)),
        ])
        suspicion.hold = hold
    }

    func asMember(_ name: String, replicas: Int) -> ServiceConfiguration {
        var own = self
        own.cluster.detector = name
        own.cluster.replicas = replicas
        return own
    }
}

extension Outcome {
    /// A message that a receiver cannot read fails the test.
    init(catching receive: () throws -> Outcome) {
        do { self = try receive() } catch {
            Issue.record(error)
            self = .accepted
        }
    }
}

/// What people and programs see of a detector. All of it is empty while the detector is down.
extension SimulatedService {
    var shards: Set<UInt8> { run?.sockets.shards ?? [] }
    var takesPart: Bool { cluster?.takesPart == true }
    var isDeaf: Bool { cluster?.part.member.hearing.isDeaf == true }
    var isSender: Bool { cluster?.part.standing.isSender == true }
    var problems: [Problem] { run?.health.problems ?? [] }
    var exitStatus: Int { problems.isEmpty && !states.values.contains(.suspected) ? 0 : 1 }

    var nodesInIncidents: Set<Set<String>> {
        Set((run?.openIncidents ?? []).filter { !$0.isSilenced }.map { Set($0.nodes) })
    }

    /// What the status and the page show.
    var states: [String: NodeStatus.State] {
        Dictionary(uniqueKeysWithValues: glances.map { ($0.identity.description, $0.state) })
    }

    var headline: Headline {
        let down = run?.alerts.alerting.view.down.keys ?? []
        let conditions = glances.map { $0.condition(downNodes: down) }
        var headline = Headline(incidents: OpenIncidents(run?.openIncidents ?? [])) { wanted in
            conditions.count { $0 == wanted }
        }
        headline.mention(problems)
        return headline
    }

    private var glances: [NodeGlance] {
        var all: [NodeGlance] = []
        var cursor: Int? = 0
        while let start = cursor, let run {
            let (page, next) = run.detection.fleet.glances(from: start, limit: 5, at: now)
            all += page
            cursor = next
        }
        return all
    }

    /// Those that the detector itself has.
    func ownLabels(of node: NodeIdentity) -> [String: String] { run?.detection.fleet.labels[node] ?? [:] }

    /// The labels of a node, and how the last runs of a job have ended.
    /// - Parameter second: The runs up to this second, and their retries, are left out.
    func details(of node: NodeAnnouncement, runsSince second: Int?) -> String {
        let labels = cluster?.part.fleet[node.identity]?.labels ?? ownLabels(of: node.identity)
        guard let state = states[node.identity.description] else { return "not shown" }
        guard state != .left else { return "left" }
        let first = Timestamp(virtual: Instant(nanoseconds: 0) + .seconds(second.map { $0 + 10 } ?? 0)).unixNanoseconds
        let job = run?.detection.fleet.detector.inspector.job(of: node.key, at: now)
        let runs = job?.runs.filter { $0.time > first }.suffix(6) ?? []
        return "\(labels) \(runs.map { "\($0.pings) \($0.status) \($0.reason)" })"
    }

    /// By node.
    func availability(from start: Instant, for time: Duration) throws -> [String: AvailabilityAnswer.Times<Double>] {
        var request = AvailabilityRequest()
        request.from = Timestamp(virtual: start)
        request.to = Timestamp(virtual: start + time)
        let inbox = ask(.availability(request))
        turn()
        let rows = try #require(try inbox.answer(AvailabilityAnswer.self)).nodes
        return Dictionary(uniqueKeysWithValues: rows.map { ("\($0.group ?? "")/\($0.node ?? "")", $0.seconds) })
    }

    /// Its own last transition of each node at each level.
    var ownVerdicts: [TransitionMessage] {
        (run?.feed.log.snapshot(since: 0, prefixes: [[]], limit: .max).events ?? []).compactMap { event in
            if case .transition(let change)? = try? EventMessage(json: event.json) { change } else { nil }
        }
    }

    /// One answer for each level, from the verdicts of its cluster.
    func isMemberAtLevels(_ node: NodeIdentity) -> [Bool] {
        guard let log = run?.feed.journal?.log else { return [] }
        return log.levels.enumerated().map { level, name in
            let last = log.lastTransition(on: FeedTopic(level: name, group: node.group, node: node.name))
            return last.flatMap { log.forMembers(state: $0.unpacked, level: level).verdict }?.isUp == true
        }
    }
}
