import PhiAccrual
import PhiEvents

@testable import PhiNotifications

/// Causes that strike only a part of a domain, or strike slowly, and pods that others replace. Their pages are counted.
struct NightHistory {
    let life: AlertLife

    func playOneCause() throws {
        // A shard sees only a part of each cause.
        guard life.installation.layout != .shards else { return }
        try life.pass(seconds: AlertJudge.calm)
        let before = life.judges.map { $0.pages + $0.unstablePages }
        let allowed = try life.pick([losePartOfGroup, loseRackSlowly, failJobs, replacePods, loopUnderNewNames])()
        try life.passUntilQuiet()
        for index in life.judges.indices where life.judges[index].model.receiver.kind == .pagerduty {
            let pages = life.judges[index].pages + life.judges[index].unstablePages - before[index]
            // Only the first receiver has no filter.
            let isRight = allowed.contains(pages) || index > 0 && pages == 0
            life.judges[index].expect(isRight, .quiet, "a cause made \(pages) pages, and not \(allowed)", at: life.now)
        }
    }

    private func nodes(of group: String) -> [Int] {
        life.fleet.indices { $0.identity.group == group && $0.isRunning }.shuffled(using: &life.random)
    }

    private func losePartOfGroup() -> ClosedRange<Int> {
        for node in nodes(of: "web").prefix(life.number(3...4)) {
            AlertHistory(life: life).crash(node, for: life.number(100...200))
        }
        return 1...1
    }

    private func loseRackSlowly() -> ClosedRange<Int> {
        let rack = life.pick(AlertLife.racks)
        let distance = life.number(1...8)
        let servers = life.fleet.indices { $0.labels["rack"] == rack && $0.interval == 1 }.shuffled(using: &life.random)
        for (step, node) in servers.enumerated() {
            life.after(step * distance) { AlertHistory(life: life).crash(node, for: 200 - step * distance) }
        }
        return 1...1
    }

    private func failJobs() -> ClosedRange<Int> {
        life.note("three jobs lose their database")
        let jobs = nodes(of: "job").prefix(3)
        for job in jobs {
            life.fleet[job].isFailing = true
            life.after(100) { life.fleet[job].isFailing = false }
        }
        // Two failures show no common cause, and their pages must not wait for a third.
        let runs = jobs.map { life.fleet[$0].nextBeat }.sorted()
        return runs.count == 3 && runs[2] - runs[1] < 10 ? 1...1 : 1...2
    }

    private func addPod() throws -> Int { try life.fleet.add(to: "pod", ["team": "a", "env": "prod"], at: life.now) }

    private func startPods() throws -> [Int] {
        let pods = try (0..<6).map { _ in try addPod() }
        try life.pass(seconds: 100)
        return pods
    }

    /// The successor comes before the death, at once, or late.
    private func replacePods() throws -> ClosedRange<Int> {
        let delay = life.pick([-25, -1, 0, 5, 120])
        life.note("pods are replaced after \(delay) s")
        for pod in try startPods().prefix(life.pick([1, 3])) {
            life.after(30) { life.fleet[pod].isRunning = false }
            life.after(30 + delay) { _ = try addPod() }
            life.after(30 + max(0, delay)) { life.fleet[pod].isRetired = true }
        }
        return delay < 10 ? 0...0 : 1...1
    }

    private func loopUnderNewNames() throws -> ClosedRange<Int> {
        var pod = try startPods()[0]
        let lifetime = life.number(6...20)
        life.note("pods die after \(lifetime) s")
        for _ in 0..<10 {
            life.fleet[pod].isRunning = false
            life.fleet[pod].isRetired = true
            try life.pass(seconds: 2)
            pod = try addPod()
            // For the judge, it is the same process after a restart.
            life.fleet[pod].incarnation += 1
            try life.pass(seconds: lifetime)
        }
        return 1...1
    }
}
