import PhiAccrual
import PhiConfiguration
import PhiEvents

@testable import PhiDetectorCluster
@testable import PhiDetectorService
@testable import PhiNotifications
@testable import WholeServiceTests

/// A random life of machines with `phi beat` and `phi lead`, detectors with a pager, and etcd, in virtual time.
///
/// Machines die, freeze, and are replaced or copied under their names. Any two of a machine, the detectors, and etcd are cut from
/// each other. Faults overlap, and some last until the judge must have seen a job or a warning.
final class LeadWorld {
    private struct Machine {
        let node: NodeIdentity
        let incarnation: UInt32
        var isUp = true
        var sequence: UInt32 = 0
        var isCutFromDetectors = false
        /// Empty if the machine runs no `phi lead`.
        let services: [LeadProcess.Service]
        /// By the index of their service.
        var processes: [Int: LeadProcess] = [:]
    }

    private(set) var judge = LeadJudge()
    private(set) var story: [String] = []
    /// What a machine with `phi lead` runs, unless it has an older version.
    private let services: [LeadProcess.Service]
    private let server: EtcdServer
    private let pager = ModelReceiver(.pagerduty)
    private var detectors: [SimulatedService] = []
    private var machines: [Machine] = []
    private var processes: [LeadProcess] = []
    private var random: SplitMix64
    private var repairs: [(second: Int, action: () -> Void)] = []
    private var second = 0
    private var lastToken: Int64?

    /// - Parameter claims: False if all processes only read.
    init(seed: UInt64, claims: Bool = true) throws {
        let layouts: [[LeadProcess.Service]] = [
            [.init()], [.init()], [.init(), .init(job: "mail", command: "send")],
            [.init(job: "cron"), .init(job: "mail", command: "send")], [.init(), .init(command: "send")],
        ]
        services = claims ? layouts[Int(seed % 5)] : [.init(claims: false)]
        random = SplitMix64(seed: seed)
        server = EtcdServer(minLease: .seconds(1), seed: seed)
        try addDetectors(seed % 4 == 0 ? 2 : 1)
        // In some worlds only the first node has a candidate.
        let isAlone = claims && seed % 3 == 0
        for name in ["a", "b", "c"].prefix(draw(1...3)) {
            var own = draw(0...7) > 0 ? services : []
            if isAlone { own = name == "a" ? services : Array(repeating: .init(claims: false), count: draw(0...1)) }
            addMachine(try NodeIdentity(group: "g", name: name), running: own)
        }
    }

    private func addDetectors(_ count: Int) throws {
        var configuration = try ServiceConfiguration(suspect: "timeout=4s", evict: "timeout=1h")
        configuration.notify = [pager.receiver]
        detectors = try (0..<count).map { index in
            let machine = SimulatedMachine(beside: server)
            machine.deliver = { [unowned self] delivery in
                Outcome { try pager.receive(delivery, second: second, time: Timestamp(virtual: server.now)) }
            }
            return try SimulatedService(
                configuration.asMember("d\(index)", replicas: count), on: machine, seed: server.random.next())
        }
    }

    var breaches: Set<LeadJudge.Breach> { judge.breaches }

    func run() throws {
        try pass(seconds: draw(1...25))
        for _ in 0..<4 {
            let snapshot = server.data
            for _ in 0..<draw(1...4) {
                injectFault()
                try pass(seconds: draw(0...14))
            }
            try pass(seconds: LeadJudge.timeToAct + 20)
            if draw(0...3) == 0 { try restore(snapshot) }
        }
    }

    /// Without a fault. Each of these nodes has two jobs.
    init(calm nodes: [String]) throws {
        services = [.init(job: "cron"), .init(job: "mail", command: "send")]
        random = SplitMix64(seed: 1)
        server = EtcdServer(minLease: .seconds(1), seed: 1)
        try addDetectors(1)
        for name in nodes { addMachine(try NodeIdentity(group: "g", name: name), running: services) }
        try pass(seconds: 20)
    }

    /// - Parameter step: Gets the living processes before each second.
    /// - Returns: For each second, the jobs that run, and whether a warning is open.
    func play(seconds: Int, step: ([LeadProcess]) -> Void = { _ in }) throws -> [(jobs: [String], isWarned: Bool)] {
        try (0..<seconds).map { _ in
            step(processes.filter(\.isAlive))
            try pass(seconds: 1)
            for index in machines.indices where second.isMultiple(of: 2) {
                for service in services.indices { startProcess(service, on: index) }
            }
            return (processes.filter { $0.job != nil }.compactMap(\.service.job), isWarned)
        }
    }

    private var isWarned: Bool { pager.alerts.keys.contains { $0.hasSuffix("unclaimed-lead/g") } }

    // MARK: Faults

    private func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }

    private var leader: Stored<LeaderRecord> { Stored(server.data.keys[EtcdServer.keys.leader(GroupName("g"))]) }

    private func note(fault text: String) {
        story.append("\(second) s: \(text)")
        judge.noteFault(at: second)
    }

    private func addMachine(_ node: NodeIdentity, running services: [LeadProcess.Service]) {
        machines.append(Machine(node: node, incarnation: UInt32(machines.count + 1), services: services))
        for service in services.indices { startProcess(service, on: machines.count - 1) }
        judge.noteNewMachine()
        note(fault: "machine \(machines.count - 1) starts as \(node.name), with \(services)")
    }

    /// Processes of an older version cannot tell that they have a twin, so their machines are not copied.
    private func copyMachine(_ index: Int) {
        let machine = machines[index]
        let isOlder = services[0].claims && machine.services.contains { !$0.claims }
        if !isOlder { addMachine(machine.node, running: services) }
    }

    private func startProcess(_ service: Int, on index: Int) {
        let machine = machines[index]
        guard machine.isUp, machine.services.indices.contains(service), machine.processes[service]?.isAlive != true
        else { return }
        processes.append(
            LeadProcess(id: processes.count, node: machine.node.name, machine.services[service], server: server))
        machines[index].processes[service] = processes.last
    }

    private func fault(_ text: String, canLast: Bool = true, set: @escaping (Bool) -> Void) {
        let seconds = canLast && draw(0...2) == 0 ? 150 : draw(1...25)
        note(fault: "\(text) for \(seconds) s")
        set(true)
        repairs.append((second + seconds, { set(false) }))
    }

    private func injectFault() {
        let living = machines.indices.filter { machines[$0].isUp }
        let leading = living.filter { machines[$0].node.name == leader.value?.node }
        guard let index = (draw(0...2) > 0 && !leading.isEmpty ? leading : living).randomElement(using: &random) else {
            return copyMachine(0)
        }
        // A fault strikes one process of the machine, or all.
        let struck = draw(0...1) == 0 ? [draw(0...services.count - 1)] : Array(services.indices)
        let own = struck.compactMap { machines[index].processes[$0] }
        let place = "machine \(index) \(struck)"
        let detector = detectors[draw(0...detectors.count - 1)]
        switch draw(0...16) {
        case 0, 1: fault("\(place) loses etcd") { for process in own { process.etcd.isCut = $0 } }
        case 2:
            fault("\(place) loses answers", canLast: false) { for process in own { process.etcd.losesAnswers = $0 } }
        case 3: fault("machine \(index) loses the detectors") { self.machines[index].isCutFromDetectors = $0 }
        case 4: fault("a detector loses etcd", canLast: false) { detector.cluster?.etcd.isCut = $0 }
        case 5: fault("a detector loses the nodes", canLast: false) { detector.machine.isCutFromNodes = $0 }
        case 6: fault("etcd is away", canLast: false) { [server] in if $0 { server.stop() } else { server.start() } }
        case 7:
            fault("'phi lead' freezes on \(place)") {
                for process in own { process.frozenUntil = Instant(nanoseconds: $0 ? .max : 0) }
            }
        case 8:
            let isClean = draw(0...1) == 0
            fault("'phi lead' ends on \(place)") { begins in
                for process in own where begins { process.end(isClean: isClean) }
                for service in struck where !begins { self.startProcess(service, on: index) }
            }
        case 9:
            note(fault: "the job succeeds on \(place)")
            for process in own { process.finishJob() }
        case 10:
            note(fault: "machine \(index) dies")
            machines[index].isUp = false
            for process in machines[index].processes.values { process.end(isClean: false) }
            if draw(0...1) == 0 { copyMachine(index) }
        case 11:
            fault("machine \(index) loses the detectors") { self.machines[index].isCutFromDetectors = $0 }
            repairs.append((second + draw(0...10), { self.copyMachine(index) }))
        case 13...15:
            let time = Duration.seconds([0, 0, 5, 20, 60][draw(0...4)])
            note(fault: "'phi lead' is stopped on \(place), whose jobs need \(time)")
            for process in own { process.beginPlannedStop(withJobNeeding: time) }
            repairs.append((second + draw(1...35), { for service in struck { self.startProcess(service, on: index) } }))
            repairs.append((second + 36, { for service in struck { self.startProcess(service, on: index) } }))
        case 16:
            fault("the job fails on \(place)") { begins in
                for process in own where begins { process.failJob() }
                for service in struck where !begins { self.startProcess(service, on: index) }
            }
        default: copyMachine(index)
        }
    }

    /// Tokens keep rising only if a detector reaches the restored etcd before a job starts.
    private func restore(_ snapshot: SimulatedEtcd) throws {
        note(fault: "etcd is restored")
        server.stop()
        try pass(seconds: draw(1...8))
        server.data = snapshot
        for _ in 0..<draw(0...1) * 300 { server.data.commit(Transaction(operations: [.put("/other", [])])) }
        server.start()
        note(fault: "etcd is back")
        try pass(seconds: 30)
    }

    // MARK: Time

    private func pass(seconds: Int) throws {
        for _ in 0..<seconds {
            second += 1
            let due = repairs.filter { $0.second <= second }
            repairs.removeAll { $0.second <= second }
            for repair in due {
                repair.action()
                judge.noteFault(at: second)
            }
            server.endLeases()
            server.written = []
            for index in machines.indices { try beat(index) }
            for _ in 0..<5 {
                server.clock.run(detectors, until: server.now + .milliseconds(200))
                for process in processes { process.turn() }
                judge.examineJobs(of: processes)
            }
            examine()
        }
    }

    private func beat(_ index: Int) throws {
        machines[index].sequence += 1
        let machine = machines[index]
        guard machine.isUp, !machine.isCutFromDetectors else { return }
        let heartbeat = Heartbeat(
            key: NodeKey(of: machine.node), incarnation: machine.incarnation, sequence: machine.sequence)
        let announcement = try NodeAnnouncement(identity: machine.node, labels: [:])
        for detector in detectors { detector.send(heartbeat, from: announcement) }
    }

    // MARK: Promises

    /// Of machines with one name, the detectors follow the one that has started last.
    private func isHeard(_ node: String) -> Bool {
        machines.last { $0.node.name == node }.map { $0.isUp && !$0.isCutFromDetectors } ?? false
    }

    private func examine() {
        if exchange(&lastToken, with: leader.token) != leader.token {
            story.append("\(second) s:   \(leader.value?.node ?? "no node") leads with \(leader.token ?? 0)")
        }
        let areDetectorsSound = detectors.allSatisfy {
            $0.cluster?.etcd.isCut == false && !$0.machine.isCutFromNodes
        }
        let scene = LeadJudge.Scene(
            second: second, processes: processes, leader: leader.value?.node, token: leader.token,
            heardNodes: Set(machines.map(\.node.name).filter(isHeard)), isSound: server.isUp && areDetectorsSound,
            isWarned: isWarned,
            hasClaims: server.data.keys.keys.contains { $0.contains("/claims/") })
        let earlier = judge.breaches
        judge.examine(scene)
        story += judge.breaches.subtracting(earlier).map { "\(second) s: BROKEN: \($0.rawValue)" }
    }
}
