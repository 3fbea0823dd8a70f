import HeapModule
import PhiAccrual
import PhiEvaluation
import PhiEvents
import PhiGossip

/// Agents that gossip in virtual time, some of them or all with the real detector.
///
/// Equal settings and calls give equal results. Times are nanoseconds since the beginning.
package struct GossipCluster {
    private enum Task {
        case step(Int32, life: UInt32)
        case deliver(GossipMessage, to: Int32)
    }
    private struct ScheduledTask: Comparable {
        var at: Int64
        var number: UInt32
        var task: Task
        static func < (a: Self, b: Self) -> Bool { a.at == b.at ? a.number < b.number : a.at < b.at }
        static func == (a: Self, b: Self) -> Bool { a.at == b.at && a.number == b.number }
    }
    private struct State {
        var isRunning = false
        /// How often it was started.
        var life: UInt32 = 0
        var endedAt: Int64 = 0
        var saved: (members: SavedMembers, revision: Int, at: Int64)?
        var paused: Range<Int64> = 0..<0
        /// Agents on different sides do not reach each other.
        var side: UInt8 = 0
    }

    package private(set) var now: Int64 = 0
    /// What the agents sent.
    package private(set) var bytes = 0
    package private(set) var messages = 0
    /// Newer counters that agents learned of.
    package private(set) var arrivals = 0
    package private(set) var agents: [GossipAgent] = []
    /// Those of the first agents. The others run the protocol alone.
    package private(set) var observers: [GossipObserver] = []
    /// Which agents were up, and when.
    package private(set) var truth = VerdictEvaluation()
    package var network: GossipNetwork
    /// Called for each newer counter that an agent learns.
    package var onArrival: ((_ agent: Int, GossipEffects.Arrival, _ at: Int64) -> Void)?

    /// How an agent starts.
    package struct Start {
        package var seeds: [Int]
        /// Whether it has a state folder, and continues from what it last saved there.
        package var keepsState = false

        package init(seeds: [Int]) { self.seeds = seeds }
    }

    private let configuration: GossipAgent.Configuration
    private let peers: [GossipPeer]
    private let directory: GossipDirectory
    private var states: [State] = []
    private var tasks = Heap<ScheduledTask>()
    private var taskCount: UInt32 = 0
    private var random: SplitMix64
    private var effects = GossipEffects()
    /// The civil time at the beginning, in nanoseconds.
    private static var epoch: Int64 { 1_700_000_000_000_000_000 }

    /// - Parameters:
    ///   - size: Number of agents, with those that start later.
    ///   - detectors: How many of them have a detector.
    package init(
        of size: Int, _ configuration: GossipAgent.Configuration, detectors: Int,
        watching: Detector.Configuration, network: GossipNetwork = GossipNetwork(), seed: UInt64
    ) throws {
        self.network = network
        (self.configuration, random) = (configuration, SplitMix64(seed: seed))
        peers = try (0..<size).map { number in
            GossipPeer(
                announcement: try NodeAnnouncement(identity: NodeIdentity(group: "agents", name: "\(number)")),
                address: "agent-\(number)")
        }
        directory = peers.reduce(into: GossipDirectory()) { $0.insert($1) }
        states = Array(repeating: State(), count: size)
        observers = (0..<min(detectors, size)).map { _ in GossipObserver(watching) }
        agents.reserveCapacity(size)
        for number in 0..<size { agents.append(agent(number, Start(seeds: []))) }
    }

    private mutating func agent(_ number: Int, _ start: Start) -> GossipAgent {
        var configuration = configuration
        configuration.seeds = start.seeds.map { peers[$0].address }
        let error = Int64.random(in: -network.clockError...network.clockError, using: &random)
        return GossipAgent(
            configuration, as: peers[number], directory: directory, civilTime: Self.epoch + now + error,
            at: Instant(nanoseconds: now), seed: random.next())
    }

    // MARK: Agents

    /// Starts agents that know each other.
    package mutating func start(_ numbers: Range<Int>) {
        for number in numbers {
            for other in numbers where other != number {
                agents[number].restore(agents[other].counter, of: other, at: Instant(nanoseconds: now))
            }
            begin(number)
        }
    }
    /// Starts an agent that knows one other.
    package mutating func start(_ number: Int, joining seed: Int) { start(number, Start(seeds: [seed])) }

    /// Starts an agent that does not run, for the first time or again.
    package mutating func start(_ number: Int, _ start: Start) {
        let instant = Instant(nanoseconds: now)
        agents[number] = agent(number, start)
        if start.keepsState, let saved = states[number].saved {
            _ = agents[number].restore(saved.members, at: instant)
            if number < observers.count { observers[number].restart(after: states[number].endedAt..<now) }
        } else if number < observers.count, states[number].life > 0 {
            observers[number] = GossipObserver(observers[number].detector.configuration)
        }
        states[number].saved = start.keepsState ? (agents[number].saved(at: instant), -1, now) : nil
        begin(number)
    }
    private mutating func begin(_ number: Int) {
        states[number].isRunning = true
        states[number].life += 1
        truth.start(number, at: now)
        // Agents that start together are in step for ever otherwise.
        step(number, at: now + Int64.random(in: 0..<configuration.every, using: &random))
    }
    private mutating func step(_ number: Int, at instant: Int64) {
        schedule(.step(Int32(number), life: states[number].life), at: instant)
    }

    package mutating func crash(_ number: Int) {
        (states[number].isRunning, states[number].endedAt) = (false, now)
        truth.end(number, at: now, isDeath: true)
    }
    /// The agent runs until it has said goodbye.
    package mutating func leave(_ number: Int) {
        agents[number].leave(at: Instant(nanoseconds: now), into: &effects)
        apply(from: number)
        truth.end(number, at: now, isDeath: false)
    }
    /// As `phi forget` at one agent.
    package mutating func forget(_ other: Int, at number: Int) {
        observers[number].forget(peers[other].announcement.key, at: Instant(nanoseconds: now))
        apply(from: number)
    }
    package func isRunning(_ number: Int) -> Bool { states[number].isRunning }
    package func key(of number: Int) -> NodeKey { peers[number].announcement.key }
    package mutating func pause(_ number: Int, for time: Int64) { states[number].paused = now..<(now + time) }
    /// Agents on different sides do not reach each other from now on.
    package mutating func move(_ numbers: Range<Int>, toSide side: UInt8) {
        for number in numbers { states[number].side = side }
    }

    // MARK: Results

    /// How right the detectors of running agents were, added up.
    package func report(from start: Int64) -> VerdictReport {
        let numbers = Dictionary(uniqueKeysWithValues: peers.enumerated().map { ($1.announcement.identity, $0) })
        return runningObservers.reduce(into: VerdictEvaluation().report(until: now)) {
            $0.add($1.report(truth, numbers, from: start, until: now))
        }
    }
    /// Suspicions and holds of some agents that began since an instant, and when the last suspicion ended.
    package func counts(of numbers: Range<Int>, from start: Int64) -> (
        suspicions: Int, holds: Int, lastRecovery: Int64?
    ) {
        numbers.reduce((0, 0, nil)) { sum, number in
            let counts = observers[number].counts(from: start, until: now)
            let last = [sum.2, counts.lastRecovery].compactMap(\.self).max()
            return (sum.0 + counts.suspicions, sum.1 + counts.holds, last)
        }
    }
    /// How many suspicions are in force at present, added up.
    package var suspicions: Int { observers.reduce(0) { $0 + $1.suspicions } }
    private var runningObservers: [GossipObserver] {
        observers.indices.filter { states[$0].isRunning }.map { observers[$0] }
    }

    // MARK: Time

    package mutating func run(until end: Int64) {
        while let next = tasks.min, next.at <= end {
            tasks.removeMin()
            now = next.at
            run(next.task)
        }
        now = end
        for index in observers.indices where states[index].isRunning && states[index].paused.upperBound <= now {
            observers[index].advance(to: Instant(nanoseconds: now))
        }
    }

    private mutating func schedule(_ task: Task, at instant: Int64) {
        tasks.insert(ScheduledTask(at: instant, number: taskCount, task: task))
        taskCount &+= 1
    }

    private mutating func run(_ task: Task) {
        let number =
            switch task {
            case .step(let number, _), .deliver(_, let number): Int(number)
            }
        guard states[number].isRunning else { return }
        if states[number].paused.contains(now) { return schedule(task, at: states[number].paused.upperBound) }
        let instant = Instant(nanoseconds: now)
        switch task {
        case .step(_, let life):
            guard life == states[number].life else { return }
            agents[number].advance(to: instant, into: &effects)
            schedule(task, at: max(now + 1, agents[number].nextStep.nanoseconds))
        case .deliver(let message, _): agents[number].receive(message, at: instant, into: &effects)
        }
        apply(from: number)
    }

    /// Sends what an agent sends, and gives its detector what it learned.
    private mutating func apply(from number: Int) {
        for envelope in effects.messages {
            guard let receiver = receiver(at: envelope.to, of: number) else { continue }
            bytes += envelope.message.size
            messages += 1
            guard states[receiver].side == states[number].side, let time = network.travelTime(using: &random) else {
                continue
            }
            schedule(.deliver(envelope.message, to: Int32(receiver)), at: now + time)
        }
        arrivals += effects.arrivals.count
        if let onArrival { for arrival in effects.arrivals { onArrival(number, arrival, now) } }
        let instant = Instant(nanoseconds: now)
        guard number < observers.count else { return finishStep(of: number) }
        observers[number].receive(effects, of: agents[number], paused: states[number].paused, at: instant)
        finishStep(of: number)
        let forgotten = observers[number].dequeueForgotten()
        guard !forgotten.isEmpty else { return }
        for key in forgotten { agents[number].forget(key, at: instant, into: &effects) }
        apply(from: number)
    }

    private mutating func finishStep(of number: Int) {
        effects.removeAll()
        if agents[number].hasLeft { (states[number].isRunning, states[number].endedAt) = (false, now) }
        guard let (_, revision, at) = states[number].saved,
            revision != agents[number].revision || now - at >= SavedMembers.interval.nanoseconds
                || agents[number].hasLeft
        else { return }
        states[number].saved = (agents[number].saved(at: Instant(nanoseconds: now)), agents[number].revision, now)
    }

    private func receiver(at destination: GossipEffects.Destination, of sender: Int) -> Int? {
        switch destination {
        case .node(let node): directory.number(of: agents[sender].directory.key(of: node))
        case .address(let address): Int(address.dropFirst("agent-".count))
        }
    }
}
