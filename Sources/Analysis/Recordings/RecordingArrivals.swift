import PhiAccrual
import PhiArrivals

/// The arrivals in a recording, for other detectors than the recorded one. `GapFinder` decides what they are.
///
/// Notes report each damaged part, and at the end the silences that are no gaps.
package final class RecordingArrivals: ArrivalSource {
    private let path: String
    private var reader: RecordingReader
    private var finder: GapFinder
    private var items: [TraceItem] = []
    private var position = 0  // in `items`
    private var isDamaged = false
    private var isAtEnd = false

    package var nodes: [String] { finder.names }
    package var share: Double? { reader.share }
    package var end: Int64? { finder.latest?.nanoseconds }

    package init(path: String) throws(RecordingError) {
        // Listed once: a detector may add files meanwhile.
        let files = try RecordingReader.files([path])
        let names = try TraceExport.names(in: RecordingReader(files))
        let reader = try RecordingReader(files)
        self.path = path
        self.finder = GapFinder(names: names)
        self.reader = reader
    }

    /// - Throws: Also at the end of a recording without heartbeats.
    package func next() throws(TraceError) -> TraceItem? {
        while position == items.count {
            guard !isAtEnd else { return nil }
            items.removeAll(keepingCapacity: true)
            position = 0
            do throws(RecordingError) { try read() } catch { throw TraceError(error) }
        }
        position += 1
        return items[position - 1]
    }

    private func read() throws(RecordingError) {
        guard let item = try reader.next() else { return try finish() }
        switch item {
        case .beginning(let header, let checkpoint):
            do { finder.begin(header, try CheckpointSummary(checkpoint, after: header), into: &items) } catch {
                throw RecordingError(path: reader.path, reason: "\(error)")
            }
        case .input(let input): finder.apply(input, into: &items)
        case .damage(let damage):
            isDamaged = isDamaged || !damage.isTorn
            items.append(.note(TraceNote("\(damage)", isDamage: !damage.isTorn)))
        case .names, .clock: break
        }
    }

    private func finish() throws(RecordingError) {
        guard !finder.names.isEmpty else {
            let advice = isDamaged ? "it is damaged" : "check that nodes send to the detector that records"
            throw RecordingError(path: path, reason: "the recording has no heartbeats: \(advice)")
        }
        isAtEnd = true
        let causes = SilenceCause.allCases.compactMap { cause in
            finder.exemptions[cause].map { "\($0) \(cause.phrase)" }
        }
        guard !causes.isEmpty else { return }
        let silences = counted(finder.exemptions.values.reduce(0, +), "silence")
        items.append(
            .note(TraceNote("\(path.escapingControls): left out \(silences): \(causes.joined(separator: ", "))")))
    }
}

extension TraceError {
    package init(_ error: RecordingError) { self.init(file: error.path.escapingControls, reason: error.reason) }
}
