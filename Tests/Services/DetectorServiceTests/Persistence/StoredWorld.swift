import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService

/// What nodes, jobs, and operators do. Only reports change verdicts here, so no result depends on how long a detector was away.
enum WorldStep {
    case heartbeats(node: Int, Heartbeat.Report, incarnation: UInt32, sequence: UInt32, labels: [String: String])
    case ping(job: Int, Ping.Report, labels: [String: String])
    case request(DetectorRequest)

    static let names = ["web/n0", "web/n1", "web/n2", "jobs/j0", "jobs/j1"]

    static func identity(_ name: String) throws -> NodeIdentity { try NodeIdentity(writtenAs: name) }
}

/// Draws steps. A node has other labels only in a new life, or not at all, as real senders do.
struct StepGenerator {
    private var incarnations: [UInt32] = [100, 100, 100]
    private var sequence: UInt32 = 0

    mutating func next(using random: inout SplitMix64) throws -> WorldStep {
        func pick<Value>(_ values: [Value]) -> Value { values[.random(in: values.indices, using: &random)] }
        let labels: [String: String] = pick([[:], ["team": "db"], ["team": "db"], ["team": "web", "zone": "ü"]])
        let node = try WorldStep.identity(pick(WorldStep.names))
        let team = NodeTarget.all(try NodeSelection(groups: [], nodes: [], labels: ["team=db"]))
        let target = pick([NodeTarget.node(node), .node(node), team])
        switch pick(Array(0..<14)) {
        case 0..<5:
            let number = pick([0, 1, 2])
            sequence += 4
            incarnations[number] += 1
            let report = pick([Heartbeat.Report.alive, .alive, .failed, .leaving])
            return .heartbeats(
                node: number, report, incarnation: incarnations[number], sequence: sequence, labels: labels)
        case 5..<9: return .ping(job: pick([3, 4]), pick([.alive, .failed, .failed, .started]), labels: labels)
        case 9, 10: return .request(.pause(try PauseRequest(target, for: .seconds(3000), reason: "r\(sequence)")))
        case 11: return .request(pick([.resume(target), .forget(target)]))
        case 12: return .request(.forget(.node(node)))
        default:
            let policy: Policy? = pick([nil, try Policy(parsing: "timeout=50m"), try Policy(parsing: "timeout=55m")])
            let scope = pick([PolicyScope.everyone, .group("web"), .node(node)])
            return .request(.tune(TuneRequest(level: "suspect", policy: policy, scope: scope)))
        }
    }
}

/// A real service in virtual time, to which steps happen.
final class StoredWorld {
    /// What the detector shows, by the name of the node.
    struct View: Equatable {
        var verdicts: [String: [String?]] = [:]
        var labels: [String: [String: String]] = [:]
        var pauses: [String: String] = [:]
        var tunings: Set<String> = []
    }

    let stage: VirtualStage
    private var connection: VirtualStage.Connection?
    private var client: ControlClient?

    var service: DetectorService { stage.stage.service }

    init(state: String?) throws {
        let levels = try [("suspect", "timeout=1h"), ("evict", "timeout=2h")].map {
            try Level(name: $0, policy: Policy(parsing: $1))
        }
        stage = try VirtualStage { configuration in
            configuration.state = state
            configuration.policies = PolicyTable(levels: levels)
            configuration.stated.joinWithin = .seconds(86_400)
            configuration.suspicion.onClose = .never
            configuration.incidents.after = .seconds(86_400)
            // So that events reach the history.
            configuration.limits.events = 10
        }
    }

    func restart(meanwhile action: () throws -> Void = {}) throws {
        client = nil
        try stage.restart {
            connection = nil
            try action()
        }
    }

    func ask<Answer: Codable & Sendable>(_ request: ControlRequest) throws -> Answer {
        if client == nil { client = try ControlClient(endpoint: stage.stage.control) }
        let answer: Answer? = try client?.request(ControlFrame(request), within: testTimeout)
        return try #require(answer)
    }

    /// - Returns: The answer to a request; nil if it was refused, or the step is no request.
    @discardableResult
    func perform(_ step: WorldStep) async throws -> JSONValue? {
        var answer: JSONValue?
        switch step {
        case .heartbeats(let number, let report, let incarnation, let sequence, let labels):
            let node = try NodeAnnouncement(identity: WorldStep.identity(WorldStep.names[number]), labels: labels)
            let connection = try connection ?? stage.connect()
            self.connection = connection
            for count in 0..<UInt32(report == .alive ? 3 : 4) {
                var heartbeat = Heartbeat(
                    key: node.key, incarnation: incarnation, sequence: sequence + count,
                    announcedInterval: 600_000_000_000)
                if count == 3 { heartbeat.report = report }
                try stage.send(heartbeat, of: node, through: connection)
                try stage.run(for: .milliseconds(5))
            }
        case .ping(let number, let report, let labels):
            let job = try NodeAnnouncement(identity: WorldStep.identity(WorldStep.names[number]), labels: labels)
            _ = await service.monitor.send(Ping(report, of: job, interval: 86_400_000_000_000, reason: "exit 1"))
        case .request(let request):
            do { answer = try ask(.detector(request)) as JSONValue } catch is ControlError {}
        }
        try stage.run(for: .milliseconds(60))
        return answer
    }

    func view() throws -> View {
        var view = View()
        let answer: NodesAnswer = try ask(.detector(.nodes(from: 0, limit: 100)))
        for node in answer.nodes {
            let name = "\(node.group ?? "")/\(node.node ?? "")"
            view.verdicts[name] = ["suspect", "evict"].map { node.levels[$0]?.verdict ?? node.levels[$0]?.state }
            view.labels[name] = node.labels
            view.pauses[name] = node.pause?.reason
        }
        let policies: PoliciesAnswer = try ask(.detector(.policies(of: nil)))
        view.tunings = Set(policies.overrides.map { "\($0.origin): \($0.policy)" })
        return view
    }

    /// The nodes and labels that a new subscriber gets at the first level.
    func snapshot() async throws -> [String: Verdict] {
        let page = try #require(await service.monitor.events(EventQuery(.snapshot, since: 0, epoch: nil, limit: 100)))
            .get()
        let transitions = try page.events.map { try EventMessage($0) }.transitions.filter { $0.level == "suspect" }
        return Dictionary(uniqueKeysWithValues: transitions.map { ("\($0.group)/\($0.node)", $0.to) })
    }

    /// For how many seconds each node was watched in a period.
    func watchedSeconds(from start: Timestamp, to end: Timestamp) throws -> [String: Double] {
        var request = AvailabilityRequest()
        request.from = start
        request.to = end
        let answer: AvailabilityAnswer = try ask(.availability(request))
        let rows = answer.nodes.map { row in
            let seconds = row.seconds
            return (
                "\(row.group ?? "")/\(row.node ?? "")",
                seconds.trusted + seconds.suspected + seconds.paused + seconds.left + seconds.unknown
            )
        }
        return Dictionary(uniqueKeysWithValues: rows)
    }

    var time: Timestamp { Timestamp(unixNanoseconds: stage.clocks.wall()) }
}
