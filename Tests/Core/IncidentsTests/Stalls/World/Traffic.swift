import PhiAccrual
import PhiEvents

/// What reaches the detector in a story, in steps of a quarter of a second.
struct Traffic {
    struct Step {
        /// They arrive at the beginning of the step.
        var heartbeats: [Heartbeat] = []
        var isRelayActive = false
        /// They arrive after the heartbeats, each at its own time.
        var inputs: [DetectorInput] = []
    }
    static let stepsPerSecond = 4.0

    private(set) var steps: [Step]

    init(_ story: Story) {
        steps = Array(repeating: Step(), count: Self.step(at: story.end) + 1)
        let absences = story.absences
        for node in WorldNode.all { addLives(of: node, absences.filter { $0.node == node }, until: story.end) }
        addClosings(of: absences)
        addPauses(of: absences)
        addRelay(of: absences)
        for index in steps.indices where steps[index].inputs.count > 1 {
            steps[index].inputs.sort { $0.instant?.worldTime ?? 0 < $1.instant?.worldTime ?? 0 }
        }
    }

    private static func step(at time: Double) -> Int { Int(time * stepsPerSecond) }

    private mutating func add(_ input: DetectorInput, at time: Double) {
        steps[Self.step(at: time)].inputs.append(input)
    }

    private mutating func addLives(of node: WorldNode, _ absences: [Absence], until end: Double) {
        let interval = node.interval
        var heartbeat = Heartbeat(key: node.key, incarnation: 1, sequence: 0, announcedInterval: Int64(interval * 1e9))
        var time = 0.0
        for absence in absences {
            for time in stride(from: time, to: absence.start, by: interval) { send(&heartbeat, of: node, at: time) }
            send(&heartbeat, of: node, at: absence.start)
            for report in absence.reports { reportFailure(&heartbeat, of: node, at: report) }
            if absence.endsInNewLife {
                heartbeat.incarnation += 1
                heartbeat.sequence = 0
            }
            time = absence.end
        }
        for time in stride(from: time, through: end, by: interval) { send(&heartbeat, of: node, at: time) }
    }

    private mutating func send(_ heartbeat: inout Heartbeat, of node: WorldNode, at time: Double) {
        heartbeat.sequence += 1
        switch node.role {
        case .job: return ping(.succeeded, of: node, at: time)
        case .behindRelay: steps[Self.step(at: time)].isRelayActive = true
        default: break
        }
        steps[Self.step(at: time)].heartbeats.append(heartbeat)
    }

    private mutating func reportFailure(_ heartbeat: inout Heartbeat, of node: WorldNode, at time: Double) {
        guard node.role != .job else { return ping(.failed, of: node, at: time) }
        heartbeat.sequence += 1
        var report = heartbeat
        report.report = .failed
        add(.heartbeats([report], at: Instant(worldTime: time)), at: time)
    }

    private mutating func ping(_ report: JobPing.Report, of node: WorldNode, at time: Double) {
        var details = PingDetails()
        details.terms.every = Int64(node.interval * 1e9)
        details.terms.grace = Int64(WorldNode.graceOfJobs * 1e9)
        // The service publishes a further failed run only if its reason is new.
        if report == .failed { details.reason = "no space left at \(time)" }
        add(.ping(JobPing(report, of: node.key, details), at: Instant(worldTime: time)), at: time)
    }

    private mutating func addClosings(of absences: [Absence]) {
        var sharedConnections: [Double: ClosedConnection] = [:]
        for absence in absences {
            guard let closing = absence.closing else { continue }
            let peer = absence.node.address.utf8.reduce(UInt64(0)) { $0 &* 256 &+ UInt64($1) }
            switch closing.connection {
            case .own:
                let connection = ClosedConnection(nodes: [absence.node.key], peer: peer)
                add(.closing(connection, at: Instant(worldTime: closing.at)), at: closing.at)
            case .shared:
                let empty = ClosedConnection(nodes: [], isShared: true, peer: peer)
                sharedConnections[closing.at, default: empty].nodes.append(absence.node.key)
            }
        }
        for (time, connection) in sharedConnections {
            add(.closing(connection, at: Instant(worldTime: time)), at: time)
        }
    }

    private mutating func addPauses(of absences: [Absence]) {
        for absence in absences {
            guard let pause = absence.pause else { continue }
            let start = Instant(worldTime: pause.lowerBound)
            let end = Instant(worldTime: pause.upperBound)
            add(.pause(absence.node.key, until: end, reason: "", at: start), at: pause.lowerBound)
        }
    }

    /// In every second outage the relay is killed, and later connects anew. In the others, its link is cut.
    private mutating func addRelay(of absences: [Absence]) {
        let keys = WorldNode.all(.behindRelay).map(\.key)
        let relay = Carrier(keyName: nil, address: WorldNode.all(.behindRelay)[0].address)
        var connection = CarrierConnection(id: Self.firstRelayConnection, carrier: relay, since: Instant(worldTime: 0))
        add(.carrier(.carried(keys, by: connection), at: connection.since), at: 0)
        let outages = Set(absences.compactMap(\.commonCause)).filter { $0.kind == .relay }
        for outage in outages.sorted(by: { $0.start < $1.start }) where Int(outage.start).isMultiple(of: 2) {
            let death = outage.start + 0.85
            add(.closing(ClosedConnection(nodes: keys, isShared: true), at: Instant(worldTime: death)), at: death)
            add(.carrier(.closed(connection.id), at: Instant(worldTime: death)), at: death)
            let rebirth = outage.repair.lowerBound - 0.01
            connection = CarrierConnection(id: connection.id + 1, carrier: relay, since: Instant(worldTime: rebirth))
            add(.carrier(.carried(keys, by: connection), at: connection.since), at: rebirth)
        }
    }

    static let firstRelayConnection: UInt64 = 1
}

extension Instant {
    /// The instant so many seconds after the world began.
    init(worldTime: Double) { self.init(nanoseconds: Int64((worldTime * 1e9).rounded())) }

    var worldTime: Double { Double(nanoseconds) / 1e9 }
    /// The wall clock at this instant, as `Watch` has it.
    var wallTime: Timestamp { Timestamp(unixNanoseconds: 1_800_000_000_000_000_000 + nanoseconds) }
}
