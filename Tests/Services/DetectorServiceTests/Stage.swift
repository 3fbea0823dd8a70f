import HeartbeatPublisher
import Logging
import PhiAccrual
import PhiClient
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiTestSupport
import PhiZeroMQ
import Testing

@testable import PhiDetectorService

/// A service on free ports.
struct Stage {
    let service: DetectorService
    var heartbeats: Endpoint { service.endpoints.heartbeats[0] }
    var control: Endpoint { service.endpoints.control[0] }

    /// For nodes that run in real time. A busy machine must not cause suspicions, so the timeout is 560 intervals.
    /// A test that needs a suspicion calls `shortenTimeouts`. Tests of timeouts use `VirtualStage`.
    static var patientConfiguration: ServiceConfiguration {
        var configuration = ServiceConfiguration()
        configuration.model = DetectorSpec(NormalModel.Parameters(floor: 100))
        configuration.policies = PolicyTable(levels: [.suspect(.phi(8))])
        configuration.suspicion.onClose = .never  // the default of a baseline detector
        configuration.incidents.after = .seconds(86_400)  // so that a slow machine adds no events
        return configuration
    }

    init(
        _ base: ServiceConfiguration = patientConfiguration, clocks: ServiceClocks = .system,
        queueReader: SystemQueueReader = .system,
        _ change: (inout ServiceConfiguration) -> Void = { _ in }
    ) throws {
        var configuration = base
        configuration.heartbeats = ["tcp://127.0.0.1:*"]
        configuration.events = ["tcp://127.0.0.1:*"]
        configuration.control = ["tcp://127.0.0.1:*"]
        configuration.limits.memory = 1 << 40  // the tests themselves take memory of this process
        change(&configuration)
        var logger = Logger(label: "test")
        logger.logLevel = .critical
        service = try DetectorService(configuration, clocks: clocks, queueReader: queueReader, logger: logger)
    }

    func publisher(_ node: String, incarnation: UInt32 = 1000) throws -> HeartbeatPublisher {
        var configuration = HeartbeatPublisher.Configuration(
            identity: try NodeIdentity(group: "edge", name: node), interval: .milliseconds(50))
        configuration.connect = [heartbeats]
        configuration.incarnation = incarnation
        return try HeartbeatPublisher(configuration)
    }

    /// The number of events in this range, without those that the speed of the machine decides.
    func countEvents(after first: UInt64, through last: UInt64) throws -> Int {
        var client = try ControlClient(endpoint: control)
        var request = ControlFrame(id: 0, action: "events")
        request.since = first
        let answer: EventsAnswer<EventMessage> = try client.request(request, within: testTimeout)
        return answer.events.count { event in
            if case .notice(let notice) = event, notice.isAboutSpeed { return false }
            if event.isAboutMachine { return false }
            return event.place.sequence <= last
        }
    }

    func audience(from start: PhiEvents.Start = .beginning) throws -> Audience {
        Audience(
            subscriber: try FeedSubscriber(
                events: service.endpoints.events[0], control: control, from: start, wakeUp: WakeUp()))
    }
}

/// A subscriber that waits for what a test expects.
struct Audience: ~Copyable {
    struct NothingCame: Error {}
    var subscriber: FeedSubscriber

    mutating func next(of node: String) throws -> TransitionMessage {
        while let item = try subscriber.next(timeout: testTimeout) {
            if case .event(.transition(let transition), _) = item, transition.node == node { return transition }
        }
        throw NothingCame()
    }

    mutating func nextNotice(while acting: () throws -> Void = {}) throws -> NoticeMessage {
        for _ in 0..<6000 {
            try acting()
            if case .event(.notice(let notice), _)? = try subscriber.next(timeout: .milliseconds(10)),
                !notice.isAboutRun, !notice.isAboutMachine
            {
                return notice
            }
        }
        throw NothingCame()
    }
}

extension NoticeMessage {
    /// Whether the detector started, stopped, or was slow.
    var isAboutRun: Bool { code == "detector-started" || code == "detector-stopped" || isAboutSpeed }
    /// Such a notice may come at any time on a busy machine.
    var isAboutSpeed: Bool {
        ["detector-paused", "overloaded", "caught-up", "feed-behind", "feed-caught-up"].contains(code)
    }
    /// Such a notice follows a suspicion whenever the kernel has answered.
    var isAboutMachine: Bool { code.hasPrefix("host-") }
}

extension EventMessage {
    var isAboutMachine: Bool { if case .notice(let notice) = self { notice.isAboutMachine } else { false } }
}

extension Stage {
    var status: StatusAnswer {
        get throws {
            var client = try ControlClient(endpoint: control)
            return try client.status(within: testTimeout)
        }
    }
    func node(_ name: String) throws -> NodesAnswer.Node {
        var client = try ControlClient(endpoint: control)
        let answer: NodesAnswer = try client.request(
            .node(try NodeIdentity(group: "edge", name: name)), within: testTimeout)
        return try #require(answer.nodes.first)
    }
    /// Waits until this run of the service has accepted so many heartbeats.
    func waitForHeartbeats(_ count: Int64) throws {
        var client = try ControlClient(endpoint: control)
        let areHeard = try repeatedly {
            try client.status(within: testTimeout).heartbeats["fresh", default: 0] >= count
        }
        try #require(areHeard, "the service has not got \(count) heartbeats")
    }
    /// From now on, the timeout is 27 intervals. On a busy machine, a living one may be suspected too.
    func shortenTimeouts() throws {
        var client = try ControlClient(endpoint: control)
        let request = TuneRequest(level: "suspect", policy: .phi(0.4), scope: .everyone)
        let _: TuneAnswer = try client.request(.tune(request), within: testTimeout)
    }
    /// A node's timeout and the time left until its deadline, in seconds.
    func timeLeft(of name: String) throws -> (usual: Double, left: Double) {
        let level = try #require(try node(name).levels["suspect"])
        return (try #require(level.thresholdSeconds), try #require(level.secondsLeft))
    }
}

extension Audience {
    mutating func waitForTrust(in names: Set<String>) throws {
        var left = names
        while !left.isEmpty {
            guard let item = try subscriber.next(timeout: testTimeout) else { throw NothingCame() }
            if case .event(.transition(let event), _) = item, event.to == .trusted { left.remove(event.node) }
        }
    }
    mutating func nextTransition() throws -> TransitionMessage {
        while let item = try subscriber.next(timeout: testTimeout) {
            if case .event(.transition(let transition), _) = item { return transition }
        }
        throw NothingCame()
    }
    mutating func nextNotice() throws -> NoticeMessage {
        while let item = try subscriber.next(timeout: testTimeout) {
            if case .event(.notice(let notice), _) = item, !notice.isAboutRun, !notice.isAboutMachine { return notice }
        }
        throw NothingCame()
    }
}
