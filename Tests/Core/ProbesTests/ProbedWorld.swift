import PhiAccrual
import PhiHeartbeatFormat
import PhiProbes
import PhiTestSupport

/// Servers, a name server, the decisions of a prober, and a detector with its defaults, in virtual time.
struct ProbedWorld {
    enum Health: CaseIterable {
        case up
        /// It has started, and answers all but the startup probe with status 503.
        case sick
        case closed, silent
    }
    struct Server {
        var health = Health.up
        /// Number of the next requests that get status 503.
        var blips = 0
    }
    private enum Step {
        case answer(ProbeTicket, ProbeOutcome)
        case redirect(ProbeTicket, host: String)
        case lookUp(ProbeDiscovery.Query)
        case failLookup(ProbeDiscovery.Query)
        case subscribe
    }
    private struct Sender {
        var announcement: NodeAnnouncement
        var interval: Int64
        var last: Heartbeat?
    }
    var plan: ProbePlan
    /// By address. Other addresses refuse connections.
    var servers: [String: Server] = [:]
    var zone: [ProbeDiscovery.Query: [NameAnswer.Entry]] = [:]
    var isDNSDown = false
    /// The names that get no answer, even while DNS works.
    var brokenNames: Set<String> = []
    var timeOfFailedLookup: Int64 = 0
    /// For how long the answers about some names are valid.
    var validities: [String: Int64] = [:]
    /// The addresses of the names that need no name server.
    var hostsFile: [String: String] = [:]
    /// The hosts whose servers redirect to another host.
    var redirects: [String: String] = [:]
    /// Whether the prober has no descriptors left.
    var isProberStarved = false
    var maxTargets = 1000
    var civilOffset: Int64 = .days(20_000)
    private(set) var now = Int64.hours(1)
    private(set) var transitions: [Transition] = []
    /// The last reason of each node.
    private(set) var reasons: [NodeIdentity: String] = [:]
    private(set) var remarks: [NodeIdentity: ProbeRemarks] = [:]
    private(set) var notes: [ProberNote] = []
    private(set) var followed: Set<ProbeDiscovery.Query> = []
    private var prober: ProbedFleet?
    private var detector: Detector?
    private var stopped: (detector: Detector, at: Instant)?
    private var steps: [(at: Int64, step: Step)] = []
    private var senders: [Int: Sender] = [:]
    private var isSubscribed = false

    static let startupPort: UInt16 = 81

    init(_ plan: ProbePlan) {
        self.plan = plan
        startDetector(restoring: false)
    }

    private var instant: Instant { Instant(nanoseconds: now) }
    /// Number of nodes that the prober keeps.
    var nodeCount: Int { senders.count }

    /// At the first level; nil if the detector does not know the node.
    func verdict(_ node: NodeIdentity) -> Verdict? {
        detector?.status(of: NodeKey(of: node), at: instant)?.levels[0].verdict
    }

    // MARK: Processes

    mutating func startProber() throws {
        prober = try ProbedFleet(plan, maxTargets: maxTargets, at: now, civilOffset: civilOffset)
        schedule(.subscribe, in: .milliseconds(100))
        perform()
    }

    mutating func reloadProber() throws {
        try prober?.change(to: plan, at: now)
        perform()
    }

    mutating func stopProber(gracefully: Bool) {
        if gracefully { prober?.leave(at: now) }
        perform()
        (prober, steps, senders, followed, isSubscribed) = (nil, [], [:], [], false)
    }

    mutating func stopDetector() {
        stopped = detector.take().map { ($0, instant) }
        isSubscribed = false
    }

    mutating func startDetector(restoring: Bool) {
        var next = Detector(.init(levels: Level.standard, model: .adaptive()))
        var events: [Event] = []
        if restoring, let (before, stop) = stopped {
            for node in before.inspector.persistedNodes(from: 0, limit: .max, at: stop).page {
                next.restore(
                    node.identity, key: node.key, bytes: node.bytes,
                    verdicts: before.status(of: node.key, at: stop)?.levels.map(\.verdict) ?? [], incarnation: 0,
                    lastHeard: node.lastArrival, persistedArrival: node.lastArrival, soonest: instant + .seconds(5),
                    latest: instant + .seconds(60), at: instant, into: &events)
            }
        }
        detector = next
        if prober != nil { schedule(.subscribe, in: .milliseconds(500)) }
    }

    // MARK: Time

    mutating func run(for time: Int64) {
        let end = now + time
        while true {
            let next = min(
                steps.last?.at ?? .max, prober?.nextInstant() ?? .max, detector?.nextDeadline?.nanoseconds ?? .max)
            now = max(now, min(next, end))
            guard next <= end else { return }
            while let (at, step) = steps.last, at <= now {
                steps.removeLast()
                take(step)
            }
            prober?.expire(at: now)
            while prober?.beginNext(at: now) == true {}
            perform()
            withDetector { detector, now, events in detector.advance(to: now, into: &events) }
        }
    }

    private mutating func schedule(_ step: Step, in time: Int64) {
        let at = now + time
        steps.insert((at, step), at: steps.firstIndex { $0.at <= at } ?? steps.count)
    }

    private mutating func take(_ step: Step) {
        switch step {
        case .answer(let ticket, let outcome): prober?.finish(ticket, outcome, at: now)
        case .redirect(let ticket, let host):
            let url = HTTPLocation.URL("http://\(host)/", scheme: "http", host: host, port: 80)
            prober?.follow(HTTPRedirect(to: url, count: 1, cookies: []), after: ticket, at: now)
        case .lookUp(let query): if followed.contains(query) { lookUp(query) }
        case .failLookup(let query):
            prober?.apply(.unanswered("timeout"), to: query, at: now)
            schedule(.lookUp(query), in: .seconds(5))
        case .subscribe:
            isSubscribed = detector != nil
            // As `NodeHeartbeats` repeats them.
            for (_, sender) in senders.sorted(by: { $0.key < $1.key }) {
                guard let last = sender.last, last.isLeaving || now - (last.sent ?? 0) < sender.interval else {
                    continue
                }
                deliver(sender)
            }
        }
    }

    private mutating func lookUp(_ query: ProbeDiscovery.Query) {
        if let address = hostsFile[query.name] {
            prober?.apply(.found([.init(host: address)]), to: query, isFromServer: false, at: now)
        } else if isDNSDown || brokenNames.contains(query.name) {
            return schedule(.failLookup(query), in: timeOfFailedLookup)
        } else {
            let entries = zone[query] ?? []
            prober?.apply(entries.isEmpty ? .missing("no such name") : .found(entries.sorted()), to: query, at: now)
        }
        // A service and its hosts expire at different times.
        schedule(.lookUp(query), in: validities[query.name] ?? .seconds(query == .services(query.name) ? 7 : 5))
    }

    /// As in `NameResolver`, a lookup that is on its way is not repeated.
    private mutating func refresh(_ query: ProbeDiscovery.Query) {
        guard let index = steps.firstIndex(where: { if case .lookUp(query) = $0.step { true } else { false } }) else {
            return
        }
        schedule(steps.remove(at: index).step, in: .milliseconds(3))
    }

    // MARK: Actions of the prober

    private mutating func perform() {
        for action in prober?.dequeueActions() ?? [] {
            switch action {
            case .follow(let query):
                followed.insert(query)
                schedule(.lookUp(query), in: .milliseconds(3))
            case .followNoLonger(let query): followed.remove(query)
            case .refresh(let query): refresh(query)
            case .begin(let request):
                if request.redirect == nil, let host = redirects[request.host] {
                    schedule(.redirect(request.ticket, host: host), in: .milliseconds(2))
                } else if let outcome = answer(to: request) {
                    schedule(.answer(request.ticket, outcome), in: .milliseconds(2))
                }
            case .cancel, .describe: break
            case .add(let number, let announcement, let interval):
                senders[number] = Sender(announcement: announcement, interval: interval)
            case .send(let number, let report, let sequence, let sent):
                guard var sender = senders[number] else { continue }
                sender.last = Heartbeat(
                    key: sender.announcement.key, sequence: sequence, sent: sent, announcedInterval: sender.interval)
                sender.last?.report = report
                senders[number] = sender
                deliver(sender)
            case .explain(_, let reason): deliver(reason)
            case .remove(let number): senders[number] = nil
            case .log(let note): notes.append(note)
            }
        }
    }

    private mutating func answer(to request: ProbeRequest) -> ProbeOutcome? {
        guard !isProberStarved else { return .unknown("too many open files") }
        let server = servers[request.address] ?? Server(health: .closed)
        switch server.health {
        case .closed: return .unreachable("connection refused", isRefusal: true)
        case .silent: return nil
        case _ where request.probe.check.port == Self.startupPort: return .success()
        case .up where server.blips == 0: return .success()
        case .up, .sick:
            servers[request.address]?.blips = max(0, server.blips - 1)
            return .failure("status 503")
        }
    }

    private mutating func deliver(_ reason: FailureReason) {
        remarks[reason.node] = reason.remarks
        if !reason.onlyNamesTarget { reasons[reason.node] = reason.text }
        guard isSubscribed, let heartbeat = reason.provisional?.heartbeat,
            [.learning, .trusted].contains(verdict(reason.node))
        else { return }
        withDetector { detector, now, events in _ = detector.receive(heartbeat, at: now, into: &events) }
    }

    private mutating func deliver(_ sender: Sender) {
        guard isSubscribed, let heartbeat = sender.last else { return }
        withDetector { detector, now, events in
            if !heartbeat.isLeaving, !detector.hasName(heartbeat.key) {
                _ = detector.announce(sender.announcement.identity, key: heartbeat.key, at: now, into: &events)
            }
            _ = detector.receive(heartbeat, at: now, into: &events)
        }
    }

    private mutating func withDetector(_ body: (inout Detector, Instant, inout [Event]) -> Void) {
        guard var present = detector.take() else { return }
        var events: [Event] = []
        body(&present, instant, &events)
        detector = present
        for case .transition(let transition) in events { transitions.append(transition) }
    }
}
