import PhiAccrual
import PhiAlertTiming
import PhiIncidents
import PhiRequests
import PhiTuning

/// What the real detector makes of a story, with the fields that its service would add.
struct Feed {
    enum Entry {
        case event(EventMessage)
        /// The service publishes a failed probe only if the observer has asked for one.
        case failedProbe(WorldNode)
        /// Someone runs `phi explain` for a suspected node.
        case question(WorldNode, ExplainAnswer)
        case restartOfObserver
    }

    /// The level that counts has suspected a node, or would have done so if it had trusted the node.
    struct Suspicion {
        let at: Double
        /// The node's timeout at that time, in seconds.
        let timeout: Double
    }

    private static let stepsBetweenQuestions = 16

    /// In the order of time.
    private(set) var entries: [(at: Instant, entry: Entry)] = []
    /// By the path of the node. This is all that the judge takes from the detector.
    private(set) var suspicions: [String: [Suspicion]] = [:]
    /// What a replay keeps of the events.
    private(set) var log = SuspicionLog()

    private let configuration: Story.Configuration
    private let nodes = Dictionary(uniqueKeysWithValues: WorldNode.all.map { ($0.path, $0) })
    private var detector = Detector(.init(levels: Level.standard, model: .adaptive()))
    private var relayConnection = Traffic.firstRelayConnection
    private var eventsOfNodes: [String: [EventMessage]] = [:]
    /// The nodes that the level that counts suspects at present.
    private var suspected: Set<String> = []

    init(_ story: Story) {
        configuration = story.configuration
        log.waits = configuration.waits
        let start = Instant(worldTime: 0)
        apply(.wallOffset(start.wallTime.unixNanoseconds, at: start))
        apply(.rules(configuration.rules, at: start))
        for node in WorldNode.all { apply(.announcement(identity(node.path), node.key, at: start)) }
        for (number, step) in Traffic(story).steps.enumerated() { run(step, number: number) }
        addEntriesOfService(story)
    }

    private mutating func run(_ step: Traffic.Step, number: Int) {
        let now = Instant(worldTime: Double(number) / Traffic.stepsPerSecond)
        if step.isRelayActive { apply(.carrier(.active(relayConnection), at: now)) }
        if !step.heartbeats.isEmpty { apply(.heartbeats(step.heartbeats, at: now)) }
        for input in step.inputs {
            if case .carrier(.carried(_, let connection), _) = input { relayConnection = connection.id }
            apply(input)
        }
        guard number.isMultiple(of: Self.stepsBetweenQuestions), !suspected.isEmpty else { return }
        let endOfStep = now + .milliseconds(245)
        apply(.advance(to: endOfStep))
        for node in suspected.sorted().compactMap({ nodes[$0] }) {
            if let answer = explain(node, at: endOfStep) { entries.append((endOfStep, .question(node, answer))) }
        }
    }

    private mutating func apply(_ input: DetectorInput) {
        var events: [Event] = []
        if let now = input.instant { detector.advanceIdeally(before: now, into: &events) }
        for event in events { publish(event) }
        if case .ping(let ping, let now) = input, ping.report == .failed { publishFailedRun(ping, at: now) }
        events = []
        detector.apply(input, into: &events)
        for event in events { publish(event) }
    }

    /// A job that is suspected or paused already gets no transition, so the service publishes a notice.
    private mutating func publishFailedRun(_ ping: JobPing, at now: Instant) {
        guard let job = detector.identity(of: ping.key),
            suspected.contains(job.description) || detector.pause(of: ping.key) != nil
        else { return }
        let notice = NodeNotice(.runFailed(reason: ping.details.reason, output: nil), job)
        let place = EventPosition(epoch: 1, sequence: UInt64(entries.count + 1), previous: 0, at: now.wallTime)
        entries.append((now, .event(.notice(NoticeMessage(notice, at: place)))))
    }

    private mutating func publish(_ event: Event) {
        var now = Instant(worldTime: 0)
        let sequence = UInt64(entries.count + 1)
        var message = EventMessage(event, levels: detector.levels) { _, instant in
            now = instant
            return EventPosition(epoch: 1, sequence: sequence, previous: 0, at: instant.wallTime)
        }
        if let node = message.path.flatMap({ nodes[$0] }) {
            message = Self.completing(message, about: node)
            eventsOfNodes[node.path, default: []].append(message)
            log.apply(event, level: countingLevel(of: node))
            noteSuspicion(in: message, of: node, at: now)
        }
        entries.append((now, .event(message)))
    }

    private static func completing(_ message: EventMessage, about node: WorldNode) -> EventMessage {
        var message = message
        message.labels = node.labels
        guard case .transition(var transition) = message else { return message }
        if transition.to == .suspected { transition.target = node.target }
        transition.note(node.publishedAddress)
        return .transition(transition)
    }

    private func countingLevel(of node: WorldNode) -> Int {
        node.role == .job ? 0 : detector.levels.firstIndex { $0.name == configuration.level } ?? 0
    }

    private mutating func noteSuspicion(in message: EventMessage, of node: WorldNode, at now: Instant) {
        let level = countingLevel(of: node)
        switch message {
        case .transition(let transition) where transition.level == detector.levels[level].name:
            suspected.remove(node.path)
            guard transition.to == .suspected else { return }
            suspected.insert(node.path)
        case .notice(let notice) where notice.code == "silent-again":
            guard suspected.contains(node.path) else { return }
        default: return
        }
        let timeout = detector.status(of: node.key, at: now)?.levels[level].timeout?.seconds ?? 0
        suspicions[node.path, default: []].append(Suspicion(at: now.worldTime, timeout: timeout))
    }

    private mutating func addEntriesOfService(_ story: Story) {
        for absence in story.absences {
            entries += absence.failedProbes.map { (Instant(worldTime: $0), .failedProbe(absence.node)) }
        }
        entries += story.episodes.compactMap(\.restart).map { (Instant(worldTime: $0), .restartOfObserver) }
        entries.sort { $0.at < $1.at }
    }

    /// The parts of the service's answer that the forecast of an alert needs.
    private func explain(_ node: WorldNode, at now: Instant) -> ExplainAnswer? {
        guard let status = detector.status(of: node.key, at: now), detector.pause(of: node.key) == nil else {
            return nil
        }
        let events = eventsOfNodes[node.path] ?? []
        let levels = zip(detector.levels, status.levels).map { level, state in
            let lastTransition = events.last { $0.levelName == level.name }
            return LevelPolicyStatus(
                name: level.name, policy: "", origin: "", state: state.state.rawValue, since: lastTransition?.place.at,
                thresholdSeconds: state.timeout?.seconds)
        }
        let summary = NodesAnswer.Node(
            group: node.group, node: node.name, key: "", state: status.levels[0].state.rawValue, late: false,
            incarnation: 1, life: 1, restarts: 0, sequence: 0, phi: nil,
            silenceSeconds: status.lastArrival.map { (now - $0).nanoseconds.seconds } ?? 0,
            expectedSeconds: node.interval, missing: 0, lost: 0, discarded: 0, samples: 0, labels: node.labels,
            levels: [:])
        var answer = ExplainAnswer(
            node: summary, levels: levels,
            verdicts: Array(events.suffix(ExplainAnswer.verdictLimit)), at: now.wallTime,
            disconnectedSeconds: status.disconnectedAt.map { (now - $0).nanoseconds.seconds })
        answer.target = node.target
        answer.job = status.job.map(JobAnswer.init)
        return answer
    }
}

extension EventMessage {
    /// Nil for a notice.
    fileprivate var levelName: String? {
        guard case .transition(let transition) = self else { return nil }
        return transition.level
    }

    /// The node that it is about, as `group/name`.
    var path: String? {
        switch self {
        case .transition(let transition): "\(transition.group)/\(transition.node)"
        case .notice(let notice): notice.node.map { "\(notice.group ?? "")/\($0)" }
        }
    }
}

extension WorldNode {
    /// Events have no address for a job, or for a node behind a relay.
    fileprivate var publishedAddress: SharedAddress? {
        role == .job || role == .behindRelay ? nil : SharedAddress(address, isProxy: role == .behindProxy)
    }
}

extension Story.Configuration {
    var waits: AlertWaits {
        var waits = AlertWaits()
        waits.stated[.everyone] = waitOfAll.map { .seconds($0) }
        for (group, wait) in waitsOfGroups { waits.stated[.group(group)] = .seconds(wait) }
        return waits
    }

    /// Damping forgets the suspicions of one episode before the next episode begins.
    fileprivate var rules: RuleTable {
        var usual = NodeRules()
        usual.onClose = .intervals(2)
        usual.hold = HoldRule()
        var rules = RuleTable(usual, groups: ["jobs": usual, "sites": usual])
        rules.all.recovery = RecoveryRule(minConsecutive: heartbeatsForTrust, flaps: flaps, within: 240_000_000_000)
        return rules
    }
}
