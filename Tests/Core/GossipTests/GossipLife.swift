import PhiAccrual
import PhiGossip
import PhiNetworkProfiles
import PhiSimulation

/// The random life of a cluster in virtual time. After each step, it compares what the running agents say with what happened.
struct GossipLife {
    enum Step: CaseIterable {
        case grow, crash, leave, massStop, restart, rollingRestart, powerCut, split, wrongSeed, forget
    }
    private enum Fate {
        case unborn, up, dead, left
        /// Agents may list it or not.
        case open
    }
    private static let second: Int64 = 1_000_000_000

    /// The promises that were broken.
    private(set) var faults: [String] = []
    private var cluster: GossipCluster
    private var random: SplitMix64
    private var fates: [Fate]
    private let keepsState: [Bool]
    /// Agents that may be suspected in the present step, although they are up at its end.
    private var excused: Set<Int> = []
    private var wasSplit = false

    init(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let size = Int.random(in: 0..<4, using: &random) == 0 ? 24 : Int.random(in: 4...10, using: &random)
        var watching = Detector.Configuration(
            levels: Level.standard, model: .adaptive(.init(profile: NetworkProfile.any?.lateness)))
        watching.rules.all.hold = HoldRule()
        watching.rules.all.joinWithin = 5 * Self.second
        var network = GossipNetwork()
        network.clockError = Bool.random(using: &random) ? 10_000_000 : 3 * Self.second
        cluster = try GossipCluster(
            of: size, .init(), detectors: size, watching: watching, network: network, seed: seed)
        let withState = Int.random(in: 0...2, using: &random)
        keepsState = (0..<size).map { _ in Int.random(in: 0..<2, using: &random) < withState }
        self.random = random
        fates = Array(repeating: .unborn, count: size)
    }

    mutating func run(steps: Int) {
        for number in 0..<(fates.count * 3 / 4) { start(number, seeds: number == 0 ? [] : [0]) }
        wait(12)
        for _ in 0..<steps where faults.isEmpty {
            let (step, began) = (Step.allCases.randomElement(using: &random) ?? .grow, cluster.now)
            excused = []
            take(step)
            wait(15)
            // Detectors learn from the silences of a split, and wait longer for a while.
            if step == .crash, wasSplit { wait(60) }
            check(since: began)
            faults = faults.map { "\(step) at \(began / Self.second) s: \($0)" }
        }
    }

    // MARK: Steps

    private mutating func take(_ step: Step) {
        let (up, down) = (agents { $0 == .up }, agents { $0 != .up })
        switch step {
        case .grow: for number in down.prefix(Int.random(in: 1...6, using: &random)) { start(number, seeds: [up[0]]) }
        case .crash: if up.count > 2 { stop(up[0], cleanly: false) }
        case .leave: if up.count > 2 { stop(up[0], cleanly: true) }
        case .massStop:
            let gap = Int64.random(in: 0...2, using: &random) * 1_000_000
            for number in up.dropFirst(Int.random(in: 1...2, using: &random)) {
                stop(number, cleanly: true)
                cluster.run(until: cluster.now + gap)
            }
        case .restart where up.count > 1:
            // Its seed is gone. It has the addresses, or the others find it.
            stop(up[0], cleanly: keepsState[up[0]] && Bool.random(using: &random))
            wait(Int64.random(in: 3...8, using: &random))
            start(up[0], seeds: Array(down.filter { fates[$0] != .unborn }.prefix(1)))
        case .rollingRestart where up.count > 1:
            for (index, number) in up.prefix(6).enumerated() {
                stop(number, cleanly: true)
                wait(3)
                start(number, seeds: [up[(index + 1) % up.count]])
                wait(4)
            }
        case .powerCut where up.allSatisfy { keepsState[$0] }:
            for number in up { stop(number, cleanly: false) }
            wait(20)
            for number in up { start(number, seeds: []) }
        case .split where up.count > 2: split(Array(up.prefix(Int.random(in: 1...up.count / 2, using: &random))))
        case .wrongSeed: startAlone()
        case .forget: forgetDead()
        case .restart, .rollingRestart, .powerCut, .split: break
        }
    }

    private mutating func split(_ side: [Int]) {
        (excused, wasSplit) = (Set(fates.indices), true)
        for number in side { cluster.move(number..<number + 1, toSide: 1) }
        wait(Int64.random(in: 15...80, using: &random))
        if side.count == 1, cluster.agents[side[0]].isolation(at: Instant(nanoseconds: cluster.now)) == nil {
            faults.append("\(side[0]) is cut off, and does not say so")
        }
        cluster.move(fates.indices, toSide: 0)
        wait(15)
    }

    private mutating func startAlone() {
        let unborn = agents { $0 == .unborn }
        guard unborn.count > 1 else { return }
        start(unborn[0], seeds: [unborn[1]])
        wait(13)
        if cluster.agents[unborn[0]].isolation(at: Instant(nanoseconds: cluster.now)) == nil {
            faults.append("\(unborn[0]) has reached no other, and does not say so")
        }
        cluster.crash(unborn[0])
        fates[unborn[0]] = .unborn
    }

    /// A dead agent that all have forgotten stays away, also from one that starts again.
    private mutating func forgetDead() {
        let up = agents { $0 == .up }
        guard let dead = agents({ $0 == .dead }).first, up.count > 1 else { return }
        for number in up { cluster.forget(dead, at: number) }
        fates[dead] = .open
        stop(up[0], cleanly: true)
        wait(3)
        start(up[0], seeds: [up[1]])
        wait(15)
        for number in up where transitions(of: dead, at: number).last?.to == .suspected {
            faults.append("\(number) suspects \(dead), which all have forgotten")
        }
    }

    private mutating func start(_ number: Int, seeds: [Int]) {
        var start = GossipCluster.Start(seeds: seeds)
        start.keepsState = keepsState[number]
        if fates[number] == .dead || fates[number] == .open { excused.insert(number) }
        // A goodbye that no running agent knows cannot be told from a death.
        for other in fates.indices where fates[other] == .left && !isRemembered(other) { fates[other] = .open }
        cluster.start(number, start)
        fates[number] = .up
    }

    private mutating func stop(_ number: Int, cleanly: Bool) {
        if cleanly { cluster.leave(number) } else { cluster.crash(number) }
        fates[number] = cleanly ? .left : .dead
    }

    private mutating func wait(_ seconds: Int64) { cluster.run(until: cluster.now + seconds * Self.second) }

    private mutating func agents(_ isWanted: (Fate) -> Bool) -> [Int] {
        fates.indices.filter { isWanted(fates[$0]) }.shuffled(using: &random)
    }

    // MARK: Promises

    private mutating func check(since began: Int64) {
        let up = fates.indices.filter { fates[$0] == .up }
        for number in up {
            for other in fates.indices where other != number {
                let changes = transitions(of: other, at: number)
                let verdict = changes.last?.to
                let wasSuspected = changes.contains { $0.to == .suspected && $0.at.nanoseconds >= began }
                let wasRevived = changes.contains { $0.from == .suspected && $0.at.nanoseconds >= began }
                let isRight =
                    switch fates[other] {
                    case .up: verdict == .trusted && (!wasSuspected || excused.contains(other))
                    case .dead: verdict == .suspected && !wasRevived
                    case .left: verdict != .suspected && !wasSuspected && verdict != .trusted
                    case .open: verdict != .trusted
                    case .unborn: verdict == nil
                    }
                if !isRight {
                    faults.append("\(other) is \(fates[other]), but \(number) said \(changes.suffix(3).map(\.to))")
                }
            }
            if up.count > 1, cluster.agents[number].isolation(at: Instant(nanoseconds: cluster.now)) != nil {
                faults.append("\(number) says that no other answers")
            }
        }
        for number in fates.indices where fates[number] != .up && cluster.isRunning(number) {
            faults.append("\(number) does not end")
        }
    }

    private func isRemembered(_ other: Int) -> Bool {
        fates.indices.contains { number in
            fates[number] == .up
                && cluster.agents[number].saved(at: Instant(nanoseconds: cluster.now)).ended.contains {
                    $0.key == cluster.key(of: other) && $0.counter == cluster.agents[other].counter
                }
        }
    }

    /// Those of the first level.
    private func transitions(of other: Int, at number: Int) -> [Transition] {
        cluster.observers[number].events.compactMap { event in
            guard case .transition(let change) = event, change.level == 0, change.node.name == "\(other)" else {
                return nil
            }
            return change
        }
    }
}
