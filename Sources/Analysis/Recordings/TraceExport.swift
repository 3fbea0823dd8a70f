import PhiAccrual
import PhiPlainText

/// Exports a recording as a trace: CSV rows `node,seq,sent_ns,arrival_ns`, one per heartbeat, in order of arrival.
///
/// The trace format carries less than a recording:
/// - `seq` continues across restarts of a node, since a trace has no incarnations, and beyond 2³². Heartbeats of a
///   stale incarnation are left out.
/// - A node has the same name in all rows. Without a known name, it is the key in 16 hexadecimal digits.
/// - `sent_ns` is empty: the sender's clock is another one than the detector's, and a delay between them would mean nothing.
/// - Inputs other than heartbeats are left out: pauses, policies, and periods when the observer was not listening.
///
/// Arrivals are Unix nanoseconds. The wall-clock offset of the first file applies to all following files, as long as
/// the monotonic clock did not restart.
package struct TraceExport: Sendable {
    package static let header = "node,seq,sent_ns,arrival_ns\n"

    private struct Node {
        var name: String  // as a cell
        var incarnation: UInt32
        var sequence: UInt32
        var number: Int64
    }
    private let names: [NodeKey: String]
    private var nodes: [NodeKey: Node] = [:]
    private var wallOffset: Int64?  // ns
    private var lastInstant = Instant(nanoseconds: .min)
    private var lastArrival = Int64.min  // Unix ns

    /// - Parameter names: Names of the nodes, as found by `names(in:)`.
    package init(names: [NodeKey: String]) { self.names = names }

    /// All node names of a recording, read to its end. The first name of a key applies.
    package static func names(in reader: consuming RecordingReader) throws(RecordingError) -> [NodeKey: String] {
        var names: [NodeKey: String] = [:]
        func learn(_ identity: NodeIdentity, _ key: NodeKey) {
            if names[key] == nil { names[key] = identity.description }
        }
        while let part = try reader.next() {
            switch part {
            case .names(let known): for name in known { learn(name.identity, name.key) }
            case .input(.announcement(let identity, let key, _)): learn(identity, key)
            case .input(.expectation(let identity, let key, _, _)): learn(identity, key)
            default: break
            }
        }
        return names
    }

    /// The rows of the next item of the recording, each with its line end; empty for items without heartbeats.
    ///
    /// - Throws: If time runs backwards, for example because files are not in the order in which they were written.
    package mutating func rows(of part: RecordingItem) throws(InvalidExport) -> String {
        switch part {
        case .beginning(let header, _):
            // The monotonic clock only runs backwards when the machine restarted.
            if wallOffset == nil || header.start < lastInstant {
                wallOffset = header.createdAt.subtractingSaturated(header.start.nanoseconds)
            }
            return ""
        case .input(.heartbeats(let heartbeats, let now)):
            let arrival = now.nanoseconds.addingSaturated(wallOffset ?? 0)
            guard arrival >= lastArrival else {
                throw InvalidExport(
                    reason: "must be given in the order in which they were written, but an arrival at \(arrival) ns "
                        + "follows one at \(lastArrival) ns")
            }
            (lastInstant, lastArrival) = (now, arrival)
            var rows = ""
            for heartbeat in heartbeats where heartbeat.report != .failed {
                guard let (name, number) = place(heartbeat) else { continue }
                rows += "\(name),\(number),,\(arrival)\n"
            }
            return rows
        default: return ""
        }
    }

    /// The name of a heartbeat's node and the number of the heartbeat within that node; nil for a stale incarnation.
    private mutating func place(_ heartbeat: Heartbeat) -> (name: String, number: Int64)? {
        var node =
            nodes[heartbeat.key]
            ?? Node(
                name: CSVCell.written(names[heartbeat.key] ?? heartbeat.key.description),
                incarnation: heartbeat.incarnation,
                sequence: heartbeat.sequence, number: Int64(heartbeat.sequence))
        defer { nodes[heartbeat.key] = node }
        if heartbeat.incarnation != node.incarnation {
            guard heartbeat.isOfLaterStart(than: node.incarnation) else { return nil }
            (node.incarnation, node.sequence) = (heartbeat.incarnation, heartbeat.sequence)
            node.number = node.number.addingSaturated(1)
            return (node.name, node.number)
        }
        let ahead = Int64(Int32(bitPattern: heartbeat.sequence &- node.sequence))
        let number = node.number.addingSaturated(ahead)
        if ahead > 0 { (node.sequence, node.number) = (heartbeat.sequence, number) }
        return (node.name, number)
    }
}

/// Why recordings cannot be exported as a trace.
package struct InvalidExport: Error, Hashable, Sendable, CustomStringConvertible {
    package let reason: String
    package var description: String { "the recordings \(reason)" }
}
