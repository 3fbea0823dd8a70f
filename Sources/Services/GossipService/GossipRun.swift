import HeartbeatPublisher
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiGossip
import PhiReceivingService
import PhiRoles
import PhiZeroMQ

/// The thread of an agent: it owns all sockets, and does what `GossipAgent` decides.
struct GossipRun: ~Copyable {
    /// Messages per turn, so that the agent's own exchanges are not delayed.
    private static let messagesPerTurn = 256

    private var agent: GossipAgent
    private let cluster: String
    private var loop: EventLoop
    private var receiver: ListeningSocket
    private var message = Message()
    private let link: AgentLink
    /// Maximum number of answers and statuses that wait for the detector.
    private static let maxReports = 10_000
    private var nextStatus = MonotonicClock.now
    private var peers: GossipConnections
    private var sender: HeartbeatSender
    private let progress: SourceProgress
    /// The longest wait while nothing is due, and while a socket needs attention.
    private static let waits: (idle: Duration, busy: Duration) = (.seconds(1), .milliseconds(20))
    private var log: AgentLog
    private var effects = GossipEffects()
    private var heartbeats = GossipHeartbeats()
    /// The nodes whose names were published, by their numbers. A number may be given to another node later.
    private var named: [NodeKey?] = []
    /// Nil without a state folder.
    private let members: MemberFile?
    private var saved = (revision: -1, at: MonotonicClock.now)

    init(
        agent: GossipAgent, cluster: String, receiver: consuming ListeningSocket, peers: consuming GossipConnections,
        sender: consuming HeartbeatSender, progress: SourceProgress, link: AgentLink, members: MemberFile?,
        log: AgentLog, stop: WakeUp
    ) {
        (self.agent, self.cluster, self.log) = (agent, cluster, log)
        (self.progress, self.link, self.members) = (progress, link, members)
        loop = EventLoop(until: stop)
        self.receiver = receiver
        self.peers = peers
        self.sender = sender
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        guard try waitForDetector() else { return }
        loop.add(receiver.socket)
        while !loop.isStopped {
            let now = try turn()
            if now >= nextStatus { reportStatus(at: now) }
            let isBusy = peers.hasWaitingMessages || !receiver.isBound || !link.resets.isEmpty
            let wakeUp = min(agent.nextStep, now + (isBusy ? Self.waits.busy : Self.waits.idle))
            // Any message ends the wait, so the thread is behind only if it oversleeps.
            progress.note(until: wakeUp)
            try loop.wait(until: wakeUp)
            progress.note(until: MonotonicClock.now)
        }
        try leave()
    }

    /// Heartbeats would be lost before the detector subscribes, and a goodbye comes only once.
    /// - Returns: False if the agent was stopped first.
    private mutating func waitForDetector() throws(ZeroMQError) -> Bool {
        while !loop.isStopped {
            let now = MonotonicClock.now
            progress.note(until: now)
            try sender.update(at: now.nanoseconds)
            if sender.hasSubscribers { return true }
            try loop.wait(until: now + Self.waits.busy)
        }
        return false
    }

    private mutating func turn() throws(ZeroMQError) -> Instant {
        try receive()
        let now = MonotonicClock.now
        agent.note(civilTime: WallClock.now, at: now)
        if !link.forgotten.isEmpty {
            for key in link.forgotten.drain() {
                // The detector needs the name again if the node comes back.
                if let number = agent.directory.number(of: key), number < named.count { named[number] = nil }
                agent.forget(key, at: now, into: &effects)
            }
        }
        agent.advance(to: now, into: &effects)
        try apply(at: now)
        try peers.advance()
        renewSocket(at: now)
        return now
    }

    /// It notes no progress: others stop pushing to this agent, so their silence means nothing any more.
    private mutating func leave() throws(ZeroMQError) {
        loop = EventLoop(until: try WakeUp())
        loop.add(receiver.socket)
        agent.leave(at: MonotonicClock.now, into: &effects)
        try apply(at: MonotonicClock.now)
        while !agent.hasLeft {
            try loop.wait(until: min(agent.nextStep, MonotonicClock.now + Self.waits.busy))
            _ = try turn()
        }
        members?.save(agent.saved(at: MonotonicClock.now))
        try peers.lingerOnClose()
    }

    private mutating func receive() throws(ZeroMQError) {
        var received: [Int32: Int]? = link.delivered.isCounting ? [:] : nil
        defer { if let received { link.delivered.add(received) } }
        for _ in 0..<Self.messagesPerTurn {
            guard let frame = try receiver.receive(into: &message) else { return }
            message.count(in: &received)
            guard frame != .skipped else { continue }
            if let sender = peers.access.sender(of: message), !sender.rights.mayGossip {
                peers.access.audit.refuse(
                    .gossip, by: sender.name, GossipConnections.refusal(of: sender.name, sender.lapse))
                continue
            }
            let now = MonotonicClock.now
            let before = agent.refusals
            do throws(GossipRefusals.Reason) {
                guard frame == .whole else { throw .malformed }
                agent.receive(
                    try GossipMessage(decoding: message.bytes[...], cluster: cluster), at: now, into: &effects)
            } catch {
                agent.refuse(error)
            }
            if agent.refusals != before { log.logRefusals(agent.refusals, since: before, at: now) }
            try apply(at: now)
        }
    }

    /// Closes the socket if its peers filled the memory, and binds it again.
    private mutating func renewSocket(at now: Instant) {
        _ = receiver.bindAgain(at: now)
        guard !link.resets.isEmpty else { return }
        _ = link.resets.drain()
        // Without a file descriptor for another socket, this one stays.
        guard let socket = try? receiver.makeSocket() else { return }
        receiver.reset(to: socket, at: now)
        loop.add(receiver.socket)
    }

    // MARK: Effects

    private mutating func apply(at now: Instant) throws(ZeroMQError) {
        for envelope in effects.messages {
            let address =
                switch envelope.to {
                case .node(let number): agent.directory[number]?.address
                case .address(let address): address
                }
            guard let address, GossipConnections.isUsable(address) else { continue }
            do throws(ZeroMQError) {
                try peers.send(envelope.message.encoded(cluster: cluster), to: address)
            } catch {
                if error.isTerminated { throw error }
                log.logUnusable(address, error, at: now)
            }
        }
        for answer in effects.answers.compactMap(heartbeats.peerAnswer) { report(.answer(answer)) }
        if !effects.arrivals.isEmpty {
            let announces = try sender.hasNewSubscribers(at: now.nanoseconds)
            for arrival in effects.arrivals { try publish(arrival, announces: announces) }
        }
        for finding in effects.findings {
            switch finding {
            case .duplicateName(let generation):
                report(.duplicate(agent.me.announcement.identity))
                log.logDuplicate(of: agent.me.announcement.identity, generation: generation)
            // These come once for each member, and must not be dropped.
            case .expected(let node): link.reports.put(.expected(node))
            case .expectedNoLonger(let node):
                link.reports.put(.expectedNoLonger(node))
            }
        }
        effects.removeAll()
    }

    private mutating func publish(_ arrival: GossipEffects.Arrival, announces: Bool) throws(ZeroMQError) {
        if named.count <= arrival.node {
            named += Array(repeating: nil, count: arrival.node + 1 - named.count)
        }
        let needsName = announces || named[arrival.node] != arrival.key
        named[arrival.node] = arrival.key
        // An agent has no work that it could finish.
        if arrival.counter.isGoodbye, let node = agent.directory[arrival.node]?.announcement.identity {
            try sender.send(.stop(of: node))
        }
        try sender.send(
            heartbeats.heartbeat(for: arrival, every: agent.interval),
            announcing: needsName ? agent.directory[arrival.node]?.announcement : nil)
    }

    private func report(_ report: AgentLink.Report) {
        if link.reports.count < Self.maxReports { link.reports.put(report) }
    }

    private mutating func reportStatus(at now: Instant) {
        nextStatus = now + .seconds(1)
        report(.status(log.status(of: agent, at: now)))
        guard let members, agent.revision != saved.revision || now - saved.at >= SavedMembers.interval else { return }
        saved = (agent.revision, now)
        members.save(agent.saved(at: now))
    }
}
