import Dispatch
import PhiBasics
import PhiPlatform
import Synchronization

/// A program that runs once per input, with a time limit.
///
/// Foundation's `Process` does not fit for three reasons. Signals that we ignore, as we must on some systems while they
/// are trapped, stay ignored in the command, so it could not be terminated. A command that does not read its input
/// would kill us with SIGPIPE. And by the time we signal its process group, the identifier could belong to another
/// process.
package struct TimedCommand: Sendable {
    /// The program, which is looked up in PATH, and its arguments.
    package let arguments: [String]
    /// Maximum run time.
    package let timeLimit: Duration
    /// Whether it is only asked whether something works. Then it is killed at its time limit, with all processes that it left, and its
    /// output is discarded. Otherwise it first receives SIGTERM, and its output goes to our standard error.
    package let isProbe: Bool
    /// The names of our environment variables that it does not inherit.
    package var hiddenVariables: Set<String> = []
    /// Time from SIGTERM to SIGKILL.
    private static let grace: Duration = .seconds(2)
    /// A hundred years: timers accept no more than three.
    private static let maxTimeLimit: Duration = .seconds(3_155_760_000)

    package init(_ arguments: [String], timeLimit: Duration, isProbe: Bool = false) {
        (self.arguments, self.timeLimit, self.isProbe) = (arguments, timeLimit, isProbe)
    }
    /// A line for the shell.
    package init(line: String, timeLimit: Duration) { self.init(["/bin/sh", "-c", line], timeLimit: timeLimit) }

    package enum Ending: Hashable, Sendable, CustomStringConvertible {
        case exited(Int32)
        case killed(signal: Int32)
        case overtime(Duration)
        case notStarted(reason: String)

        package var isGood: Bool { self == .exited(0) }
        package var description: String {
            switch self {
            case .exited(let status): "ended with exit status \(status)"
            case .killed(let signal): "was killed by signal \(signal)"
            case .overtime(let limit):
                "exceeded its time limit of \(limit.nanoseconds.seconds.formattedDuration) and was killed"
            case .notStarted(let reason): "could not be started: \(reason)"
            }
        }
    }

    /// Runs the command once, and returns when it has ended.
    /// - Parameters:
    ///   - input: The command's standard input. The command may ignore it.
    ///   - environment: Variables in addition to our own environment.
    ///   - group: Can end the command before its time.
    ///   - output: Receives its output in place of our standard error.
    package func run(
        input: [UInt8] = [], environment: [String: String] = [:], in group: RunningCommands? = nil,
        output: CommandOutput? = nil
    ) -> Ending {
        let process: CommandProcess
        do throws(CannotRun) {
            process = try (group ?? RunningCommands()).start { () throws(CannotRun) in
                CommandProcess(try start(input, environment, output), isProbe: isProbe)
            }
        } catch {
            return .notStarted(reason: error.reason)
        }
        defer { group?.remove(process) }
        let timer = DispatchSource.makeTimerSource()
        timer.setEventHandler { process.press() }
        timer.schedule(
            deadline: .now() + .nanoseconds(Int(min(timeLimit, Self.maxTimeLimit).nanoseconds)),
            repeating: .nanoseconds(Int(Self.grace.nanoseconds)))
        timer.resume()
        defer { timer.cancel() }
        let (status, wasSignalled) = process.waitForEnd()
        output?.drain()
        // A probe may have succeeded just before.
        if wasSignalled, !isProbe || status != .exited(0) { return .overtime(timeLimit) }
        return switch status {
        case .exited(let code): .exited(code)
        case .killed(let signal): .killed(signal: signal)
        }
    }

    /// Held from the creation of a pipe until no other command can inherit it. A command that reads its input to the
    /// end would otherwise wait for the other processes that have the pipe open.
    private static let starting = Mutex(())

    private func start(_ input: [UInt8], _ environment: [String: String], _ output: CommandOutput?) throws(CannotRun)
        -> pid_t
    {
        try Self.starting.withLock { _ throws(CannotRun) in
            let inputEnd = try readingEnd(of: input)
            defer { close(inputEnd) }
            let nothing = isProbe ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1
            defer { if nothing >= 0 { close(nothing) } }
            return try startGroupLeader(
                arguments, adding: environment, hiding: hiddenVariables, input: inputEnd,
                output: nothing >= 0 ? nothing : output?.descriptor ?? STDERR_FILENO)
        }
    }

    /// The read end of a pipe with `bytes`. A thread writes what does not fit at once: a file would need a writable folder with room.
    private func readingEnd(of bytes: [UInt8]) throws(CannotRun) -> Int32 {
        let ends = try PipeEnds()
        _ = fcntl(ends.writing, F_SETFL, O_NONBLOCK)
        let rest = Array(bytes.dropFirst(max(0, write(ends.writing, bytes, bytes.count))))
        guard !rest.isEmpty else {
            close(ends.writing)
            return ends.reading
        }
        let (thread, code) = SystemThread.start(name: "phi-input") {
            // The command need not read its input.
            var signals = sigset_t()
            sigemptyset(&signals)
            sigaddset(&signals, SIGPIPE)
            pthread_sigmask(SIG_BLOCK, &signals, nil)
            _ = writeAll(rest, to: ends.writing)
            close(ends.writing)
        }
        guard let thread else {
            close(ends.reading)
            close(ends.writing)
            throw CannotRun(path: arguments.first ?? "", code: code)
        }
        thread.detach()
        return ends.reading
    }
}

/// The commands that a program has started and that have not ended.
package final class RunningCommands: Sendable {
    private struct State {
        var processes: [ObjectIdentifier: CommandProcess] = [:]
        var hasEnded = false
    }
    private let state = Mutex(State())
    package init() {}

    /// Ends all of them, as at their time limits. No further one starts.
    package func endAll() {
        let processes = state.withLock { state in
            state.hasEnded = true
            return Array(state.processes.values)
        }
        for process in processes { process.press() }
    }

    fileprivate func start(
        _ start: () throws(CannotRun) -> CommandProcess
    ) throws(CannotRun) -> CommandProcess {
        try state.withLock { state throws(CannotRun) in
            guard !state.hasEnded else { throw CannotRun(path: "", reason: "this program ends") }
            let process = try start()
            state.processes[ObjectIdentifier(process)] = process
            return process
        }
    }
    fileprivate func remove(_ process: CommandProcess) {
        state.withLock { $0.processes[ObjectIdentifier(process)] = nil }
    }
}

/// A started program and its child processes.
private final class CommandProcess: Sendable {
    private let identifier: pid_t
    private let isProbe: Bool
    private enum State { case running, asked, over }
    private let state = Mutex(State.running)

    init(_ identifier: pid_t, isProbe: Bool) { (self.identifier, self.isProbe) = (identifier, isProbe) }

    /// Sends SIGTERM to the process group; on later calls, and for probes, SIGKILL.
    func press() {
        state.withLock { state in
            guard state != .over else { return }
            kill(-identifier, state == .running && !isProbe ? SIGTERM : SIGKILL)
            state = .asked
        }
    }

    /// - Returns: How the program ended, and whether the process group was signalled before the end.
    func waitForEnd() -> (status: ExitStatus, wasSignalled: Bool) {
        // Wait without reaping first: the identifier stays reserved until the process is reaped, so no other process is
        // signalled.
        var end = siginfo_t()
        while waitid(P_PID, id_t(identifier), &end, WEXITED | WNOWAIT) < 0, errno == EINTR {}
        let wasSignalled = state.withLock { state in
            defer { state = .over }
            if state == .asked || isProbe { kill(-identifier, SIGKILL) }  // processes that outlived the program
            return state == .asked
        }
        return (ChildTable.reap(identifier), wasSignalled)
    }
}
