import ArgumentParser
import PhiCommandSupport
import PhiConfiguration

extension InvalidConfiguration {
    /// Prints the problems that `read` finds, and then ends the command with status 2.
    static func reported<Value>(_ read: () throws -> Value) throws -> Value {
        do { return try read() } catch let error as InvalidConfiguration {
            for line in error.lines { Console.note(line) }
            if let first = error.lines.first { ServiceManager.notify(.status(first)) }
            throw ExitCode(2)
        }
    }

    /// One line per problem. Problems in a file begin with its name and the line number, in the format of compilers.
    var lines: [String] {
        problems.map { problem in
            if case .line = problem.location { "\(problem)" } else { "phi: \(problem)" }
        }
    }
}
