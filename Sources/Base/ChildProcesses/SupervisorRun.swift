import PhiPlatform

/// The thread of a `Supervisor`, from the start of the program until its process group is gone.
struct SupervisorRun {
    private let program: Program
    private let group: ProcessGroup
    private let signals: SignalQueue
    private let stopTimeout: Duration?
    private let isMeantToEnd: Bool
    private let emit: (Supervisor.Event) -> Void
    private let jobControl: JobControl?

    /// The signals with which a stop was requested.
    private var stopSignals: Set<Int32> = []
    /// When a stop was requested. A Ctrl-C that reaches only the program counts too, although it begins no stop timeout.
    private var requestTime: ContinuousClock.Instant?
    /// When the stop timeout began.
    private var stopStart: ContinuousClock.Instant?
    private var killTime: ContinuousClock.Instant?
    private var hasProgramEnded = false
    private var hasGotSigterm = false
    private var witness: InterruptWitness?

    /// In the queue of signals, it stands for a stop that this process itself asks for.
    static let ownRequest: Int32 = 0

    /// The signals of which a process may die in a clean stop. The reader in a pipeline may end first.
    private static let signalsOfStop: Set = [SIGTERM, SIGINT, SIGPIPE]
    /// No signal announces that a group has become empty.
    private static let pollInterval: Duration = .milliseconds(50)
    /// A service manager, or a shutdown, signals every process. The program may end of that before our own signal arrives.
    private static let signalSkew: Duration = .milliseconds(100)
    /// Time after which a process that should be gone is unusual.
    private static let usualExitTime: Duration = .seconds(1)
    /// The time that systemd gives a service to stop.
    private static let usualStopTime: Duration = .seconds(90)

    init(
        _ program: Program, in group: ProcessGroup, signals: SignalQueue, stopTimeout: Duration?, isMeantToEnd: Bool,
        emit: @escaping (Supervisor.Event) -> Void
    ) {
        (self.program, self.group, self.signals) = (program, group, signals)
        (self.stopTimeout, self.emit) = (stopTimeout, emit)
        self.isMeantToEnd = isMeantToEnd
        jobControl = JobControl(for: group)
    }

    /// - Returns: The exit status for this process.
    mutating func supervise() -> Int32 {
        unblockSignalsOfCurrentThread()
        if jobControl != nil { signals.trap(SIGTSTP) }
        defer { jobControl?.end() }
        ChildTable.track(group: group.leader)
        var status = waitForProgram()
        dismissWitness()
        if stopSignals.isEmpty, !isMeantToEnd || status.isCaused(by: [SIGTERM, SIGINT]) {
            lookForStopRequest(behind: status)
        }
        if stopSignals.isEmpty { jobControl?.reclaimTerminal() }
        stopStart = stopStart ?? .now

        // A process that is left over must not make the node look healthy, so the outcome does not wait for the group. But a shell ends
        // at once in a stop, and leaves us the command that shuts down.
        let isRequested = !stopSignals.isEmpty && isClean(status)
        let isDraining = isRequested && program.isBehindShell
        if isRequested { emit(.interrupted(bySigterm: hasGotSigterm)) }
        if !isDraining { emit(isRequested || status.code == 0 ? .finished : .failed(reason: status.reason)) }
        // SIGINT is not enough: a shell lets the commands that it starts with `&` ignore it.
        if isRequested || status.code != 0, !stopSignals.contains(SIGTERM) { group.stop(with: SIGTERM) }
        waitForGroup(isExpected: isDraining)
        let lastOrphan = ChildTable.stopTracking(group: group.leader)
        guard isRequested else { return status.code }

        if isDraining {
            if status.isCaused(by: stopSignals), let lastOrphan { status = lastOrphan }
            emit(isClean(status) ? .finished : .failed(reason: status.reason))
        }
        if killTime != nil { return 128 + SIGKILL }
        return status.isCaused(by: Self.signalsOfStop) ? 0 : status.code
    }

    private func isClean(_ status: ExitStatus) -> Bool {
        if status == .killed(signal: SIGKILL), killTime != nil { return true }
        return Self.isPartOfStop(status, after: requestTime.map { .now - $0 } ?? .zero)
    }

    /// Whether a process that ends this long after a stop was requested has not failed. Many programs exit with an error at SIGTERM.
    /// One that does so much later has gone on with its work.
    static func isPartOfStop(_ status: ExitStatus, after time: Duration) -> Bool {
        if status.code == 0 || status.isCaused(by: signalsOfStop) { return true }
        if case .killed = status { return false }
        return time <= usualStopTime
    }

    private mutating func waitForProgram() -> ExitStatus {
        while true {
            var status: Int32 = 0
            guard waitpid(group.leader, &status, WNOHANG | WUNTRACED) == group.leader else {
                if witness?.hasEnded == true { dismissWitness() }
                applyNextSignal(within: .seconds(3600))  // SIGCHLD is one of them
                continue
            }
            if status & 0xff == 0x7f {
                let number = status >> 8 & 0xff
                let needsTerminal = number == SIGTTIN || number == SIGTTOU
                if needsTerminal, !isMeantToEnd, witness == nil { witness = InterruptWitness(in: group) }
                jobControl?.groupWasSuspended(by: number)
                continue
            }
            ChildTable.remove(group.leader)
            hasProgramEnded = true
            return ExitStatus(waitStatus: status)
        }
    }

    private mutating func dismissWitness() {
        guard witness.take()?.dismiss() == true else { return }
        stopSignals.insert(SIGINT)
        requestTime = stopStart ?? .now
    }

    /// Finds the request behind a stop signal that reached the program directly. Without one, no one has asked for its end.
    private mutating func lookForStopRequest(behind status: ExitStatus) {
        if status.isCaused(by: [SIGINT]), jobControl?.isGroupInForeground == true { stopSignals = [SIGINT] }  // Ctrl-C
        let end = ContinuousClock.now + Self.signalSkew
        while stopSignals.isEmpty, .now < end { applyNextSignal(within: end - .now) }
    }

    private mutating func waitForGroup(isExpected: Bool) {
        var reportTime = isExpected ? nil : ContinuousClock.now + Self.usualExitTime
        while !group.isEmpty {
            // SIGKILL does not end a process of another user, or one that hangs in the kernel.
            if let killTime, .now > killTime + Self.usualExitTime { return }
            if let time = reportTime, .now > time {
                emit(.waitingForGroup)
                reportTime = nil
            }
            applyNextSignal(within: Self.pollInterval)
        }
    }

    /// Waits for one signal and passes it on, or kills the group if the stop timeout has passed.
    private mutating func applyNextSignal(within timeout: Duration) {
        var timeout = timeout
        if let stopTimeout, let stopStart, killTime == nil {
            timeout = min(timeout, stopTimeout - (.now - stopStart))
            if timeout <= .zero {
                group.signal(SIGKILL)
                killTime = .now
                return emit(.killed(after: stopTimeout))
            }
        }
        guard let next = signals.next(within: timeout), next != SIGCHLD else { return }
        if next == SIGTERM { hasGotSigterm = true }
        let number = next == Self.ownRequest ? SIGTERM : next
        switch number {
        case SIGTERM, SIGINT:
            stopSignals.insert(number)
            stopStart = stopStart ?? .now
            requestTime = stopStart
            group.stop(with: number)
            if number == SIGINT, hasProgramEnded { group.signal(SIGTERM) }
        case SIGTSTP, SIGCONT, SIGWINCH:  // as from a terminal
            group.signal(number)
            if number == SIGTSTP, hasProgramEnded { jobControl?.groupWasSuspended(by: number) }
        default:
            // A server tells its workers itself. They would often die of the signal.
            if program.isBehindShell {
                group.signal(number)
            } else if !hasProgramEnded {
                kill(group.leader, number)
            }
        }
    }
}
