import HeapModule
import PhiAccrual
import PhiEvaluation

/// Nodes and their network in virtual time: what reaches the detector's host, and when. It knows nothing of a detector.
struct SimulatedWorld {
    /// What reaches the detector's host.
    struct Delivery {
        enum Content {
            /// - Parameter node: The node that it names; nil if it names none.
            case heartbeat(Heartbeat, node: Int32?)
            case closing(ClosedConnection)
            /// A heartbeat from a key that is not valid.
            case refusal(NodeKey)
            /// A request of an operator.
            case pause(NodeKey, for: Int64, endsWhenHeard: Bool)
        }
        var at: Int64
        var content: Content
    }
    /// A running program that sends heartbeats. A node that is started again is another process.
    struct Process {
        var node: Int32
        var connection: Int32
        var interval: Int64
        var announcesInterval: Bool
        /// Its sequence numbers count the intervals since then.
        var start: Int64
        var incarnation: UInt32
        /// Whether a prober asks it, also while it does not run.
        var isProbed: Bool
        var isRunning = true
        var frozenUntil = Int64.min
        /// Highest sequence number that reached the detector's host; −1 before the first.
        var delivered: Int64 = -1
    }
    struct Node {
        var fleet: Int
        /// The process that was started last; nil before the first start.
        var process: Int32?
        /// Further processes with its name. What ends the node ends them, too.
        var others: [Int32] = []
        /// When its prober is back after a restart, until it finds the node up. A prober reports a node that it never found up.
        var proberStart: Int64?
        var refusedUntil = Int64.min
    }
    enum Task {
        case start(node: Int32)
        case send(process: Int32)
        case deliver(process: Int32, sequence: UInt32, sent: Int64, report: Heartbeat.Report)
        case close(connection: Int32)
        case begin(fault: Int)
        case hit(node: Int32, fault: Int)
        case restart(node: Int32, incarnation: UInt32, fault: Int?)
        case forge(Int)
        case change(Network)
    }
    private struct ScheduledTask: Comparable {
        var at: Int64
        /// Tasks of one instant run in the order in which they were scheduled.
        var number: UInt32
        var task: Task
        static func < (a: Self, b: Self) -> Bool { a.at == b.at ? a.number < b.number : a.at < b.at }
        static func == (a: Self, b: Self) -> Bool { a.at == b.at && a.number == b.number }
    }

    /// Names of all nodes, also of those that start later.
    var identities: [NodeIdentity] = []
    /// What really happened.
    var truth = VerdictEvaluation()
    private(set) var heartbeatCount = 0

    let scenario: Scenario
    var network: Network
    var random: SplitMix64
    private var tasks = Heap<ScheduledTask>()
    private var taskCount: UInt32 = 0
    var nodes: [Node] = []
    var processes: [Process] = []
    var connections: [SimulatedConnection] = []
    private var relays: [String: Int32] = [:]
    /// Cuts that are known in advance, since a packet that is sent now may get through only after one has begun.
    private var cuts: [(nodes: Set<Int32>, cut: SimulatedConnection.Cut)] = []

    /// Unix time at which every simulation begins, in seconds.
    private static let epoch: Int64 = 1_700_000_000

    init(_ scenario: Scenario, seed: UInt64) throws(InvalidScenario) {
        self.scenario = scenario
        network = scenario.network
        random = SplitMix64(seed: seed)
        for (fleet, settings) in scenario.fleets.enumerated() {
            for number in 0..<settings.count {
                let name = "\(settings.group)-\(nodes.count + 1)"
                guard let identity = try? NodeIdentity(group: settings.group, name: name) else {
                    throw InvalidScenario(file: settings.group, line: nil, reason: "the name of the group is too long")
                }
                let start =
                    settings.start.map { scenario.learning + $0 + Int64(number) * settings.apart }
                    ?? Int64.random(in: 0..<settings.interval, using: &random)
                schedule(.start(node: Int32(nodes.count)), at: start)
                identities.append(identity)
                nodes.append(Node(fleet: fleet))
            }
        }
        for (index, fault) in scenario.faults.enumerated() {
            let start = scenario.learning + fault.at
            guard case .cut(let length, let direction) = fault.kind else {
                schedule(.begin(fault: index), at: start)
                continue
            }
            // The nodes of a relay share its connection.
            let drawn = draw(fault, from: nodes.indices.map(Int32.init))
            let relays = Set(drawn.compactMap { scenario.fleets[nodes[Int($0)].fleet].relay })
            let hit =
                drawn
                + nodes.indices.map(Int32.init).filter { node in
                    scenario.fleets[nodes[Int(node)].fleet].relay.map(relays.contains) ?? false
                }
            let time = start..<start.addingSaturated(length)
            cuts.append((Set(hit), SimulatedConnection.Cut(time: time, direction: direction)))
            let unheard = start..<time.upperBound.addingSaturated(SimulatedConnection.longestAbsence)
            for node in Set(hit) { truth.cut(Int(node), in: unheard) }
        }
        for change in scenario.networkChanges {
            schedule(.change(change.network), at: scenario.learning + change.at)
        }
        for index in scenario.forgeries.indices {
            schedule(.forge(index), at: scenario.learning + scenario.forgeries[index].at)
        }
    }

    func isExpected(_ node: Int32) -> Bool { scenario.fleets[nodes[Int(node)].fleet].joinWithin != nil }

    /// The nodes that a detector is configured to expect.
    var expected: [NodeKey: NodeIdentity] {
        Dictionary(
            uniqueKeysWithValues: nodes.indices.map(Int32.init).filter(isExpected).map {
                (key(of: $0), identities[Int($0)])
            })
    }

    func key(of node: Int32) -> NodeKey {
        // Spread over all values, as the hashes are that real nodes use.
        var key = SplitMix64(seed: UInt64(node))
        return NodeKey(rawValue: key.next())
    }

    /// Runs until something reaches the detector's host, but not beyond `end`.
    mutating func next(until end: Int64) -> Delivery? {
        while let first = tasks.min, first.at <= end {
            let task = tasks.removeMin()
            if let content = run(task.task, at: task.at) { return Delivery(at: task.at, content: content) }
        }
        return nil
    }

    mutating func schedule(_ task: Task, at instant: Int64) {
        tasks.insert(ScheduledTask(at: instant, number: taskCount, task: task))
        taskCount &+= 1
    }

    private mutating func run(_ task: Task, at now: Int64) -> Delivery.Content? {
        switch task {
        case .start(let node): start(node, at: now, incarnation: Self.incarnation(at: now))
        case .send(let process): send(process, at: now)
        case .deliver(let process, let sequence, let sent, let report):
            heartbeatCount += 1
            let node = processes[Int(process)].node
            guard now >= nodes[Int(node)].refusedUntil else { return .refusal(key(of: node)) }
            processes[Int(process)].delivered = max(processes[Int(process)].delivered, Int64(sequence))
            return .heartbeat(heartbeat(of: Int(process), sequence, sent: sent, report), node: node)
        case .close(let connection): return closing(of: Int(connection))
        case .begin(let fault): begin(fault, at: now)
        case .hit(let node, let fault):
            if case .pause(let time, let endsWhenHeard) = scenario.faults[fault].kind {
                return .pause(key(of: node), for: time, endsWhenHeard: endsWhenHeard)
            }
            hit(node, fault, at: now)
        case .restart(let node, let incarnation, let fault):
            start(node, at: now, incarnation: incarnation)
            if let fault, case .crashLoop(let up, _, let length) = scenario.faults[fault].kind,
                now < (scenario.learning + scenario.faults[fault].at).addingSaturated(length ?? .max)
            {
                schedule(.hit(node: node, fault: fault), at: now + up)
            }
        case .forge(let index): return forge(index, at: now)
        case .change(let network): self.network = network
        }
        return nil
    }

    // MARK: Processes

    static func incarnation(at now: Int64) -> UInt32 { UInt32(clamping: epoch + now / 1_000_000_000) }

    private mutating func start(_ node: Int32, at now: Int64, incarnation: UInt32) {
        nodes[Int(node)].process = addProcess(of: node, at: now, incarnation: incarnation)
        truth.start(Int(node), at: now)
    }

    mutating func addProcess(of node: Int32, at now: Int64, incarnation: UInt32) -> Int32 {
        let fleet = scenario.fleets[nodes[Int(node)].fleet]
        let connection = connection(of: node, relay: fleet.relay, at: now)
        let process = Int32(processes.count)
        processes.append(
            Process(
                node: node, connection: connection, interval: fleet.interval,
                announcesInterval: fleet.announcesInterval,
                start: fleet.isProbed ? -Int64(key(of: node).rawValue % UInt64(fleet.interval)) : now,
                incarnation: fleet.isProbed ? 0 : incarnation, isProbed: fleet.isProbed))
        connections[Int(connection)].processes.append(process)
        schedule(.send(process: process), at: now)
        return process
    }

    private mutating func connection(of node: Int32, relay: String?, at now: Int64) -> Int32 {
        if let relay, let known = relays[relay] { return known }
        let number = Int32(connections.count)
        var connection = SimulatedConnection(at: now, isShared: relay != nil, network: network)
        for (hit, cut) in cuts where hit.contains(node) {
            connection.cut(cut)
        }
        connections.append(connection)
        if let relay { relays[relay] = number }
        return number
    }

    private mutating func send(_ index: Int32, at now: Int64) {
        let process = processes[Int(index)]
        let node = nodes[Int(process.node)]
        let isProbed = process.isProbed && node.process == index
        guard process.isRunning || isProbed else { return }
        let silentUntil = isProbed ? node.proberStart ?? .min : process.frozenUntil
        if silentUntil > now {
            if silentUntil < .max { schedule(.send(process: index), at: silentUntil) }
            return
        }
        let slot = (now - process.start) / process.interval
        if process.isRunning, process.frozenUntil <= now {
            if isProbed { nodes[Int(process.node)].proberStart = nil }
            transmit(index, UInt32(truncatingIfNeeded: slot), at: now)
        } else if node.proberStart != nil {
            transmitLast(index, .failed, at: now)
        }
        schedule(.send(process: index), at: process.start + (slot + 1) * process.interval)
    }

    /// Sends a goodbye or a report, which has the number of the next heartbeat.
    mutating func transmitLast(_ process: Int32, _ report: Heartbeat.Report, at now: Int64) {
        let slot = (now - processes[Int(process)].start) / processes[Int(process)].interval
        transmit(process, UInt32(truncatingIfNeeded: slot + 1), report, at: now)
    }

    private mutating func transmit(
        _ process: Int32, _ sequence: UInt32, _ report: Heartbeat.Report = .alive, at now: Int64
    ) {
        let connection = Int(processes[Int(process)].connection)
        let delivery = Task.deliver(process: process, sequence: sequence, sent: now, report: report)
        if network.reordering > 0, Double.random(in: 0..<1, using: &random) < network.reordering,
            !connections[connection].isCut(at: now, by: .toDetector)
        {
            return schedule(delivery, at: now + 2 * SimulatedConnection.delay(network, random: &random))
        }
        guard var arrival = connections[connection].arrival(of: now, network: network, random: &random) else { return }
        if let storage = connections[connection].storage, storage.contains(arrival) { arrival = storage.upperBound }
        schedule(delivery, at: Self.delivered(arrival, in: network))
        if network.duplicates > 0, Double.random(in: 0..<1, using: &random) < network.duplicates {
            schedule(
                delivery, at: Self.delivered(arrival, in: network) + SimulatedConnection.delay(network, random: &random)
            )
        }
    }

    /// When a gateway delivers what reached it.
    private static func delivered(_ arrival: Int64, in network: Network) -> Int64 {
        network.batch > 0 ? (arrival + network.batch - 1) / network.batch * network.batch : arrival
    }

    private func heartbeat(of index: Int, _ sequence: UInt32, sent: Int64, _ report: Heartbeat.Report) -> Heartbeat {
        let process = processes[index]
        var heartbeat = Heartbeat(
            key: key(of: process.node), incarnation: process.incarnation, sequence: sequence, sent: sent,
            announcedInterval: process.announcesInterval ? process.interval : 0)
        heartbeat.report = report
        return heartbeat
    }

}
