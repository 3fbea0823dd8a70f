import PhiAccrual
import PhiEvents

@testable import PhiDetectorCluster
@testable import WholeServiceTests

/// Compares a cluster with the truth of a `ReachLife`, once a second.
///
/// A node is alive while one detector hears it. Conversely, a dead node is found in the time of the detectors with good links, and no
/// goodbye that the node has outlived hides that.
struct ReachJudge {
    private var judgedRevision: Int64 = 0

    mutating func brokenPromise(in life: ReachLife) -> String? {
        let view = life.world.view
        let written = life.world.server.data.history.reversed().prefix { $0.revision > judgedRevision }
        judgedRevision = life.world.server.data.revision
        let events = written.filter { $0.key.hasPrefix(view.keys.feed.start) }.compactMap(ClusterEvent.init)
        for sender in life.senders where life.second > 15 {
            let found = Case(life: life, sender: sender, view: view)
            let blames = events.filter { $0.message.node == sender.identity }.lazy.compactMap(found.blame)
            if let broken = blames.first ?? found.wrongState ?? found.wrongWarning {
                let writes = life.world.server.data.history.filter {
                    $0.key.contains("/\(sender.identity)") && !$0.key.contains("/verdicts/")
                }
                let last = writes.suffix(12).map {
                    "\($0.revision) \($0.key) \(String(decoding: $0.value ?? [], as: UTF8.self))"
                }
                return (["\(sender.identity) \(broken). Its last keys in etcd:"] + last).joined(separator: "\n")
            }
        }
        return nil
    }

    private struct Case {
        let life: ReachLife
        let sender: ReachLife.Sender
        let view: ClusterView

        private var verdicts: [Verdict] { view.nodes[sender.identity]?.record.value?.verdicts ?? [] }
        private var isPresent: Bool { view.presence(of: sender.identity) != 0 }
        private var age: Int { life.second - sender.changedAt }
        private func wasUndisturbed(for seconds: Int) -> Bool { life.second - life.troubleAt > seconds }

        /// The detectors that have got the node's last heartbeats without a gap. They had time to trust it, and to tell the others.
        private func listeners(forSeconds count: Int, until end: Int) -> [String] {
            life.names.filter { name in
                let arrivals = sender.arrivals[name, default: []].filter { $0 <= end }
                return Array(arrivals.suffix(count)) == Array(end - count + 1...end)
            }
        }

        func blame(_ event: ClusterEvent) -> String? {
            guard case .transition(let change) = event.message, change.to == .suspected else { return nil }
            if sender.state == .left, wasUndisturbed(for: age + 20) { return "is suspected after its goodbye" }
            guard sender.kind != .probed, change.incarnation == sender.incarnation else { return nil }
            let timeout = ReachLife.timeouts[change.level == "suspect" ? 0 : 1]
            // A detector that is cut off delays no death beyond its lease. One that stops must have been asked before.
            let cutOff = life.away?.detector.run != nil || age < 15 ? life.away?.detector.name : nil
            for silence in 0..<timeout - 1 {
                guard let name = listeners(forSeconds: 10, until: life.second - silence).first(where: { $0 != cutOff })
                else { continue }
                return "is suspected at \(change.level), but \(name) heard it \(silence) s ago"
            }
            return nil
        }

        var wrongState: String? {
            switch sender.state {
            case .up: wrongStateOfLiving
            case .dead: wrongStateOfDead
            case .left:
                age > 35 && wasUndisturbed(for: age + 20) && verdicts[0] != .left ? "has left, but is \(verdicts)" : nil
            }
        }

        private var wrongStateOfLiving: String? {
            let listeners = listeners(forSeconds: 10, until: life.second)
            // A lossy detector that still trusts an earlier start votes against the new one.
            guard age > (life.lossy == nil ? 10 : 20), !listeners.isEmpty else { return nil }
            let isTrusted = verdicts[0] == .trusted && isPresent
            if sender.kind != .probed || 2 * listeners.count >= life.names.count {
                return isTrusted ? nil : "is \(verdicts), but \(listeners) hear it"
            }
            let isOutvoted = 2 * sender.reach.count < life.names.count && age > 20 && wasUndisturbed(for: 300)
            return isOutvoted && sender.goodbyeAt == nil && isTrusted ? "is trusted, but most probes fail" : nil
        }

        private var wrongStateOfDead: String? {
            let hasOutlivedGoodbye = sender.goodbyeAt.map {
                sender.newsAt > $0 + 5 && wasUndisturbed(for: life.second - $0)
            }
            // Without a second detector that knows the node, the lossy one decides in its own time.
            let knowing = life.names.filter {
                life.world.detectors[$0]?.status(of: sender.identity).map(knows) == true
            }
            let isUsual = knowing.count > 2 || life.lossy.map(knowing.contains) != true
            for (level, timeout) in ReachLife.timeouts.enumerated() {
                let silence = life.second - sender.newsAt
                let limit =
                    isUsual && !knowing.isEmpty && wasUndisturbed(for: silence + 15) ? timeout + 1 : 5 * timeout + 25
                guard silence > limit, !isUndecided else { continue }
                if verdicts[level] == .trusted || isPresent {
                    return "was last heard \(silence) s ago, but is \(verdicts)"
                }
                if verdicts[level] == .left, hasOutlivedGoodbye ?? true { return "has died, but is \(verdicts)" }
            }
            return nil
        }

        private func knows(_ status: NodeStatus) -> Bool {
            status.incarnation == sender.incarnation && status.samples >= 2 && status.levels[0].verdict != .left
        }

        /// People are told of a node whose only listener is gone.
        private var isUndecided: Bool {
            let only = view.nodes[sender.identity]?.record.value?.heardOnlyBy
            return only != nil && !wasUndisturbed(for: 15)
        }

        var wrongWarning: String? {
            guard sender.state == .up, age > 45, wasUndisturbed(for: 45), sender.reach != [life.lossy ?? ""] else {
                return nil
            }
            let missing = Set(life.names).subtracting(sender.reach)
            for name in life.names {
                let warning = life.world.detectors[name]?.cluster?.part.status.warning ?? ""
                if life.second > 290, !warning.isEmpty { return "reaches all, but \(name) warns: \(warning)" }
                guard life.lossy.map(sender.reach.contains) != true, !missing.isEmpty else { continue }
                let namesBoth =
                    missing.contains(where: warning.contains) && sender.reach.contains(where: warning.contains)
                if !namesBoth { return "does not reach \(missing.sorted()), but \(name) warns: '\(warning)'" }
            }
            return nil
        }
    }
}
