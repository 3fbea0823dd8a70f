import PhiPlatform

/// Runs one program in place of this process: passes signals on, shares the terminal, and waits for its whole process group.
///
/// The program also ends if this process is killed. A process has at most one supervisor, which owns its signals.
package struct Supervisor: Sendable {
    package enum Event: Hashable, Sendable {
        /// The program has succeeded, or has ended because it was asked to stop. Either this or `failed` comes, once.
        case finished
        /// The program ends because it was asked to stop. This comes before `finished`.
        case interrupted(bySigterm: Bool)
        /// The program has failed. Other processes of its group may still run.
        case failed(reason: String)
        /// The program has ended by itself, and other processes of its group do not follow.
        case waitingForGroup
        /// The stop timeout has passed, and the group got SIGKILL.
        case killed(after: Duration)
        /// The last event: the group is gone. The status is the program's, or 0 if the signal of a requested stop ended it.
        case ended(status: Int32)
    }

    private let signals: SignalQueue
    private let isHangUpIgnored: Bool

    /// Traps the signals. Those that arrive before `start` reach the program when it has started.
    package init() throws(CannotRun) {
        signals = try SignalQueue()
        isHangUpIgnored = isIgnored(signal: SIGHUP)
        for number in [SIGTERM, SIGINT, SIGCHLD, SIGCONT] + Program.forwardedSignals.values {
            // Under nohup, the program must inherit that SIGHUP is ignored.
            if number != SIGHUP || !isHangUpIgnored { signals.trap(number) }
        }
    }

    /// Starts the program. Call it once.
    /// - Parameters:
    ///   - stopTimeout: Time from a requested stop, or from the program's end, to SIGKILL; nil: no limit.
    ///   - isMeantToEnd: If it is not, any end may be its answer to a stop that has reached it first, and so is reported 100 ms later.
    package func start(_ program: Program, stopTimeout: Duration?, isMeantToEnd: Bool = true, output: OutputTail? = nil)
        throws(CannotRun)
        -> AsyncStream<Event>
    {
        // The kernel ends all other processes together with process 1.
        let groupGuard = InitProcess.isCurrent ? nil : try GroupGuard(stopTimeout: stopTimeout)
        // A group is not empty while it has a zombie, and process 1 of a container may never reap one.
        becomeSubreaper()
        ChildTable.reapOrphans()
        let group: ProcessGroup
        do {
            group = ProcessGroup(
                leader: try startGroupLeader(
                    program.arguments, output: output?.output, errors: output?.errors, inheritsFiles: true))
        } catch {
            groupGuard?.dismiss()
            throw error
        }
        groupGuard?.watch(group)
        signals.trap(SIGHUP)

        let (events, continuation) = AsyncStream<Event>.makeStream()
        let (thread, code) = SystemThread.start(name: "phi-supervise") { [signals] in
            var run = SupervisorRun(
                program, in: group, signals: signals, stopTimeout: stopTimeout, isMeantToEnd: isMeantToEnd
            ) {
                continuation.yield($0)
            }
            let status = run.supervise()
            groupGuard?.dismiss()
            continuation.yield(.ended(status: status))
            continuation.finish()
        }
        guard let thread else {
            group.signal(SIGKILL)
            _ = ChildTable.reap(group.leader)
            groupGuard?.dismiss()
            throw CannotRun(path: program.arguments[0], code: code)
        }
        thread.detach()
        return events
    }

    /// Asks the program to stop, as SIGTERM to this process does.
    package func stop() { SignalQueue.enqueue(SupervisorRun.ownRequest) }
}
