import PhiAccrual
import PhiEvents

@testable import PhiNotifications
@testable import WholeServiceTests

/// The faults of a random life: first one cause alone, whose pages are counted, and then many at once.
struct AlertHistory {
    let life: AlertLife

    /// Five failures make something flap. Its alert may end early a few times, until it has learned how long the calm phases are.
    private static let maxPagesOfFlapping = 8

    func run() throws {
        try life.pass(seconds: 100)
        try playLoneCause()
        try NightHistory(life: life).playOneCause()
        for _ in 0..<life.number(5...12) {
            try playRandomFault()
            try life.pass(seconds: life.pick([0, 1, 5, 15, 15, 40, 40, 150]))
        }
        try life.passUntilQuiet()
    }

    // MARK: One cause

    private func playLoneCause() throws {
        let (node, rack) = (
            life.pick(life.fleet.indices { $0.interval == 1 && $0.labels["rack"] != nil }), life.pick(AlertLife.racks)
        )
        let parent = life.fleet.indices { $0.identity.group == "net" }[0]
        let causes: [(Int) -> Void] = [{ crash(node, for: $0) }, { cut(rack, for: $0) }, { crash(parent, for: $0) }]
        let (cause, flaps) = (life.number(0...2), life.number(0...2) == 0)
        if flaps {
            let (down, up) = (life.number(8...30), life.number(3...25))
            for cycle in 0..<12 { life.after(cycle * (down + up)) { causes[cause](down) } }
        } else {
            causes[cause](life.number(100...260))
        }
        try life.passUntilQuiet()
        // A shard sees neither the whole rack nor the parents in the other shard.
        guard life.installation.layout != .shards || cause == 0 else { return }
        let limit = flaps ? Self.maxPagesOfFlapping : 1
        for index in life.judges.indices where life.judges[index].model.receiver.kind != .alertmanager {
            let pages = max(life.judges[index].pages, life.judges[index].groupPages)
            life.judges[index].expect(pages <= limit, .quiet, "one cause made \(pages) pages", at: life.now)
            // Outages that are too short for an incident make their nodes unstable, and those are reported by group.
            let warnings = life.judges[index].unstablePages
            let maxWarnings = flaps ? Set(life.fleet.nodes.map(\.identity.group)).count : 0
            life.judges[index].expect(
                warnings <= maxWarnings, .quiet, "one cause made \(warnings) warnings", at: life.now)
        }
    }

    // MARK: Many faults

    private func playRandomFault() throws {
        let time = life.pick([4, 12, 30, 90, 200, 400])
        let node = life.pick(life.fleet.indices { _ in true })
        switch life.number(0...17) {
        case 0...2: crash(node, for: time)
        case 3...4: cut(life.pick(AlertLife.racks), for: time)
        case 5: loseRackInSteps(for: time)
        case 6:
            for node in life.fleet.indices(where: { $0.identity.group == "api" }) {
                life.after(life.number(0...60)) { crash(node, for: time) }
            }
        case 7: for node in life.fleet.indices(where: { $0.identity.group == "net" }) { crash(node, for: time) }
        case 8: fail(life.pick(life.fleet.indices(where: \.isJob)), for: time)
        case 9: flap(node)
        case 10: for _ in 0..<life.number(1...4) { try replaceWebNode(after: time) }
        case 11: try pause(life.fleet.indices { !$0.isRunning } + [node], for: time)
        case 12: breakReceiver(for: min(time, 200))
        case 13: reload()
        default: try restartParts()
        }
    }

    func crash(_ node: Int, for time: Int) {
        guard life.fleet[node].isRunning else { return }
        life.note("\(life.fleet[node].name) crashes for \(time) s")
        life.fleet[node].isRunning = false
        life.after(time) { life.fleet.start(node, at: life.now) }
    }

    private func cut(_ rack: String, for time: Int) {
        guard life.fleet.cutRacks.insert(rack).inserted else { return }
        life.note("rack \(rack) is cut off for \(time) s")
        life.after(time) { life.fleet.cutRacks.remove(rack) }
    }

    private func loseRackInSteps(for time: Int) {
        let (rack, distance) = (life.pick(AlertLife.racks), life.number(1...15))
        for (step, node) in life.fleet.indices(where: { $0.labels["rack"] == rack }).enumerated() {
            life.after(step * distance) { crash(node, for: time) }
        }
    }

    /// The job may be handed to the other team meanwhile.
    private func fail(_ job: Int, for time: Int) {
        life.note("\(life.fleet[job].name) fails for \(time) s")
        life.fleet[job].isFailing = true
        life.after(time / 3) {
            life.fleet[job].labels["team"] = life.pick(AlertLife.teams)
            life.note("\(life.fleet[job].name) has the labels \(life.fleet[job].labels)")
        }
        life.after(time) { life.fleet[job].isFailing = false }
    }

    private func flap(_ node: Int) {
        let (down, up, rack) = (life.number(1...25), life.number(2...20), life.pick([nil] + AlertLife.racks))
        for cycle in 0..<life.number(4...9) {
            life.after(cycle * (down + up)) { if let rack { cut(rack, for: down) } else { crash(node, for: down) } }
        }
    }

    /// A node with a new name takes the place of another. That one says goodbye, or dies and is forgotten later.
    private func replaceWebNode(after time: Int) throws {
        let candidates = life.fleet.indices { $0.identity.group == "web" && $0.isRunning }
        guard !candidates.isEmpty else { return }
        let old = life.pick(candidates)
        let node = life.fleet[old]
        try life.fleet.add(to: "web", life.labels(node.labels), at: life.now)
        life.fleet[old].isRunning = false
        if life.number(0...2) == 0, life.fleet.isConnected(old), life.installation.isComplete,
            life.now - node.lastHeard < 2
        {
            life.note("\(node.name) says goodbye")
            let goodbye = Heartbeat(
                key: node.key, incarnation: node.incarnation, sequence: node.sequence + 1, isLeaving: true)
            life.installation.receive(goodbye, from: node)
            life.fleet[old].isRetired = true
        } else {
            life.note("\(node.name) dies for good")
        }
        life.after(time) { forget(old) }
    }

    /// The operator waits until all parts run. A cluster goes on expecting a node that it trusts, so there the operator checks
    /// again later.
    private func forget(_ node: Int, isFirstTime: Bool = true) {
        guard life.installation.isComplete else { return life.after(20) { forget(node, isFirstTime: isFirstTime) } }
        if isFirstTime, life.installation.isTrustedByCluster(life.fleet[node]) {
            life.after(120) { forget(node, isFirstTime: false) }
        }
        life.note("\(life.fleet[node].name) is forgotten")
        life.installation.forget(life.fleet[node])
        life.fleet[node].isRetired = true
    }

    private func pause(_ nodes: [Int], for time: Int) throws {
        for node in nodes.suffix(life.number(1...3)) where life.fleet[node].pausedUntil < life.now + time {
            life.note("\(life.fleet[node].name) is paused for \(time) s")
            try life.installation.pause(life.fleet[node], for: time)
            life.fleet[node].pausedUntil = life.now + time
        }
        life.after(time) {}
    }

    private func breakReceiver(for time: Int) {
        let model = life.pick(life.judges).model
        model.failsUntil = max(model.failsUntil, life.now + time)
        model.failure =
            life.number(0...1) == 0 ? .losesAnswers : [.refusesConnections, .answersWithErrors][life.now % 2]
        life.note("\(model.receiver.name) fails for \(time) s: it \(model.failure)")
        life.after(time) {}
    }

    private func reload() {
        let model = life.pick(Array(life.judges.dropFirst())).model
        AlertLife.chooseFilter(of: &model.receiver, using: &life.random)
        life.settings.domains = life.pick([nil, ["rack"], []])
        life.settings.level = life.pick([life.settings.level, life.settings.level, nil, "evict"])
        life.note(
            "reload: \(model.receiver.name) selects \(model.receiver.group ?? "all") \(model.receiver.labels); \(life.settings)"
        )
        life.installation.reload(life.settings, life.judges.map(\.model.receiver))
        life.noteDisturbance()
    }

    private func restartParts() throws {
        // A goodbye that arrives while its detector stops is lost, and no rule can make up for that.
        try life.pass(seconds: 1)
        let (installation, time) = (life.installation, life.number(1...30))
        guard installation.isComplete else { return }
        switch life.number(installation.layout.hasSubscriber ? 0...4 : 0...0) {
        case 1:
            life.note("the subscriber stops for \(time) s")
            installation.stopSubscriber()
            // No one remembers a node that the detectors have lost. That an alert about it stays open is still checked.
            for node in life.fleet.nodes.indices { life.fleet[node].isKnownToSubscriber = false }
            life.after(time) { try installation.startSubscriber() }
        case 2 where installation.layout.isCluster:
            life.note("etcd stops for \(time) s")
            installation.server.stop()
            life.after(time) { installation.server.start() }
        case 3:
            life.note("two detectors lose their state, and stop for \(time) s")
            for index in 0...1 { restartDetector(index, after: time, keepingState: false) }
            for node in life.fleet.nodes.indices {
                if life.fleet[node].timesHeard >= 4 { life.fleet[node].isKnownToSubscriber = true }
                life.fleet[node].timesHeard = 0
            }
        default:
            let index = life.number(0...installation.layout.detectorCount - 1)
            life.note("detector \(index) stops for \(time) s")
            restartDetector(index, after: time, keepingState: true)
        }
    }

    private func restartDetector(_ index: Int, after time: Int, keepingState: Bool) {
        life.installation.stopDetector(index, keepingState: keepingState)
        life.after(time) { try life.installation.startDetector(index) }
    }
}
