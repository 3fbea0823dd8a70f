import ArgumentParser
import PhiBasics
import PhiChildProcesses
import PhiPlatform

/// A program with so many commands that its users need help to find one.
package protocol CommandGuide {
    /// Takes the place of the parser's help, which gives every command the same room.
    static var overview: String { get }
    /// The command, with its arguments, that does what this word does in other tools.
    static func command(meantBy word: String) -> String?
    /// What to write instead of an option that other tools have.
    static func advice(onOption option: String) -> String?
}

/// A command that can run a job. Wrong usage must not keep the job from running, or its run from being reported.
package protocol JobCommand {
    var runsJob: Bool { get }
}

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
        let arguments = arguments ?? Array(CommandLine.arguments.dropFirst())
        var command: any ParsableCommand
        do {
            command = try parseAsRoot(arguments)
        } catch {
            for option in arguments.optionNames where message(for: error).contains("Unknown option '\(option)'") {
                if let advice = (self as? any CommandGuide.Type)?.advice(onOption: option) { Console.error(advice) }
            }
            exit(explaining: advice(onCommand: arguments.first).map { ValidationError($0) } ?? error)
        }
        do {
            let mistakes = type(of: command).mistakes(in: arguments)
            if let first = mistakes.first, (command as? any JobCommand)?.runsJob != true {
                throw ValidationError(first)
            }
            for mistake in mistakes { Console.error("\(mistake) (the run counts nevertheless)") }
            for warning in type(of: command).sentences(of: IdleOptions.overridden, on: arguments) {
                Console.warn(warning)
            }
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            if !mistakes.isEmpty { throw ExitCode.validationFailure }
            LogOutput.flush()
        } catch {
            LogOutput.flush()
            if let guide = self as? any CommandGuide.Type, exitCode(for: error).isSuccess,
                fullMessage(for: error) == helpMessage()
            {
                let topic = arguments.first { $0 != "help" }
                return Console.print(advice(onCommand: topic) ?? guide.overview)
            }
            if let help = shortHelp(for: error, after: arguments) { return Console.print(help.text) }
            // The parser maps unknown errors to status 1 (`.failure`) and its own errors never to 1. So all other
            // errors with status 1 are ours.
            if error is ExitCode || exitCode(for: error) != .failure {
                let type = type(of: command)
                guard exitCode(for: error) == .validationFailure, !(error is ExitCode) else { exit(explaining: error) }
                // The parser knows only the last part of the command's name here.
                var message = type.fullMessage(for: error)
                for word in ["Usage: ", "See '"] where type != Self.self {
                    message = message.replacing(word, with: "\(word)phi ")
                }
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

    /// The inputs that the parser accepts, although they cannot have their effect.
    private static func mistakes(in arguments: [String]) -> [String] {
        garbledArguments + repeatedOptions(in: arguments) + sentences(of: IdleOptions.refused, on: arguments)
            + misspeltVariables
    }

    /// Swift replaces bytes that are not UTF-8 with U+FFFD, which would make different names equal.
    private static var garbledArguments: [String] {
        (0..<Int(CommandLine.argc)).dropFirst().compactMap { position in
            guard let bytes = CommandLine.unsafeArgv[position], String(validatingCString: bytes) == nil else {
                return nil
            }
            return "argument \(position) is not UTF-8: save the script as UTF-8, or use a UTF-8 locale"
        }
    }

    private static func sentences(of rules: [IdleOptions], on arguments: [String]) -> [String] {
        rules.flatMap { $0.sentences(of: configuration.commandName ?? "", arguments: arguments) }
    }

    /// Nil unless the error stands for the help that `-h` has asked for.
    private static func shortHelp(for error: any Error, after arguments: [String]) -> ShortHelp? {
        guard exitCode(for: error).isSuccess, arguments.contains("-h"), !arguments.contains("--help") else {
            return nil
        }
        let name = arguments.first { $0 != "help" }
        let command = configuration.subcommands.first { $0.configuration.commandName == name } ?? self
        return ShortHelp(of: command.configuration, whole: fullMessage(for: error))
    }

    /// Nil if the word is a command or an option.
    private static func advice(onCommand word: String?) -> String? {
        let names = configuration.subcommands.compactMap { $0.configuration.commandName } + ["help"]
        guard let word, !word.hasPrefix("-"), names.count > 1, !names.contains(word) else { return nil }
        if let meant = (self as? any CommandGuide.Type)?.command(meantBy: word) {
            return "There is no such command. Use 'phi \(meant)'."
        }
        return word.nearest(in: names).map { "There is no such command. Did you mean '\($0)'?" }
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
