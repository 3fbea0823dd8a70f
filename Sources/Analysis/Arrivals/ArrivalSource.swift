/// Gives the arrivals of a trace or of a recording, in order of time.
package protocol ArrivalSource: AnyObject {
    /// Names of the nodes so far, in order of their first arrivals. The array grows while items are read.
    var nodes: [String] { get }
    /// The share that was read so far, 0 ... 1; nil if the length is unknown, as for a pipe.
    var share: Double? { get }
    /// After the last item: until when the nodes were observed, in nanoseconds. Nil if only their arrivals show that.
    var end: Int64? { get }

    /// - Returns: Nil at the end.
    func next() throws(TraceError) -> TraceItem?
}

extension ArrivalSource {
    /// Reads to the end, for callers that need only arrivals. Each row says whether it ends a gap.
    package func forEachArrival(onNote: (TraceNote) -> Void, _ body: (TraceRow) -> Void) throws(TraceError) {
        while let item = try next() {
            switch item {
            case .arrival(let row): body(row)
            case .note(let note): onNote(note)
            case .goodbye, .pause, .resumption, .detectorPause, .downtime: break
            }
        }
    }
}

/// An arrival, or what a recording says about the silences between arrivals. Times are nanoseconds.
///
/// A node is an index into `ArrivalSource.nodes`. Its first item is an arrival.
package enum TraceItem: Hashable, Sendable {
    case arrival(TraceRow)
    case goodbye(TraceRow)
    /// Planned absence of a node.
    case pause(node: Int, until: Int64, reason: String, at: Int64)
    case resumption(node: Int, at: Int64)
    /// The detector was stopped or starved.
    case detectorPause(from: Int64, to: Int64)
    /// Nothing was recorded. Nodes may have to connect again afterwards.
    case downtime(from: Int64, to: Int64)
    indirect case note(TraceNote)
}

/// What was left out of the arrivals, or how they were read, as one sentence for the user.
package struct TraceNote: Hashable, Sendable {
    package var text: String
    /// Whether heartbeats were recorded that cannot be read.
    package var isDamage: Bool
    /// Only the last item of a trace has one.
    package var summary: TraceSummary?

    package init(_ text: String, isDamage: Bool = false) { (self.text, self.isDamage) = (text, isDamage) }

    package init(_ summary: TraceSummary) {
        self.init(summary.title)
        self.summary = summary
    }
}
