import ArgumentParser
import PhiAccrual
import PhiArrivals
import PhiCommandSupport
import Synchronization

/// Prints what was left out of recordings and what is doubtful about traces, and keeps the summaries of traces for the report.
/// Each note is printed once, even if a command reads a file twice.
final class ReadingNotes: Sendable {
    private let printed = Mutex<Set<TraceNote>>([])

    func print(_ note: TraceNote) {
        guard printed.withLock({ $0.insert(note).inserted }) else { return }
        let lines = note.summary.map { summary in summary.warnings.map { "\(summary.file): \($0)" } } ?? [note.text]
        for line in lines {
            if Console.showsProgress { Console.progress("") }
            Console.note("phi: \(line)")
        }
    }

    /// In the order of the names of their files.
    var summaries: [TraceSummary] { printed.withLock { $0.compactMap(\.summary) }.sorted { $0.file < $1.file } }

    /// What was read from each trace.
    var lines: [String] {
        summaries.flatMap { summary in
            let facts = summary.facts.map { $0.name == "rows" ? "rows: \($0.value)" : $0.value }
            let read =
                "Read \(summary.file): " + facts.joined(separator: "; ") + (summary.choice.map { ". \($0)" } ?? "")
            // Phi's own format leaves nothing to guess.
            guard summary.columns != nil else { return [read] }
            return [read] + ReplayedData.rows(of: summary).map { "  \($0.name.padded(to: 16))\($0.value)" }
        }
    }

    /// The JSON object of the results, with the summaries under the key `inputs`.
    func adding(to results: some Encodable) -> some Encodable { WithInputs(results: results, inputs: summaries) }

    /// - Throws: Exit status 1, if the results lack a damaged part of a recording.
    func requireWhole() throws {
        if printed.withLock({ $0.contains(where: \.isDamage) }) { throw ExitCode(1) }
    }
}

private struct WithInputs<Results: Encodable>: Encodable {
    var results: Results
    var inputs: [TraceSummary]

    private enum Keys: CodingKey { case inputs }

    func encode(to encoder: any Encoder) throws {
        try results.encode(to: encoder)
        var object = encoder.container(keyedBy: Keys.self)
        try object.encode(inputs, forKey: .inputs)
    }
}
