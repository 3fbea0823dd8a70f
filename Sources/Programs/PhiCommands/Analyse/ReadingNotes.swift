import ArgumentParser
import CommandSupport
import Recordings
import Synchronization
import Traces

/// Prints what was left out of recordings. Each note is printed once, even if a command reads a recording twice.
final class ReadingNotes: Sendable {
    private let printed = Mutex<Set<TraceNote>>([])

    func print(_ note: TraceNote) {
        guard printed.withLock({ $0.insert(note).inserted }) else { return }
        if Console.showsProgress { Console.progress("") }
        Console.note("phi: \(note.text)")
    }

    /// - Throws: Exit status 1, if the results lack a damaged part of a recording.
    func requireWhole() throws {
        if printed.withLock({ $0.contains(where: \.isDamage) }) { throw ExitCode(1) }
    }
}

extension ArrivalFile {
    /// The files of a command line.
    ///
    /// - Throws: If `--unit` applies to none of them.
    static func all(_ paths: [String], unit: TimeUnit?) throws -> [ArrivalFile] {
        let files = paths.map { ArrivalFile($0, columnUnit: unit) }
        guard unit == nil || files.isEmpty || !files.allSatisfy(\.isRecording) else {
            throw ValidationError("--unit cannot be used with a recording: leave it out")
        }
        return files
    }
}
