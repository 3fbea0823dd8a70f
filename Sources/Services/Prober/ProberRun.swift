import HeartbeatPublisher
import Logging
import PhiAccrual
import PhiChildProcesses
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiProbes
import PhiReceivingService
import PhiZeroMQ

/// The prober's thread: it carries out what `ProbedFleet` decides, and gives it the answers and the time.
struct ProberRun: ~Copyable {
    private struct CommandResult: Sendable {
        var request: ProbeRequest
        var outcome: ProbeOutcome
    }
    private var fleet: ProbedFleet
    private let logger: Logger
    private let progress: SourceProgress
    private var nodes: NodeHeartbeats
    /// From the numbers of `fleet` to those of `nodes`.
    private var senders: [Int: Int] = [:]
    private var loop: EventLoop
    private let slots: (files: Int, commands: Int)
    private let files: ReadinessSet
    private let http: HTTPChecks
    private var tcp: TCPChecks
    private let names: NameResolver
    private let commands: Mailbox<CommandResult>
    private let plans: Mailbox<ProbePlan>
    /// Targets whose program has not ended. One that cannot be killed must not become many.
    private var running: Set<NodeKey> = []
    private let programs = RunningCommands()

    /// Interval of wake-ups that reveal pauses, and that tell a detector in the same process that this thread runs.
    private static let tick: Int64 = 50_000_000  // ns
    private static let toleratedLateness: Int64 = 20_000_000  // ns
    /// Probes that begin in one turn, so that answers are read meanwhile.
    private static let startsPerTurn = 64
    private static var now: Int64 { MonotonicClock.now.nanoseconds }

    /// - Throws: `LabelsTooLong`, `CannotResolve`, or the system's refusal of a descriptor.
    init(
        _ plan: ProbePlan, changes plans: Mailbox<ProbePlan>, maxTargets: Int, nodes: consuming NodeHeartbeats,
        until stop: WakeUp,
        progress: SourceProgress, logger: Logger
    ) throws {
        let fleet = try ProbedFleet(plan, maxTargets: maxTargets, at: Self.now, civilOffset: WallClock.offset)
        let files = try ReadinessSet()
        let names = try NameResolver(servers: plan.nameServers, watching: files)
        let commands = try Mailbox<CommandResult>()
        // From here on nothing fails: a value with parts that cannot be copied is initialised as a whole.
        loop = EventLoop(until: stop, timer: try DeadlineTimer())
        (self.names, self.commands, self.plans) = (names, commands, plans)
        self.nodes = nodes
        (self.fleet, self.progress, self.logger, self.files) = (fleet, progress, logger, files)
        (http, tcp) = (HTTPChecks(watching: files), TCPChecks(watching: files))
        slots = (loop.add(fileDescriptor: files.fileDescriptor), loop.add(commands))
        self.nodes.add(to: &loop)
    }

    mutating func run() throws {
        try performActions()
        var awake = Self.now
        while true {
            let asleep = Self.now
            // It may have been stopped while it worked.
            if asleep - awake > Self.toleratedLateness { fleet.notePause(asleep - awake) }
            let wakeUp = [fleet.nextInstant(), http.wakeUp, names.wakeUp(at: asleep), nodes.wakeUp?.nanoseconds]
                .compactMap(\.self).min()
            let latest = min(asleep + Self.tick, max(asleep, wakeUp ?? .max))
            try loop.wait(until: Instant(nanoseconds: latest))
            awake = Self.now
            if loop.isStopped { return try leave() }
            if awake - latest > Self.toleratedLateness { fleet.notePause(awake - latest) }
            try nodes.advance(to: Instant(nanoseconds: awake))
            receive()
            if !plans.isEmpty, let plan = plans.drain().last { try fleet.change(to: plan, at: Self.now) }
            fleet.expire(at: Self.now)
            try performActions()
            for _ in 0..<Self.startsPerTurn {
                let hasBegun = fleet.beginNext(at: Self.now) { number in
                    guard let node = senders[number] else { return false }
                    return nodes.hasSubscribers(for: node)
                }
                guard hasBegun else { break }
                try performActions()
            }
            progress.note(until: MonotonicClock.now)
        }
    }

    private mutating func leave() throws {
        programs.endAll()
        try nodes.lingerOnClose()
        fleet.leave(at: Self.now)
        try performActions()
    }

    private mutating func receive() {
        for (token, interest) in files.ready() {
            switch ReadyFile(token: token) {
            case .tcp(let descriptor):
                if let (ticket, outcome) = tcp.proceed(descriptor) { fleet.finish(ticket, outcome, at: Self.now) }
                if let (ticket, answer) = tcp.unexpectedAnswer(at: descriptor) {
                    fleet.note(unexpected: answer, for: ticket)
                }
            case .http(let descriptor): http.proceed((descriptor, interest))
            case .names(let descriptor): names.proceed(descriptor, interest)
            }
        }
        let now = Self.now
        if let wakeUp = http.wakeUp, wakeUp <= now { http.proceed() }
        while let (ticket, ending) = http.nextEnding(at: now) {
            switch ending {
            case .outcome(let outcome): fleet.finish(ticket, outcome, at: now)
            case .redirect(let redirect): fleet.follow(redirect, after: ticket, at: now)
            }
        }
        for result in loop.isReadable(slots.commands) ? commands.drain() : [] {
            running.remove(result.request.node)
            fleet.finish(result.request.ticket, result.outcome, at: now)
        }
        names.proceed(at: now)
        for reply in names.dequeueReplies() {
            fleet.apply(reply.answer, to: reply.query, isFromServer: reply.isFromServer, at: now)
        }
    }

    /// Also those that follow from requests that end at once.
    private mutating func performActions() throws {
        while case let actions = fleet.dequeueActions(), !actions.isEmpty {
            for action in actions { try perform(action) }
        }
    }

    private mutating func perform(_ action: ProberAction) throws {
        switch action {
        case .follow(let query): names.follow(query)
        case .followNoLonger(let query): names.followNoLonger(query)
        case .refresh(let query): names.refresh(query)
        case .begin(let request):
            if let outcome = begin(request) { fleet.finish(request.ticket, outcome, at: Self.now) }
        case .cancel(let ticket):
            tcp.end(ticket)
            http.end(ticket)
        case .add(let number, let announcement, let interval):
            // Without an incarnation, a restart of the prober is none of the target.
            senders[number] = nodes.add(announcement, interval: interval, incarnation: 0)
        case .describe(let number, let description):
            if let node = senders[number] { nodes.describe(node, as: description) }
        case .send(let number, let report, let sequence, let sent):
            if let node = senders[number] { try nodes.send(node, report, sequence: sequence, sent: sent, at: Self.now) }
        case .explain(let number, let reason):
            if let node = senders[number] { try nodes.send(reason, of: node) }
        case .remove(let number):
            if let node = senders.removeValue(forKey: number) { try nodes.remove(node, isFailure: true, at: Self.now) }
        case .log(let note): logger.log(note)
        }
    }

    /// - Returns: How the request ended, if it did at once.
    private mutating func begin(_ request: ProbeRequest) -> ProbeOutcome? {
        switch (request.probe.check, InternetAddress(request.address)) {
        case (.exec(let arguments), _): run(arguments, for: request)
        case (_, nil): .failure("\(request.address.hidingPassword.escapingControls) is no valid address")
        case (.tcp(let check), let address?): tcp.begin(check, request.ticket, at: address)
        case (.http(let check), _): http.begin(check, for: request)
        case (.grpc(let check), _): http.begin(check, for: request)
        }
    }

    /// On a thread of its own, which waits for the program's end.
    private mutating func run(_ arguments: [String], for request: ProbeRequest) -> ProbeOutcome? {
        guard running.insert(request.node).inserted else {
            return .unanswered("the program of an earlier probe still runs")
        }
        let command = TimedCommand(arguments, timeLimit: request.probe.timeout, isProbe: true)
        let (commands, programs) = (commands, programs)
        let thread = try? SocketThread(name: "phi-exec") {
            let ending = command.run(in: programs)
            let outcome: ProbeOutcome =
                switch ending {
                case .exited(0): .success()
                case .overtime: request.probe.overtime("\(ending)")
                default: .failure("\(ending)")
                }
            commands.put(CommandResult(request: request, outcome: outcome))
        }
        guard thread == nil else { return nil }
        running.remove(request.node)
        return .unknown("the system allows no more threads")
    }
}
