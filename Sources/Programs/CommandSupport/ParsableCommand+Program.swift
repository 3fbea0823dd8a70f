import ArgumentParser
import PhiBasics
import PhiChildProcesses
import PhiPlatform

extension ParsableCommand {
    /// Parses the arguments, by default those of the process, and runs the command.
    ///
    /// Exit status 0: done; 1: done, and the answer is no; 2: failed; 64: wrong usage.
    package static func runAsProgram(_ arguments: [String]? = nil) async {
        // The program that reads our output may end first. `Console` handles that where it writes.
        signal(SIGPIPE, SIG_IGN)
        // If our parent process ignored SIGCHLD, we would not learn how a child ended.
        signal(SIGCHLD, SIG_DFL)
        InitProcess.setUpIfCurrent()
        var command: any ParsableCommand
        do {
            command = try parseAsRoot(arguments)
        } catch {
            guard let meant = subcommand(misspelledAs: (arguments ?? Array(CommandLine.arguments.dropFirst())).first)
            else {
                exit(explaining: error)
            }
            exit(explaining: ValidationError("There is no such command. Did you mean '\(meant)'?"))
        }
        type(of: command).warnOfRepeatedOptions(in: arguments ?? CommandLine.arguments)
        do {
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            LogOutput.flush()
        } catch {
            LogOutput.flush()
            // The parser maps unknown errors to status 1 (`.failure`) and its own errors never to 1. So all other
            // errors with status 1 are ours.
            if error is ExitCode || exitCode(for: error) != .failure {
                let type = type(of: command)
                guard exitCode(for: error) == .validationFailure else { exit(explaining: error) }
                // The parser knows only the last part of the command's name here.
                var message = type.fullMessage(for: error)
                for word in ["Usage: ", "See '"] { message = message.replacing(word, with: "\(word)phi ") }
                Console.note(message)
                exit(withError: ExitCode.validationFailure)
            }
            ServiceManager.notify(.status("\(error)"))
            // Also through the queue: a reader that has stalled must not keep this program from ending.
            LogOutput.write("phi: \(error)") {
                "phi: dropped \(counted($0, "log line")), because standard error was not read"
            }
            LogOutput.flush()
            exit(withError: ExitCode(2))
        }
    }

    private static func subcommand(misspelledAs word: String?) -> String? {
        let names = configuration.subcommands.compactMap { $0.configuration.commandName } + ["help"]
        guard let word, !word.hasPrefix("-"), names.count > 1, !names.contains(word) else { return nil }
        return word.nearest(in: names)
    }

    /// The parser's messages repeat arguments, so they go through `Console`, and lose the token of an invitation.
    private static func exit(explaining error: any Error) -> Never {
        let (message, code) = (fullMessage(for: error), exitCode(for: error))
        guard !code.isSuccess, !message.isEmpty else { exit(withError: error) }
        Console.note(message.replacing(/phi1_[\w-]+/, with: "TOKEN"))
        LogOutput.flush()
        exit(withError: code)
    }
}
