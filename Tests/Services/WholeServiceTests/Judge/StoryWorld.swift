import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import Synchronization

@testable import PhiClient
@testable import PhiDetectorService
@testable import PhiNotifications

/// Plays a story: the senders, the operators, and a program that follows the members, around a detector with the default settings.
/// That detector may be one of a cluster. The nodes then send to all, while faults, commands, and pings concern only the first.
final class StoryWorld {
    /// A process that has a connection to the detector: a node, the relay, or the prober.
    private struct Sender {
        /// By detector.
        var connections: [Int: SimulatedConnection] = [:]
        var trouble: Fault.Kind?
    }
    private struct Node {
        let announcement: NodeAnnouncement
        var incarnation: UInt32 = 1
        var sequence: UInt32 = 0
        var trouble: Fault.Kind?
        /// By detector, the connection through which it has last announced itself.
        var announcedAt: [Int: SimulatedConnection] = [:]
    }
    /// The jobs whose last ping the detector has acknowledged.
    private final class Acknowledgements: Sendable { let jobs = Mutex<Set<Int>>([]) }

    static let jobPeriod = 60
    /// A sender tries for so many seconds to deliver a ping.
    private static let pingPatience = 10
    private static let start = Instant(nanoseconds: 0) + .seconds(3600)
    private static let ticksPerSecond = 5

    private let story: Story
    private let detectors: [SimulatedService]
    private var service: SimulatedService { detectors[0] }
    private var judge = UserJudge()
    private var nodes: [Node]
    private var senders: [Part: Sender] = [:]
    private var detectorTrouble: Fault.Kind?
    private var receiverTrouble: Fault.Kind?
    private var unsentPings: [Int: (ping: Ping?, until: Int)] = [:]
    private let acknowledged = Acknowledgements()
    private var openCommands: [(command: Command, inbox: Inbox)] = []
    private var membership = Membership(of: NodeSelection(), level: nil)
    private var memberRequest: (inbox: Inbox, since: Int)?
    private var second = 0
    /// Those that the receiver has accepted.
    private(set) var messages: [(second: Int, message: Message)] = []

    init(_ story: Story, detectors count: Int = 1) throws {
        var configuration = ServiceConfiguration()
        var receiver = Receiver(.webhook, "http://receiver.invalid")
        try receiver.complete()
        configuration.notify = [receiver]
        self.story = story
        let clock = SimulatedClock(at: Self.start)
        let etcd = count > 1 ? EtcdServer(minLease: .seconds(1), seed: story.seed, clock: clock) : nil
        detectors = try (0..<count).map { index in
            if etcd != nil { configuration.cluster.detector = "d\(index)" }
            let machine = etcd.map(SimulatedMachine.init(beside:)) ?? SimulatedMachine(clock: clock)
            return try SimulatedService(configuration, on: machine, seed: story.seed + UInt64(index))
        }
        nodes = try Cast.nodes.map { Node(announcement: try NodeAnnouncement(identity: $0, labels: [:])) }
        for detector in detectors {
            detector.machine.deliver = { [unowned self] delivery in
                guard receiverTrouble == nil else { return .unavailable("no answer") }
                for message in delivery.messages { judge.note(message, at: second) }
                messages += delivery.messages.map { (second, $0) }
                return .accepted
            }
        }
    }

    /// Of the messages that the receiver has accepted.
    var summaries: [String] { messages.map(\.message.incident.summary) }

    /// - Parameter end: The second at which to break off.
    /// - Returns: What a user would complain of.
    func play(until end: Int = Story.length) throws -> [Complaint] {
        for second in 0..<min(end, Story.length) {
            self.second = second
            service.machine.etcd?.endLeases()
            try followFaults()
            for command in story.commands where command.second == second { try carryOut(command) }
            for tick in 0..<Self.ticksPerSecond {
                for index in stride(from: tick, to: nodes.count, by: Self.ticksPerSecond) { act(index) }
                service.machine.clock.run(
                    detectors, until: Self.start + .seconds(second) + .seconds(tick + 1) / Self.ticksPerSecond)
                try readMembers()
            }
            collectAnswers()
            judge.endSecond(second, truth)
        }
        if end >= Story.length { judge.finish() }
        return judge.complaints
    }

    private var truth: UserJudge.Truth {
        let carriers = [Part.relay, .prober].map { senders[$0]?.trouble }
        let ofCarriers = Cast.ways.map { $0 == .relayed ? carriers[0] : $0 == .probed ? carriers[1] : nil }
        return UserJudge.Truth(
            own: nodes.map(\.trouble), ofCarriers: ofCarriers, detector: detectorTrouble,
            isReceiverUp: receiverTrouble == nil)
    }

    // MARK: Faults

    /// If faults overlap, the earlier one decides.
    private func trouble(of parts: Part...) -> Fault.Kind? {
        story.faults.filter { $0.isActive(at: second) && parts.contains($0.part) }.min { $0.start < $1.start }?.kind
    }

    private func followFaults() throws {
        guard second == 0 || story.faults.contains(where: { $0.isActive(at: second) != $0.isActive(at: second - 1) })
        else {
            return
        }
        receiverTrouble = trouble(of: .receiver)
        try followDetector(trouble(of: .detector))
        for carrier in [Part.relay, .prober] { follow(carrier, trouble(of: carrier)) }
        for index in nodes.indices { follow(node: index, trouble(of: .node(index), .group(Cast.nodes[index].group))) }
    }

    private func followDetector(_ trouble: Fault.Kind?) throws {
        let former = exchange(&detectorTrouble, with: trouble)
        guard trouble != former else { return }
        service.isFrozen = trouble == .hang
        switch trouble {
        case .crash:
            service.crash()
            loseQueuedPings()
        case .stop, .finish: service.stop()
        case .hang, .cut, nil:
            if former == .crash { service.kill() }
            try service.start()
            service.isFrozen = trouble == .hang
        }
    }

    private func loseQueuedPings() {
        for (index, unsent) in unsentPings where unsent.ping == nil {
            judge.noteReport(of: index, isDelivered: acknowledged.jobs.withLock { $0.contains(index) })
            unsentPings[index] = nil
        }
    }

    private func follow(_ carrier: Part, _ trouble: Fault.Kind?) {
        guard trouble != senders[carrier]?.trouble else { return }
        // A prober says goodbye for its targets. A relay only passes on what its nodes say.
        if carrier == .prober, trouble == .stop {
            for index in Cast.indices(of: carrier) {
                send(.leaving, of: index, after: .stoppedProber(of: Cast.nodes[index]))
            }
        }
        if trouble == .crash || trouble == .stop { disconnect(carrier) }
        senders[carrier, default: Sender()].trouble = trouble
    }

    private func follow(node index: Int, _ trouble: Fault.Kind?) {
        let former = nodes[index].trouble
        guard trouble != former else { return }
        let way = Cast.ways[index]
        let saysGoodbye = former == nil && (trouble == .stop || trouble == .finish)
        // A target does not tell its prober that it was stopped. One that has finished is taken from the prober's list.
        if saysGoodbye, way != .job, way != .probed || trouble == .finish {
            send(.leaving, of: index, after: trouble == .stop ? .stop(of: Cast.nodes[index]) : nil)
        }
        if saysGoodbye, way == .job, trouble == .finish { queue(.leaving, of: index) }
        if way == .direct, trouble == .crash || saysGoodbye { disconnect(.node(index)) }
        nodes[index].trouble = trouble
        guard way != .probed, former == .crash || former == .stop || former == .finish else { return }
        nodes[index].incarnation = UInt32(second)
        nodes[index].sequence = 0
        nodes[index].announcedAt = [:]
    }

    private func disconnect(_ part: Part) {
        for (number, detector) in detectors.enumerated() where number > 0 || detectorTrouble != .cut {
            detector.close(senders[part]?.connections[number])
        }
        senders[part]?.connections = [:]
    }

    // MARK: Senders

    private func act(_ index: Int) {
        guard Cast.ways[index] == .job else {
            if nodes[index].trouble == nil { send(.alive, of: index) }
            // A process that hangs or is dead counts no heartbeats.
            if nodes[index].trouble == nil || nodes[index].trouble == .cut { nodes[index].sequence += 1 }
            return
        }
        if second % Self.jobPeriod == index {
            let trouble = nodes[index].trouble
            if trouble == nil || trouble == .crash { queue(trouble == nil ? .alive : .failed, of: index) }
            if trouble == .hang { queue(.started, of: index) }
            judge.noteRun(of: index, hasSucceeded: trouble == nil)
        }
        guard let unsent = unsentPings[index] else { return }
        let isDelivered = acknowledged.jobs.withLock { $0.contains(index) }
        if isDelivered || second > unsent.until {
            judge.noteReport(of: index, isDelivered: isDelivered)
            return unsentPings[index] = nil
        }
        // The request waits in the system's queue until the detector runs again. If it crashes instead, the report is lost.
        if detectorTrouble == .hang { unsentPings[index] = (nil, second + Self.pingPatience) }
        guard let ping = unsent.ping, detectorTrouble == nil || detectorTrouble == .hang else { return }
        service.send(ping) { [acknowledged] _ in acknowledged.jobs.withLock { _ = $0.insert(index) } }
    }

    private func queue(_ report: Ping.Report, of index: Int) {
        let interval = Duration.seconds(Self.jobPeriod).nanoseconds
        let ping = Ping(report, of: nodes[index].announcement, interval: interval, reason: "exit status 1")
        acknowledged.jobs.withLock { _ = $0.remove(index) }
        unsentPings[index] = (ping, second + Self.pingPatience)
    }

    private func send(_ report: Heartbeat.Report, of index: Int, after reason: FailureReason? = nil) {
        for number in detectors.indices where number > 0 || detectorTrouble != .cut {
            send(report, of: index, after: reason, toDetector: number)
        }
    }

    private func send(_ report: Heartbeat.Report, of index: Int, after reason: FailureReason?, toDetector number: Int) {
        let service = detectors[number]
        let way = Cast.ways[index]
        let part: Part = way == .relayed ? .relay : way == .probed ? .prober : .node(index)
        var sender = senders[part] ?? Sender()
        guard sender.trouble == nil else { return }
        if !service.isOpen(sender.connections[number]) {
            guard !service.isFrozen else { return }
            let declaration: CarrierDeclaration? = way == .relayed ? .relay : way == .probed ? .prober : nil
            let address = declaration.map { $0 == .relay ? "10.0.1.1" : "10.0.2.1" } ?? "10.0.0.\(index + 1)"
            sender.connections[number] = service.connect(from: address, as: declaration)
            senders[part] = sender
        }
        guard let connection = sender.connections[number] else { return }
        let node = nodes[index]
        // A prober numbers its heartbeats by the time, and has no lives.
        var heartbeat = Heartbeat(
            key: node.announcement.key, incarnation: way == .probed ? 0 : node.incarnation,
            sequence: way == .probed ? UInt32(second) : node.sequence,
            sent: Timestamp(virtual: service.now).unixNanoseconds,
            announcedInterval: Duration.seconds(1).nanoseconds)
        heartbeat.report = report
        let announces = node.announcedAt[number] != connection || report != .alive || second.isMultiple(of: 10)
        nodes[index].announcedAt[number] = connection
        if let reason { service.send(reason.frame, through: connection) }
        service.send(heartbeat, of: announces ? node.announcement : nil, through: connection)
    }

    // MARK: People and programs

    private func carryOut(_ command: Command) throws {
        guard detectorTrouble == nil else { return }
        let request: DetectorRequest
        switch command.kind {
        case .pause(let part, let seconds, let isAlertsOnly):
            let first = Cast.nodes[Cast.indices(of: part)[0]]
            let group = try NodeSelection(groups: [first.group], nodes: [], labels: [])
            let target: NodeTarget = part == .group(first.group) ? .all(group) : .node(first)
            request = .pause(try PauseRequest(target, for: .seconds(seconds), isAlertsOnly: isAlertsOnly))
        case .tune(let group, let timeout):
            let policy = try Policy(parsing: "timeout=\(timeout)s")
            request = .tune(TuneRequest(level: "suspect", policy: policy, scope: .group(group)))
        case .forget(let node): request = .forget(.node(Cast.nodes[node]))
        case .reload(let after):
            judge.note(command)
            for detector in detectors { detector.reload { $0.incidents.waits.stated[.everyone] = .seconds(after) } }
            return
        }
        // A command that is not answered may have had its effect.
        judge.note(command)
        openCommands.append((command, service.ask(.detector(request))))
    }

    private func collectAnswers() {
        for open in openCommands { if case .success? = open.inbox.reply { judge.noteConfirmation(of: open.command) } }
        openCommands.removeAll { $0.inbox.reply != nil }
    }

    private func readMembers() throws {
        if let page = try memberRequest?.inbox.page() {
            judge.note(membership.apply(page))
            memberRequest = nil
        }
        if let since = memberRequest?.since, second - since >= 3 {
            judge.note(membership.noteSilence("no answer"))
            memberRequest = nil
        }
        guard memberRequest == nil else { return }
        memberRequest = (detectorTrouble == .cut ? Inbox() : service.ask(.members(membership.query)), second)
    }
}
