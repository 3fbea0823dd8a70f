import PhiAccrual
import PhiEvents

@testable import PhiDetectorService
@testable import PhiNotifications
@testable import WholeServiceTests

/// Compares what three detectors have sent and show with a single one. In a list of detectors, the single one comes first.
final class TwinJudge {
    /// The receivers of the single detector, or those of the cluster.
    final class Side {
        let receivers = [ModelReceiver(.pagerduty), ModelReceiver(.webhook)]
        /// In this episode, when each node was paged.
        var pages: [String: [Int]] = [:]
        /// These have also those whose page the cluster need not repeat.
        var pagedNodes: Set<String> = []
        var briefPages: Set<String> = []
        /// In this episode, when a pause or a goodbye first ended the alert of each node.
        var withdrawals: [String: Int] = [:]
        /// The nodes whose alert has ended in this episode.
        var resolvedNodes: Set<String> = []
        /// In this episode, the alerts about detectors.
        var ownAlerts: [Incident] = []
        var lastAliveCall = 0
        var longestTimeWithoutAliveCall = 0

        var configuration: [Receiver] {
            var deadMansSwitch = Receiver(.alive, "http://alive.invalid")
            deadMansSwitch.every = .seconds(1)
            return receivers.map(\.receiver) + [deadMansSwitch]
        }
    }

    let single = Side()
    let cluster = Side()
    var allowances: TwinAllowances
    /// The ids of the incidents that a detector has reported alone, and has then lost with its disk. A chat gets no end for them.
    var lostIncidents: Set<String> = []
    /// By detector, the notices about failed runs that it has shown in this episode.
    var failureNotices: [String: Int] = [:]
    var story: [String] = []
    private(set) var violations: [String] = []
    private var start = 0
    private var second = 0

    init(hasListen: Bool) { allowances = TwinAllowances(hasListen: hasListen) }

    func beginEpisode(at second: Int, _ episode: TwinAllowances.Episode) {
        start = second
        allowances.episodes[second] = episode
        cluster.longestTimeWithoutAliveCall = 0
    }

    func deliver(_ delivery: Delivery, from detector: String, to side: Side, second: Int, time: Timestamp) throws
        -> Outcome
    {
        guard delivery.receiver.kind != .alive else {
            side.longestTimeWithoutAliveCall = max(side.longestTimeWithoutAliveCall, second - side.lastAliveCall)
            side.lastAliveCall = second
            return .accepted
        }
        let isLog = delivery.receiver.kind == .webhook
        for message in delivery.messages where isLog {
            let incident = message.incident
            story.append(
                "\(second):   \(detector) sends \(message.phase) \(incident.id.suffix(4)): \(incident.summary.prefix(70))"
            )
            if incident.kind == .blind, message.phase == .firing { side.ownAlerts.append(incident) }
            // An alert that is silenced after a second may be over before the cluster has had to send it.
            for node in incident.nodes where message.phase == .silenced && side.pages[node] == [second - 1] {
                side.briefPages.insert(node)
            }
            if message.phase == .ended { side.resolvedNodes.formUnion(incident.nodes) }
            if message.phase == .silenced || incident.summary.contains("said goodbye") {
                for node in incident.nodes { side.withdrawals[node] = side.withdrawals[node] ?? second }
            }
            for node in incident.nodes where message.phase == .firing {
                side.pagedNodes.insert(node)
                guard message.step == .opened || !side.receivers[1].covers(node) else { continue }
                // A pause may end before the cluster's sender has heard of it. Its alert has then stayed open.
                if side === single, message.isReopened, cluster.receivers[1].covers(node) { continue }
                // It may also be so short that only the cluster's sender has seen it.
                let wasJustWithdrawn = side.withdrawals[node].map { second - $0 <= 2 } ?? false
                if side === cluster, message.isReopened, wasJustWithdrawn, single.withdrawals[node] == nil { continue }
                side.pages[node, default: []].append(second)
            }
        }
        return try side.receivers[isLog ? 1 : 0].receive(delivery, second: second, time: time)
    }

    private func expect<Value: Equatable>(_ found: Value, _ wanted: Value, _ what: String) {
        if found != wanted { violations.append("at \(second) s, \(what): \(found) instead of \(wanted)") }
    }

    /// Compares all episodes so far, because a new detector must know the past too.
    func judgeAvailability(of all: [SimulatedService], _ nodes: [NodeAnnouncement], episodeLength: Int) throws {
        for start in allowances.episodes.keys.sorted() {
            let from = Instant(nanoseconds: 0) + .seconds(start)
            let figures = try all.map { try $0.availability(from: from, for: .seconds(episodeLength)) }
            for (member, found) in zip(all, figures).dropFirst() {
                for node in nodes.map(\.identity.description) {
                    let tolerance = allowances.secondsOfHistory(of: node, at: member.name, inEpisode: start)
                    let times = [found[node], figures[0][node]].map { each in
                        [each?.trusted, each?.suspected, each?.paused, each?.unknown].map { Int($0 ?? 0) }
                    }
                    guard zip(times[0], times[1]).contains(where: { abs($0 - $1) > tolerance }) else { continue }
                    expect(times[0], times[1], "the times of \(node) from \(start) s at \(member.name)")
                }
            }
        }
    }

    func judgeClock(of victim: Int, in all: [SimulatedService], at second: Int) {
        for member in all.dropFirst()
        where !member.problems.contains(where: { $0.text.hasPrefix("the clock of d\(victim)") }) {
            violations.append("at \(second) s, \(member.name) does not name the clock")
        }
    }

    func judgeEpisode(of all: [SimulatedService], _ nodes: [NodeAnnouncement], at second: Int) {
        self.second = second
        guard let episode = allowances.episodes[start] else { return }
        for (wanted, found) in zip(single.receivers, cluster.receivers) {
            expect(
                Set(found.alerts.filter { !lostIncidents.contains($0.key) }.values.flatMap(\.nodes)),
                Set(wanted.alerts.values.flatMap(\.nodes)), "alerts at \(found.receiver.kind)")
            expect(found.alerts.values.count { $0.kind == .blind }, 0, "alerts about the cluster")
        }
        let notices = all.map { failureNotices.removeValue(forKey: $0.name) ?? 0 }
        for (member, count) in zip(all, notices).dropFirst() {
            compare(member, with: all[0], nodes)
            if !episode.affects(member.name) { expect(count, notices[0], "notices of failed runs at \(member.name)") }
        }
        judgePages(in: episode)
        judgeOwnAlerts(in: episode)
    }

    private func compare(_ member: SimulatedService, with single: SimulatedService, _ nodes: [NodeAnnouncement]) {
        expect(
            member.states.filter { $1 != .trusted }, single.states.filter { $1 != .trusted }, "states at \(member.name)"
        )
        expect(member.states.count, single.states.count, "nodes at \(member.name)")
        expect(member.nodesInIncidents, single.nodesInIncidents, "incidents at \(member.name)")
        expect(member.headline, single.headline, "headline at \(member.name)")
        expect(member.exitStatus, single.exitStatus, "exit status at \(member.name)")
        for node in nodes {
            let since = allowances.lostAnswers[node.identity]
            expect(
                member.details(of: node, runsSince: since), single.details(of: node, runsSince: since),
                "\(node.identity) at \(member.name)")
        }
    }

    private func judgePages(in episode: TwinAllowances.Episode) {
        let wanted = exchange(&single.pages, with: [:])
        let brief = exchange(&single.briefPages, with: [])
        let paged = exchange(&single.pagedNodes, with: [])
        let withdrawals = exchange(&single.withdrawals, with: [:])
        let resolved = exchange(&single.resolvedNodes, with: [])
        cluster.withdrawals = [:]
        let found = exchange(&cluster.pages, with: [:])
        for (node, times) in wanted {
            guard let due = times.dropFirst(brief.contains(node) ? 1 : 0).first else { continue }
            let latest = due + allowances.delayOfPage(for: node, inEpisode: start)
            // A missed run that is found only when etcd is back alerts no one if the job is paused or gone by then.
            let isFoundLate = allowances.lacksPings(of: node) && due >= episode.begin
            if isFoundLate, (due...latest).contains(withdrawals[node] ?? -1) { continue }
            expect(found[node]?.first ?? .max <= latest, true, "\(node) is paged in time")
        }
        for (node, times) in found {
            let count = wanted[node]?.count ?? (paged.contains(node) ? 1 : 0)
            // Only one detector gets the ping that ends an alert, so the others may send that alert again.
            let mayReopen = resolved.contains(node) && allowances.lacksPings(of: node)
            let isDue = count > 0 || mayReopen || allowances.mayBlame(node, inEpisode: start)
            expect(isDue, true, "only the cluster pages for \(node)")
            // A new sender may repeat the last message. Without etcd, each detector writes to a chat.
            expect(
                times.count <= (episode.fault == .etcdAway ? 3 * count : count) + 1, true,
                "few repeated pages for \(node)")
        }
    }

    private func judgeOwnAlerts(in episode: TwinAllowances.Episode) {
        let alerts = exchange(&cluster.ownAlerts, with: [])
        expect(alerts.filter { $0.severity == "critical" }.map(\.summary), [], "pages about the cluster")
        if episode.fault == .rebooted { expect(alerts.map(\.summary), [], "warnings about a reboot") }
        if [.frozen, .fullDisk, .cutFromEtcd, .etcdAway].contains(episode.fault), episode.seconds > 60 {
            expect(alerts.isEmpty, false, "no one is warned")
        }
        let silence = max(cluster.longestTimeWithoutAliveCall, second - cluster.lastAliveCall)
        expect(
            silence <= allowances.delayOfSender(inEpisode: start) + 3, true,
            "the dead man's switch waits for \(silence) s")
    }
}
