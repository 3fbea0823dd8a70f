import ChildProcesses
import EventLoop
import HeartbeatProtocol
import HeartbeatPublisher
import Logging
import PhiAccrual
import Platform
import Probes
import ReceivingService
import ZeroMQ

/// The prober's thread: it begins each probe at its instant, whatever becomes of the others, and sends what follows from the results.
struct ProberRun: ~Copyable {
    private struct Target {
        let target: ProbeTarget
        var rule: ProbeRule
        /// When it is probed at present, and how heartbeats are numbered.
        var slots: ProbeSlots
        let numbers: ProbeSlots
        /// Its number among the nodes that send heartbeats.
        let node: Int
        /// The discovery that found it; nil for one that was configured.
        let discovery: Int?
        var attempt: UInt32 = 0
        /// When the present probe began; nil if none runs.
        var began: Int64?
        /// `pausedTime` at that instant.
        var pausedBefore: Int64 = 0
        /// Whether a slot passed during the present probe. The next one then begins at once, as in kubelet.
        var isOverdue = false
        var note: String?
        /// How many of its host's addresses failed. The next one is tried then.
        var failedAddresses = 0
        var wasSuccess: Bool?
    }
    private struct CommandResult: Sendable {
        var ticket: ProbeTicket
        var outcome: ProbeOutcome
    }
    private let plan: ProbePlan
    private let logger: Logger
    private let progress: SourceProgress
    private var nodes: NodeHeartbeats
    private var loop: EventLoop
    private let files: ReadinessSet
    private let http: HTTPChecks
    private var tcp: TCPChecks
    private let names: NameResolver
    private let commands: Mailbox<CommandResult>
    /// Targets whose program has not ended. One that cannot be killed must not become many.
    private var running: Set<Int> = []
    private let programs = RunningCommands()
    /// A program is killed at its time limit. If it lives on, its probe has failed after this time, too.
    private static let killingTime: Int64 = 1_000_000_000  // ns
    private var targets: [Target?] = []
    private var free: [Int] = []
    private var found: [[ProbeTarget: Int]]
    /// When to remove targets that DNS no longer lists. It drops dead ones, too, and they are to be suspected before.
    private var unlisted: [Int: Int64] = [:]
    private static let timeUnlisted: Int64 = 60_000_000_000  // ns
    /// Of all targets. Two under one name would speak for each other.
    private var identities: Set<NodeIdentity> = []
    private let maxTargets: Int
    private var starts = TimingWheel()
    private var timeouts = TimingWheel()
    private let start = MonotonicClock.now.nanoseconds
    /// For how long this thread did not run although it should have.
    private var pausedTime: Int64 = 0

    /// Interval of wake-ups that reveal pauses, and that tell a detector in the same process that this thread runs.
    private static let tick: Int64 = 50_000_000  // ns
    private static let toleratedLateness: Int64 = 20_000_000  // ns
    /// Probes that begin in one turn, so that answers are read meanwhile.
    private static let startsPerTurn = 64

    init(
        _ plan: ProbePlan, maxTargets: Int, nodes: consuming NodeHeartbeats, until stop: WakeUp,
        progress: SourceProgress, logger: Logger
    ) throws {
        let files = try ReadinessSet()
        let names = try NameResolver(servers: plan.nameServers, watching: files)
        let commands = try Mailbox<CommandResult>()
        // From here on nothing fails: a value with parts that cannot be copied is initialised as a whole.
        loop = EventLoop(until: stop, timer: try DeadlineTimer())
        (self.names, self.commands) = (names, commands)
        self.nodes = nodes
        (self.plan, self.progress, self.logger, self.files) = (plan, progress, logger, files)
        self.maxTargets = maxTargets
        (http, tcp) = (HTTPChecks(watching: files), TCPChecks(watching: files))
        found = Array(repeating: [:], count: plan.discoveries.count)
        loop.add(fileDescriptor: files.fileDescriptor)
        loop.add(commands)
        self.nodes.add(to: &loop)
    }

    /// - Throws: `LabelsTooLong`.
    mutating func addTargets() throws {
        for target in plan.targets { try add(target, discovery: nil, at: start) }
        for discovery in plan.discoveries {
            // With the longest name, so that no answer of a name server can bring a target that does not fit.
            let longest = try NodeIdentity(
                group: discovery.template.identity.group, name: String(repeating: "n", count: 64))
            _ = try NodeAnnouncement(identity: longest, labels: discovery.template.labels)
            names.follow(discovery.query)
        }
    }

    mutating func run() throws {
        var awake = MonotonicClock.now.nanoseconds
        while true {
            let asleep = MonotonicClock.now.nanoseconds
            // It may have been stopped while it worked.
            if asleep - awake > Self.toleratedLateness { pausedTime += asleep - awake }
            let wakeUp = [
                starts.nextInstant(), timeouts.nextInstant(), http.wakeUp, names.wakeUp(at: asleep),
                nodes.wakeUp?.nanoseconds,
            ].compactMap(\.self).min()
            let latest = min(asleep + Self.tick, max(asleep, wakeUp ?? .max))
            try loop.wait(until: Instant(nanoseconds: latest))
            let now = MonotonicClock.now.nanoseconds
            awake = now
            if loop.isStopped { return try leave(at: now) }
            // Answers that came meanwhile are still to be read.
            if now - latest > Self.toleratedLateness { pausedTime += now - latest }
            try nodes.advance(to: Instant(nanoseconds: now))
            try receive()
            try expire(at: MonotonicClock.now.nanoseconds)
            try beginDue()
            progress.note(until: MonotonicClock.now)
        }
    }

    // MARK: Targets

    private mutating func add(_ target: ProbeTarget, discovery: Int?, at now: Int64) throws {
        guard identities.count < maxTargets, identities.insert(target.identity).inserted else {
            let limit = maxTargets
            logger.warning(
                "a target is not probed: its name is used already, or there are too many targets",
                metadata: ["node": "\(target.identity)", "limit": "\(limit)"])
            return
        }
        let announcement = try NodeAnnouncement(identity: target.identity, labels: target.labels)
        let offset = WallClock.offset
        func slots(of probe: Probe) -> ProbeSlots {
            ProbeSlots(
                from: now.addingSaturated(probe.initialDelay.nanoseconds), period: probe.period, key: announcement.key,
                civilOffset: offset)
        }
        let (rule, numbers) = (ProbeRule(target, mode: plan.mode), slots(of: target.probe))
        let node = nodes.add(announcement, interval: target.probe.period.nanoseconds, incarnation: 0)
        let added = Target(
            target: target, rule: rule, slots: slots(of: rule.present), numbers: numbers, node: node,
            discovery: discovery)
        let number = free.popLast() ?? targets.count
        if number == targets.count { targets.append(added) } else { targets[number] = added }
        for check in [target.probe.check, target.startup?.check].compactMap(\.self) {
            if let host = target.host(of: check), InternetAddress(host) == nil { names.follow(.addresses(host)) }
        }
        if let discovery { found[discovery][target] = number }
        starts.schedule(number, at: added.slots.next(at: now))
    }

    private mutating func remove(_ number: Int, at now: Int64) throws {
        guard let target = targets[number] else { return }
        end(number)
        starts.cancel(number)
        identities.remove(target.target.identity)
        for check in [target.target.probe.check, target.target.startup?.check].compactMap(\.self) {
            if let host = target.target.host(of: check) { names.followNoLonger(.addresses(host)) }
        }
        try nodes.remove(target.node, isFailure: target.wasSuccess != true, at: now)
        targets[number] = nil
        free.append(number)
    }

    /// The targets are not heard any more, and that is planned. But a target that fails says no goodbye, because its failure counts.
    private mutating func leave(at now: Int64) throws {
        for case let target? in targets where target.wasSuccess != true {
            try nodes.remove(target.node, isFailure: true, at: now)
        }
        programs.endAll()
        try nodes.leave(at: now)
    }

    private mutating func updateDiscoveries(at now: Int64) throws {
        for query in names.takeChanged() {
            guard let name = names[query] else { continue }
            if let reason = name.failure {
                logger.warning(
                    "cannot resolve a name; the last answer stays in use",
                    metadata: ["name": "\(query.name)", "reason": "\(reason)"])
            }
            for (index, discovery) in plan.discoveries.enumerated() where discovery.query == query {
                try update(index, discovery, after: name.answer, at: now)
            }
        }
    }

    private mutating func removeUnlisted(at now: Int64) throws {
        for (number, due) in unlisted where due <= now {
            unlisted[number] = nil
            if let target = targets[number], let discovery = target.discovery { found[discovery][target.target] = nil }
            try remove(number, at: now)
        }
    }

    private mutating func update(
        _ index: Int, _ discovery: ProbeDiscovery, after answer: NameResolver.Answer?, at now: Int64
    ) throws {
        let listed: [ProbeTarget?]
        switch answer {
        case .addresses(let addresses): listed = addresses.map { discovery.target(at: $0) }
        case .services(let services): listed = services.map { discovery.target(at: $0.host, port: $0.port) }
        case nil: return
        }
        if listed.count > ProbeDiscovery.maxTargets {
            logger.warning(
                "a name has too many targets; the others are not probed",
                metadata: [
                    "name": "\(discovery.query.name)", "targets": "\(listed.count)",
                    "limit": "\(ProbeDiscovery.maxTargets)",
                ])
        }
        let present = Set(listed.prefix(ProbeDiscovery.maxTargets).compactMap(\.self))
        let unnamed = listed.count { $0 == nil }
        if unnamed > 0 {
            logger.warning(
                "hosts are not probed, because with their ports they are too long for names of nodes",
                metadata: ["name": "\(discovery.query.name)", "targets": "\(unnamed)"])
        }
        for (target, number) in found[index] {
            if present.contains(target) {
                unlisted[number] = nil
            } else if unlisted[number] == nil {
                unlisted[number] = now.addingSaturated(Self.timeUnlisted)
            }
        }
        for target in present.sorted(by: { $0.identity.name < $1.identity.name }) where found[index][target] == nil {
            try add(target, discovery: index, at: now)
        }
    }

    // MARK: Probes

    private mutating func beginDue() throws {
        for _ in 0..<Self.startsPerTurn {
            let now = MonotonicClock.now.nanoseconds
            guard let number = starts.popDue(at: now) else { return }
            guard let target = targets[number] else { continue }
            starts.schedule(number, at: target.slots.next(at: now + 1))
            try report(target.rule.reachedSlot(), of: target, began: now)
            if target.began == nil {
                try begin(number, at: now)
            } else {
                targets[number]?.isOverdue = true
            }
        }
    }

    private mutating func begin(_ number: Int, at now: Int64) throws {
        guard var target = targets[number], !isWaitingForName(target) else { return }
        target.attempt &+= 1
        (target.began, target.pausedBefore, target.isOverdue) = (now, pausedTime, false)
        targets[number] = target
        let probe = target.rule.present
        var limit = probe.timeout.nanoseconds
        if case .exec = probe.check { limit = limit.addingSaturated(Self.killingTime) }
        timeouts.schedule(number, at: now.addingSaturated(limit))
        let ticket = ProbeTicket(target: number, attempt: target.attempt)
        if let outcome = start(probe, ticket, target) { try finish(ticket, outcome) }
    }

    private mutating func start(_ probe: Probe, _ ticket: ProbeTicket, _ target: Target) -> ProbeOutcome? {
        if case .exec(let arguments) = probe.check { return run(arguments, timeLimit: probe.timeout, ticket) }
        let host = target.target.host(of: probe.check) ?? target.target.host
        guard let address = InternetAddress(host) ?? resolved(host, after: target.failedAddresses) else {
            return .failure("cannot resolve \(host): \(names[.addresses(host)]?.failure ?? "it has no address")")
        }
        switch probe.check {
        case .tcp(let check): return tcp.begin(check, of: ticket.target, at: address)
        case .http(let check): return http.begin(check, ticket, host: host, at: address)
        case .exec: return nil
        }
    }

    /// Whether its name was not looked up yet, which says nothing about the target.
    private func isWaitingForName(_ target: Target) -> Bool {
        guard let host = target.target.host(of: target.rule.present.check), let name = names[.addresses(host)] else {
            return false
        }
        return name.answer == nil && name.failure == nil
    }

    private func resolved(_ host: String, after failed: Int) -> InternetAddress? {
        guard case .addresses(let addresses) = names[.addresses(host)]?.answer, !addresses.isEmpty else { return nil }
        return InternetAddress(addresses[failed % addresses.count])
    }

    /// On a thread of its own, which waits for the program's end.
    private mutating func run(_ arguments: [String], timeLimit: Duration, _ ticket: ProbeTicket) -> ProbeOutcome? {
        guard running.insert(ticket.target).inserted else {
            return .failure("the program of an earlier probe still runs")
        }
        let (command, commands) = (TimedCommand(arguments, timeLimit: timeLimit, isProbe: true), commands)
        let programs = programs
        let thread = try? SocketThread(name: "phi-exec") {
            let ending = command.run(in: programs)
            commands.put(CommandResult(ticket: ticket, outcome: ending.isGood ? .success() : .failure("\(ending)")))
        }
        guard thread == nil else { return nil }
        running.remove(ticket.target)
        return .unknown("the system allows no more threads")
    }

    private mutating func receive() throws {
        for (token, interest) in files.ready() {
            switch ReadyFile(token: token) {
            case .tcp(let number):
                guard let outcome = tcp.proceed(number), let attempt = targets[number]?.attempt else { continue }
                try finish(ProbeTicket(target: number, attempt: attempt), outcome)
            case .http(let descriptor): http.proceed((descriptor, interest))
            case .names(let descriptor): names.proceed(descriptor, interest)
            }
        }
        let now = MonotonicClock.now.nanoseconds
        if let wakeUp = http.wakeUp, wakeUp <= now { http.proceed() }
        while let (ticket, outcome) = http.nextOutcome() { try finish(ticket, outcome) }
        for result in commands.drain() {
            running.remove(result.ticket.target)
            try finish(result.ticket, result.outcome)
        }
        names.proceed(at: now)
        try updateDiscoveries(at: now)
        if !unlisted.isEmpty { try removeUnlisted(at: now) }
    }

    /// Probes whose time is over have failed, unless this thread was late itself.
    private mutating func expire(at now: Int64) throws {
        while let number = timeouts.popDue(at: now) {
            guard let target = targets[number], target.began != nil else { continue }
            let timeout = target.rule.present.timeout
            // Popped at the end of its time, which is longer by what this thread was late since.
            if pausedTime > target.pausedBefore {
                timeouts.schedule(number, at: now.addingSaturated(pausedTime - target.pausedBefore))
                targets[number]?.pausedBefore = pausedTime
                continue
            }
            try finish(
                ProbeTicket(target: number, attempt: target.attempt),
                .failure("no answer within \(timeout.nanoseconds.seconds.formattedDuration)"))
        }
    }

    /// Ends the present probe of a target.
    private mutating func end(_ number: Int) {
        timeouts.cancel(number)
        tcp.end(number)
        guard let attempt = targets[number]?.attempt else { return }
        http.end(ProbeTicket(target: number, attempt: attempt))
        targets[number]?.began = nil
    }

    private mutating func finish(_ ticket: ProbeTicket, _ outcome: ProbeOutcome) throws {
        guard ticket.target < targets.count, var target = targets[ticket.target], target.attempt == ticket.attempt,
            let began = target.began
        else { return }
        end(ticket.target)
        target.began = nil
        let before = target.rule.present
        if case .unknown = outcome {
        } else {
            try report(target.rule.ended(outcome.isSuccess), of: target, began: began)
            if !outcome.isSuccess { target.failedAddresses = (target.failedAddresses + 1) % 1000 }
        }
        if target.rule.present != before {
            target.slots = target.numbers
            starts.schedule(ticket.target, at: target.slots.next(at: MonotonicClock.now.nanoseconds))
        }
        log(outcome, of: &target)
        targets[ticket.target] = target
        if target.isOverdue { try begin(ticket.target, at: MonotonicClock.now.nanoseconds) }
    }

    // MARK: Reports

    private mutating func report(_ report: ProbeRule.Report?, of target: Target, began: Int64) throws {
        guard let report else { return }
        let now = MonotonicClock.now.nanoseconds
        switch report {
        case .heartbeat: try nodes.send(target.node, sequence: target.numbers.sequence(at: began), sent: began, at: now)
        // Newer than the last heartbeat, which may have the number of the present slot.
        case .failure: try nodes.send(target.node, .failed, sequence: target.numbers.sequence(at: now) &+ 1, at: now)
        }
    }

    private func log(_ outcome: ProbeOutcome, of target: inout Target) {
        guard target.wasSuccess != outcome.isSuccess || target.note != outcome.note else { return }
        let isFirst = target.wasSuccess == nil
        target.note = outcome.note
        if case .unknown = outcome {} else { target.wasSuccess = outcome.isSuccess }
        if isFirst, outcome == .success() { return }
        let node = target.target.identity
        switch outcome {
        case .success(nil): logger.info("probe succeeds", metadata: ["node": "\(node)"])
        case .success(let reason?):
            logger.warning("probe succeeds with a warning", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .failure(let reason): logger.warning("probe fails", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .unknown(let reason):
            logger.error("cannot probe a target", metadata: ["node": "\(node)", "reason": "\(reason)"])
        }
    }
}
