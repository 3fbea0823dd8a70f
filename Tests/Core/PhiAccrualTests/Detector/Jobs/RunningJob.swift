import PhiTestSupport

@testable import PhiAccrual
@testable import PhiJobs

/// One job and its detector, in virtual time. Times are seconds.
struct RunningJob {
    static let (hour, day) = (3600.0, 86_400.0)
    static let key = NodeKey(rawValue: 7)
    private(set) var detector: Detector
    private(set) var events: [Event] = []
    private let identity: NodeIdentity
    private(set) var lastPing = 0.0
    var every: Double
    /// What its pings say besides.
    var details = PingDetails()

    init(
        every: Double = 0, levels: [Level] = Level.standard,
        configure: (inout Detector.Configuration) -> Void = { _ in }
    ) throws {
        var configuration = Detector.Configuration(
            levels: levels, model: .adaptive(), retention: Self.instant(Self.day).nanoseconds)
        configuration.rules.all.stretchesRetention = true
        configure(&configuration)
        (detector, identity, self.every) = (
            Detector(configuration), try NodeIdentity(group: "jobs", name: "backup"), every
        )
    }

    init(continuing detector: Detector) throws {
        try self.init()
        self.detector = detector
    }

    static func instant(_ time: Double) -> Instant { Instant(nanoseconds: Int64(time * 1e9)) }

    mutating func advance(to time: Double) { detector.advanceIdeally(before: Self.instant(time), into: &events) }

    mutating func ping(_ report: Heartbeat.Report = .alive, at time: Double) {
        var ping = Heartbeat(key: Self.key, sequence: 0, announcedInterval: Int64(every * 1e9))
        ping.report = report
        advance(to: time)
        detector.announce(identity, key: Self.key, at: Self.instant(time), into: &events)
        detector.receive(JobPing(inFormOf: ping, details), at: Self.instant(time), into: &events)
        lastPing = time
    }

    mutating func start(at time: Double) {
        advance(to: time)
        var details = details
        if every > 0 { details.terms.every = Int64(every * 1e9) }
        detector.announce(identity, key: Self.key, at: Self.instant(time), into: &events)
        detector.apply(.ping(JobPing(.started, of: Self.key, details), at: Self.instant(time)), into: &events)
    }

    mutating func apply(_ input: DetectorInput) { detector.apply(input, into: &events) }

    mutating func expect(at time: Double) {
        detector.expect(identity, key: Self.key, until: Self.instant(time + 60), at: Self.instant(time), into: &events)
    }

    mutating func send(_ heartbeat: Heartbeat, at time: Double) {
        advance(to: time)
        detector.announce(identity, key: Self.key, at: Self.instant(time), into: &events)
        detector.receive(heartbeat, at: Self.instant(time), into: &events)
    }

    mutating func pause(from start: Double, to end: Double) {
        advance(to: start)
        detector.pause(Self.key, Pause(until: Self.instant(end), reason: ""), at: Self.instant(start), into: &events)
    }

    /// As after SIGKILL: the next run is not told when the node was last heard.
    mutating func restart(from stop: Double, to start: Double, keepsEvents: Bool = true) {
        advance(to: stop)
        let (before, now) = (detector, Self.instant(start))
        detector = Detector(before.configuration)
        guard let node = before.inspector.persistedNode(of: Self.key, at: Self.instant(stop)) else { return }
        detector.restore(
            identity, key: Self.key, bytes: node.bytes,
            verdicts: keepsEvents ? before.status(of: Self.key, at: now)?.levels.map(\.verdict) ?? [] : [],
            incarnation: 0, persistedArrival: node.lastArrival,
            isExpected: before.inspector.glances(from: 0, limit: 1, at: now).page[0].isExpected,
            soonest: now + .seconds(5),
            latest: now + .seconds(60),
            at: now,
            into: &events)
        if let pause = before.status(of: Self.key, at: now)?.pause { detector.restore(pause, of: Self.key) }
    }

    var status: NodeStatus? { detector.status(of: Self.key, at: Self.instant(0)) }
    var timeouts: [Double?] { status?.levels.map { $0.timeout?.seconds } ?? [] }
    var findings: [JobFinding] {
        events.compactMap { if case .notice(let notice) = $0 { notice.finding } else { nil } }
    }
    /// Those of the first level.
    var transitions: [Transition] {
        events.compactMap { if case .transition(let change) = $0, change.level == 0 { change } else { nil } }
    }
    var suspicions: [Double] { transitions.filter { $0.to == .suspected }.map(\.at.nanoseconds.seconds) }
}
