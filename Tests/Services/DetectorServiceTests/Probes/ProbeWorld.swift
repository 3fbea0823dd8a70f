import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiIncidents
import PhiProbes
import PhiTestSupport

@testable import WholeServiceTests

/// One server, its prober, and a detector with its incidents, in virtual time. Times are nanoseconds.
final class ProbeWorld {
    enum Reply {
        case success(after: Int64)
        case error(after: Int64)
        case nothing
    }
    struct Request {
        let ticket: ProbeTicket
        let reply: Reply
        let began: Int64
        /// When it was answered or given up; nil also if the prober was killed before that.
        var ended: Int64?
    }
    enum Restart: CaseIterable { case prober, relay, detector, detectorWithoutState, proberAndDetector }

    /// How the server treats its next requests. After those, it repeats `usualReply`.
    var script: [Reply] = []
    var usualReply = Reply.success(after: .milliseconds(2))
    private(set) var now = Int64.hours(1)
    private(set) var requests: [Request] = []
    private(set) var verdicts: [(at: Int64, verdict: Verdict)] = []
    private(set) var changes: [(at: Int64, change: IncidentChange)] = []
    /// From when to when a part was away.
    private(set) var restarts: [(kind: Restart, time: ClosedRange<Int64>)] = []

    private let plan: ProbePlan
    private var prober: ProbedFleet?
    private var answers: [(at: Int64, request: Int)] = []
    private let service: SimulatedService
    private var isSubscribed = true
    /// What `NodeHeartbeats` keeps of the node.
    private var announcement: NodeAnnouncement?
    private var lastHeartbeat: Heartbeat?
    private var description: FailureReason?
    private var lastReason: [UInt8]?

    init(_ target: ProbeTarget, wait: Duration) throws {
        var plan = ProbePlan()
        plan.targets = [target]
        self.plan = plan
        var configuration = ServiceConfiguration()
        configuration.model = .adaptive()
        configuration.incidents.waits.stated[.everyone] = wait
        service = try SimulatedService(
            configuration, clock: SimulatedClock(at: Instant(nanoseconds: now)), isPrompt: true)
        service.machine.onIncident = { [unowned self] in changes.append((service.now.nanoseconds, $0)) }
        service.machine.onEvent = { [unowned self] event in
            guard case .transition(let change) = event, change.level == "suspect" else { return }
            verdicts.append((service.now.nanoseconds, change.to))
        }
        try startProber()
    }

    private var instant: Instant { Instant(nanoseconds: now) }
    private var period: Int64 { plan.targets[0].probe.period.nanoseconds }
    var openIncidents: [Incident] { service.run?.openIncidents ?? [] }

    private func startProber() throws {
        prober = try ProbedFleet(plan, maxTargets: 100, at: now, civilOffset: .days(20_000))
        lastHeartbeat = nil
        lastReason = nil
        perform()
    }

    func restart(_ kind: Restart) throws {
        let start = instant
        isSubscribed = false
        let isDetectorRunning = kind == .prober || kind == .relay
        if !isDetectorRunning { service.stop() }
        if kind == .detectorWithoutState { service.loseState() }
        if kind == .prober || kind == .proberAndDetector {
            prober = nil
            answers = []
        }
        run(for: isDetectorRunning ? .milliseconds(150) : .seconds(8))
        try service.start()
        isSubscribed = true
        restarts.append((kind, start.nanoseconds...now))
        if prober == nil { try startProber() }
        repeatForNewSubscriber()
        service.turn()
    }

    /// A reload removes the target, and another one adds it again after this time.
    func removeTarget(for time: Int64) throws {
        try prober?.change(to: ProbePlan(), at: now)
        perform()
        run(for: time)
        try prober?.change(to: plan, at: now)
        perform()
    }

    func run(for time: Int64) {
        let end = now + time
        while true {
            let next = min(answers.map(\.at).min() ?? .max, prober?.nextInstant() ?? .max)
            now = max(now, min(next, end))
            service.run(until: instant)
            guard next <= end else { return }
            while let index = answers.firstIndex(where: { $0.at <= now }) { answer(answers.remove(at: index).request) }
            prober?.expire(at: now)
            while prober?.beginNext(at: now) == true {}
            perform()
            service.turn()
        }
    }

    private func answer(_ index: Int) {
        requests[index].ended = now
        let outcome: ProbeOutcome =
            if case .success = requests[index].reply { .success() } else { .failure("status 503") }
        prober?.finish(requests[index].ticket, outcome, at: now)
    }

    private func begin(_ ticket: ProbeTicket) {
        let reply = script.isEmpty ? usualReply : script.removeFirst()
        switch reply {
        case .success(let delay), .error(let delay): answers.append((now + delay, requests.count))
        case .nothing: break
        }
        requests.append(Request(ticket: ticket, reply: reply, began: now))
    }

    private func perform() {
        for action in prober?.dequeueActions() ?? [] {
            switch action {
            case .begin(let request): begin(request.ticket)
            case .cancel(let ticket):
                if let index = requests.lastIndex(where: { $0.ticket == ticket }) { requests[index].ended = now }
            case .add(_, let node, _): announcement = node
            case .describe(_, let newest): description = newest
            case .send(_, let report, let sequence, let sent):
                guard let key = announcement?.key else { continue }
                lastHeartbeat = Heartbeat(key: key, sequence: sequence, sent: sent, announcedInterval: period)
                lastHeartbeat?.report = report
                if report == .alive { lastReason = nil }
                deliverLastHeartbeat()
            case .explain(_, let reason):
                lastReason = reason.repetition?.frame ?? lastReason
                deliver(sideFrame: reason.frame)
            case .follow, .followNoLonger, .refresh, .remove, .log: break
            }
        }
    }

    /// As `NodeHeartbeats` does it.
    private func repeatForNewSubscriber() {
        let isCurrent = lastHeartbeat.map { now - ($0.sent ?? 0) < period } ?? false
        if !isCurrent { deliver(sideFrame: description?.frame) }
        if lastHeartbeat?.report == .failed { deliver(sideFrame: lastReason) }
        if isCurrent { deliverLastHeartbeat() }
        if lastHeartbeat?.report != .failed { deliver(sideFrame: lastReason) }
    }

    private func deliverLastHeartbeat() {
        guard isSubscribed, let lastHeartbeat, let announcement else { return }
        if lastHeartbeat.report == .alive { deliver(sideFrame: description?.frame) }
        service.send(lastHeartbeat, of: announcement)
    }

    private func deliver(sideFrame: [UInt8]?) {
        if isSubscribed, let sideFrame { service.send(sideFrame, through: nil) }
    }
}
