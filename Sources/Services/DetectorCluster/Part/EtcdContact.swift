import PhiAccrual
import PhiDetectorService

/// What a `ClusterPart` has ordered from etcd, and who waits for that. Pure.
struct EtcdContact: Sendable {
    /// They take turns, so that neither many pings nor many verdicts keep the others waiting.
    enum Writer: CaseIterable { case pings, detector, records, history, votes }

    private enum Phase { case interrupted, joining, watching }

    /// A command that waits until the watch has passed a check.
    private struct Command {
        let check: Int
        let since: Instant
        let ticket: Ticket
    }

    private(set) var limits = WriteLimits()
    /// Whether the last write since it joined has succeeded, or none was needed.
    var isWorking = false
    private var phase = Phase.interrupted
    /// Whose transaction is on its way.
    private var writer: Writer?
    private var turns = Writer.allCases
    /// The next transaction waits until the watch has brought the last one, or for a moment if that had no effect.
    private var awaitedRevision: Int64 = 0
    private var nextWrite = Instant(nanoseconds: .min)
    private var lastCheck = 0
    private var provenCheck = 0
    private var nextCheck = Instant(nanoseconds: .min)
    private var commands: [Command] = []
    private var confirmations: [Ticket] = []

    private static let maxWaitOfCommand = Duration.seconds(10)
    private static let maxCommands = 1000

    var isWatching: Bool { phase == .watching }

    // MARK: The connection

    /// Whether to order a join now.
    mutating func beginJoining() -> Bool {
        guard phase == .interrupted else { return false }
        phase = .joining
        return true
    }

    mutating func noteJoin(_ limits: WriteLimits, at now: Instant) {
        self.limits = limits
        phase = .watching
        nextCheck = now
    }

    mutating func noteInterruption() {
        phase = .interrupted
        isWorking = false
        writer = nil
        awaitedRevision = 0
    }

    mutating func dueCheck(in view: ClusterView, at now: Instant) -> EtcdOrder.Check? {
        guard isWatching, now >= nextCheck, let definition = view.definition.value else { return nil }
        lastCheck += 1
        nextCheck = now + .seconds(1)
        let leases = ClusterView.presenceLeases(of: definition).filter { view.leases[$0] != nil }
        return EtcdOrder.Check(number: lastCheck, at: now, presenceLeases: leases, isWorking: isWorking)
    }

    // MARK: Writes

    /// Those that may write now, in their order. Pings do not depend on earlier writes, so they need not wait for the watch.
    func writers(in view: ClusterView, at now: Instant) -> [Writer] {
        guard isWatching, writer == nil, now >= nextWrite else { return [] }
        return view.revision >= awaitedRevision ? turns : [.pings]
    }

    /// When a transaction without effect is tried again; nil if none waits.
    func nextAttempt(after now: Instant) -> Instant? { nextWrite > now ? nextWrite : nil }

    mutating func noteWrite(by writer: Writer) {
        self.writer = writer
        turns = turns.filter { $0 != writer } + [writer]
    }

    /// - Returns: Whose transaction it was.
    mutating func noteCommit(in revision: Int64?, _ limits: WriteLimits, at now: Instant) -> Writer? {
        self.limits = limits
        if revision != nil { isWorking = true } else { nextWrite = now + .milliseconds(20) }
        if let revision, writer != .pings { awaitedRevision = revision }
        return writer.take()
    }

    // MARK: Operators

    mutating func synchronize(_ ticket: Ticket, at now: Instant) {
        commands.append(Command(check: lastCheck + 1, since: now, ticket: ticket))
        nextCheck = now
    }

    mutating func confirm(_ ticket: Ticket) { confirmations.append(ticket) }
    mutating func noteProof(of check: EtcdOrder.Check) { provenCheck = check.number }

    /// - Parameter problem: Why etcd cannot be used.
    mutating func dequeueAnswers(_ records: RecordExchange, problem: String?, at now: Instant) -> [ClusterLink.Answer] {
        var answers: [ClusterLink.Answer] = []
        for command in exchange(&commands, with: []) {
            if problem == nil, command.check <= provenCheck, !records.needsCatchUp {
                answers.append(.init(to: command.ticket))
            } else if problem != nil || now - command.since > Self.maxWaitOfCommand
                || commands.count >= Self.maxCommands
            {
                answers.append(.init(to: command.ticket, problem: problem ?? "this one is behind its cluster"))
            } else {
                commands.append(command)
            }
        }
        guard records.isSettled || problem != nil else { return answers }
        let failure = records.isSettled ? nil : problem
        return answers + exchange(&confirmations, with: []).map { .init(to: $0, problem: failure) }
    }
}
