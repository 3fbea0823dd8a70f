import PhiAccrual
import PhiConfiguration
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiNotifications

/// The promise: what an answer, an alert, or an event has shown is still there after a kill. The converse: a restart shows nothing
/// that an event has overtaken, and tells no one the same thing again.
@Suite struct `Whatever a detector has shown` {
    @Test(arguments: historySeeds(300, quickly: withSlow(16, quickly: 3), kept: [26, 39]))
    func `is there after a kill`(seed: UInt64) throws {
        try KilledSite(seed: seed, detectors: 1).play()
    }

    @Test(.slow, arguments: historySeeds(60, quickly: 2))
    func `is there after a kill in a cluster`(seed: UInt64) throws {
        try KilledSite(seed: seed, detectors: 3).play()
    }
}

/// Nodes fail, change, and recover in quick succession, and the detector is killed just after it has shown something new.
///
/// Each action has a number, which its reason, its output, and its labels carry. So the judge can tell how old a text is.
private final class KilledSite {
    private enum Kind { case job, service, probed }
    private struct Node {
        let identity: NodeIdentity
        let kind: Kind
        var labels: [String: String] = [:]
        /// The number of the action with which its present failure began; nil while it is well.
        var failedAt: Int?
        var lastError = 0
        /// When it last recovered.
        var recoveredAt = Timestamp(unixNanoseconds: 0)
        var incarnation: UInt32 = 1

        var announcement: NodeAnnouncement { get throws { try NodeAnnouncement(identity: identity, labels: labels) } }
    }
    /// What `phi incidents` and `phi status` answer.
    private struct Answers: Equatable {
        var incidents: [Incident] = []
        /// The reasons of the suspected nodes, by name.
        var failures: [String: String] = [:]
    }

    private let detectors: [SimulatedService]
    private var first: SimulatedService { detectors[0] }
    private var random: SplitMix64
    private var nodes: [Node]
    private var lastAction = 0
    private var nextBeat: Instant
    private var events: [EventMessage] = []
    private var pages: [Message] = []
    private var story: [String] = []

    init(seed: UInt64, detectors count: Int) throws {
        var random = SplitMix64(seed: seed)
        var configuration = ServiceConfiguration()
        var receiver = Receiver(.webhook, "http://receiver.invalid")
        try receiver.complete()
        configuration.notify = [receiver]
        configuration.incidents.after = random.chance(0.8) ? .zero : .seconds(1)
        let clock = SimulatedClock(at: Instant(nanoseconds: 0) + .seconds(3600))
        let etcd = count > 1 ? EtcdServer(minLease: .seconds(1), seed: seed, clock: clock) : nil
        let timeOfWrite = Duration.milliseconds(Int.random(in: 0...100, using: &random))
        detectors = try (0..<count).map { index in
            if etcd != nil { configuration.cluster.detector = "d\(index)" }
            let machine = etcd.map(SimulatedMachine.init(beside:)) ?? SimulatedMachine(clock: clock)
            machine.timeOfWrite = timeOfWrite
            return try SimulatedService(configuration, on: machine, seed: random.next())
        }
        nodes = try [Kind.job, .job, .job, .service, .probed].enumerated().map { index, kind in
            Node(identity: try NodeIdentity(group: "g\(index)", name: "n\(index)"), kind: kind)
        }
        nextBeat = clock.now
        self.random = random
        let record: (EventMessage) -> Void = { [unowned self] in events.append($0) }
        if etcd == nil { first.machine.onEvent = record } else { first.machine.onEventOfCluster = record }
        for detector in detectors {
            detector.machine.deliver = { [unowned self] delivery in
                pages += delivery.messages
                return .accepted
            }
        }
    }

    func play() throws {
        try pass(.seconds(12))
        for index in nodes.indices where nodes[index].kind == .job { try ping(.alive, of: index) }
        try pass(.seconds(1))
        for _ in 0..<4 {
            for _ in 0..<Int.random(in: 1...6, using: &random) {
                try pass(.milliseconds(Int.random(in: 0...(random.chance(0.7) ? 400 : 2000), using: &random)))
                try act(on: .random(in: nodes.indices, using: &random))
            }
            let shown = try watchUntilNews()
            let paged = pages.map(\.incident)
            let killed = random.chance(0.5) ? detectors : [first]
            for detector in killed { detector.kill() }
            story.append("killed \(killed.count)")
            try pass(.milliseconds(Int.random(in: 0...2000, using: &random)))
            let restart = Timestamp(virtual: first.now)
            for detector in killed { try detector.start() }
            // A detector of a cluster must join it again, and learns of another one's alert only by its own verdicts.
            try pass(.seconds(detectors.count > 1 ? 16 : 0))
            judge(try ask(), hasKept: shown, andPages: paged)
            try pass(.seconds(16))
            let settled = try ask()
            judge(settled, hasKept: shown, andPages: paged)
            judge(settled, isAsNewAsEventsBefore: restart)
        }
        judgeRepetitions()
    }

    // MARK: The world

    private func pass(_ time: Duration) throws {
        let end = first.now + time
        while nextBeat <= end {
            first.machine.clock.run(detectors, until: nextBeat)
            first.machine.etcd?.endLeases()
            for index in nodes.indices where nodes[index].kind != .job && nodes[index].failedAt == nil {
                try beat(.alive, of: index)
            }
            nextBeat = nextBeat + .seconds(1)
        }
        first.machine.clock.run(detectors, until: end)
    }

    private func act(on index: Int) throws {
        lastAction += 1
        let isJob = nodes[index].kind == .job
        func note(_ deed: String) { story.append("\(lastAction): \(nodes[index].identity) \(deed)") }
        switch Int.random(in: 0..<10, using: &random) {
        case 0..<2 where isJob:
            note("hangs")
            try ping(.started, of: index)
        case 2..<4:
            note("is well")
            if nodes[index].failedAt != nil, nodes[index].kind == .service { nodes[index].incarnation += 1 }
            nodes[index].failedAt = nil
            nodes[index].recoveredAt = Timestamp(virtual: first.now)
            if isJob { try ping(.alive, of: index) }
            return
        case 4:
            note("is paused")
            let isAlertsOnly = random.chance(0.5)
            let pause = try PauseRequest(.node(nodes[index].identity), for: .seconds(5), isAlertsOnly: isAlertsOnly)
            first.ask(.detector(.pause(pause)))
            return
        default:
            // A program reports its failure once. A prober repeats its error, also after a restart.
            guard isJob || nodes[index].failedAt == nil else { return }
            if random.chance(0.3) { nodes[index].labels = ["version": "version \(lastAction)"] }
            note("fails")
            nodes[index].lastError = lastAction
            if isJob { try ping(.failed, of: index) } else { try beat(.failed, of: index) }
        }
        nodes[index].failedAt = nodes[index].failedAt ?? lastAction
    }

    private func ping(_ report: Ping.Report, of index: Int) throws {
        var ping = Ping(
            report, of: try nodes[index].announcement, interval: Duration.seconds(86_400).nanoseconds,
            reason: "error \(lastAction)", output: "output \(lastAction)")
        if report == .started { ping.options.maxDuration = .milliseconds(200) }
        guard random.chance(0.5) else { return first.send(ping) }
        for detector in detectors { detector.broadcast(ping) }
    }

    private func beat(_ report: Heartbeat.Report, of index: Int) throws {
        let node = nodes[index]
        let isProbed = node.kind == .probed
        let announcement = try node.announcement
        var heartbeat = Heartbeat(
            key: announcement.key, incarnation: isProbed ? 0 : node.incarnation,
            sequence: UInt32(nextBeat.nanoseconds / 1_000_000_000), announcedInterval: 1_000_000_000)
        heartbeat.report = report
        let reason = FailureReason("error \(node.lastError)", of: node.identity, probing: isProbed ? "tcp://db:1" : nil)
        for detector in detectors {
            if report == .failed { detector.send(reason.frame, through: nil) }
            detector.send(heartbeat, of: announcement)
        }
    }

    // MARK: The user

    /// - Returns: The last answers before the moment for a kill, which is mostly when an answer, an event, or a page was news.
    private func watchUntilNews() throws -> Answers {
        var shown = Answers()
        var requests = request()
        for _ in 0..<100 {
            let before = (shown, events.count, pages.count)
            try pass(.milliseconds(5))
            if let answers = try answers(to: requests) {
                shown = answers
                requests = request()
            }
            if before != (shown, events.count, pages.count), random.chance(0.4) { break }
        }
        return shown
    }

    private func ask() throws -> Answers {
        let requests = request()
        for _ in 0..<100 {
            try pass(.milliseconds(50))
            if let answers = try answers(to: requests) { return answers }
        }
        return try #require(nil as Answers?, "the detector does not answer")
    }

    private func request() -> (incidents: Inbox, status: Inbox) {
        (first.ask(.incidents), first.ask(.detector(.overview(OverviewRequest(limit: 10)))))
    }

    private func answers(to requests: (incidents: Inbox, status: Inbox)) throws -> Answers? {
        guard requests.status.reply != nil, let incidents = try requests.incidents.answer(IncidentsAnswer.self),
            let status = try requests.status.answer(OverviewAnswer.self)
        else { return nil }
        var answers = Answers(incidents: (incidents.open + incidents.closed).filter { $0.kind != .blind })
        for row in status.nodes where row.state == "suspected" { answers.failures[row.node] = row.failure ?? "" }
        return answers
    }

    // MARK: The judge

    private func judge(_ present: Answers, hasKept shown: Answers, andPages paged: [Incident]) {
        for earlier in shown.incidents + paged where earlier.kind != .blind {
            // The detectors of a cluster each have their own incidents, and any of them may send the alert.
            guard detectors.count == 1 || shown.incidents.contains(earlier) else { continue }
            guard let kept = present.incidents.first(where: { $0.id == earlier.id }) else {
                complain("the incident \"\(earlier.summary)\" is gone")
                continue
            }
            if earlier.ended != nil, kept.ended != earlier.ended { complain("the end \"\(earlier.summary)\" is gone") }
            guard kept.ended == nil, let node = nodes.first(where: { $0.identity.name == earlier.node }) else {
                continue
            }
            for word in ["error", "output", "version"] {
                expect(word, in: kept.text, of: node, isAsNewAs: earlier.text)
            }
        }
        for node in nodes {
            guard let earlier = shown.failures[node.identity.name], let kept = present.failures[node.identity.name]
            else { continue }
            expect("error", in: kept, of: node, isAsNewAs: earlier)
        }
    }

    private func judge(_ present: Answers, isAsNewAsEventsBefore restart: Timestamp) {
        for node in nodes {
            let own = events.filter { $0.node == node.identity && $0.kind != .incident && $0.place.at < restart }
            let last = own.reversed().lazy.compactMap(\.transitionOfFirstLevel).first
            let failure = present.failures[node.identity.name]
            if node.failedAt == nil, let last, last.to == .trusted, last.place.at >= node.recoveredAt, failure != nil {
                complain("\(node.identity) is suspected again after its recovery")
            }
            guard let failure, let last, last.to == .suspected else { continue }
            let text = own.filter { $0.place.sequence >= last.place.sequence }.map(\.text).joined(separator: "\n")
            expect("error", in: failure, of: node, isAsNewAs: text)
            for open in present.incidents
            where open.kind == .node && open.node == node.identity.name && open.ended == nil {
                // An open alert follows the runs of a job. Of another node, it keeps the reason of the suspicion.
                let reasons = node.kind == .job ? text : EventMessage.transition(last).text
                expect("error", in: open.text, of: node, isAsNewAs: reasons)
                for word in ["output", "version"] { expect(word, in: open.text, of: node, isAsNewAs: text) }
            }
        }
    }

    private func judgeRepetitions() {
        // A cluster may send an alert twice, when another detector takes over.
        guard detectors.count == 1 else { return }
        var told: Set<String> = []
        for case .notice(let notice) in events where notice.code != IncidentChange.Step.changed.code {
            guard let id = notice.incident?.id, !told.insert("\(notice.code) \(id)").inserted else { continue }
            complain("the event \(notice.code) of \(id) has come twice")
        }
        for page in pages where page.step != .changed && !page.isReopened {
            guard !told.insert("page \(page.step) \(page.incident.id)").inserted else { continue }
            complain("the page \"\(page.incident.summary)\" has come twice")
        }
    }

    /// What was said of a failure that is over need not be kept.
    private func expect(_ word: String, in text: String, of node: Node, isAsNewAs earlier: String) {
        func newest(in text: String) -> Int {
            text.split(separator: "\(word) ", omittingEmptySubsequences: false).dropFirst()
                .compactMap { Int($0.prefix(while: \.isNumber)) }.max() ?? 0
        }
        guard let failedAt = node.failedAt, newest(in: earlier) >= failedAt, newest(in: text) < newest(in: earlier)
        else { return }
        complain("\(word) \(newest(in: earlier)) of \(node.identity) was shown, and now it is \"\(text)\"")
    }

    private func complain(_ complaint: String) { Issue.record("\(complaint), after: \(story.joined(separator: "; "))") }
}

extension Incident {
    fileprivate var text: String { ([summary] + runs + outputs + labels.values).joined(separator: "\n") }
}

extension EventMessage {
    fileprivate var transitionOfFirstLevel: TransitionMessage? {
        guard case .transition(let change) = self, change.level == "suspect" else { return nil }
        return change
    }

    fileprivate var text: String {
        let reports: [String?] =
            switch self {
            case .transition(let change): [change.failure, change.run?.output]
            case .notice(let notice): [notice.reason, notice.output]
            }
        return (reports.compactMap(\.self) + labels.values).joined(separator: "\n")
    }
}
