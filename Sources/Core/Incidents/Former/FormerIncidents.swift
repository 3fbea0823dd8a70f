import PhiAccrual
import PhiBinaryCoding

// Version 1 of `SavedIncidents`, which version 0.3 of the program wrote.

extension SavedIncidents {
    static let lossesOfVersion1: [Incident.EndReason] = [.merged, .forgotten]
}

extension BinaryReader {
    /// - Parameter time: The present. That version has only the time that was left of a pause.
    mutating func nodeOfVersion1(at time: Timestamp) throws(CorruptData) -> SavedIncidents.Node {
        var node = SavedIncidents.Node(verdict: try verdict())
        if try bool() {
            let end = Timestamp(unixNanoseconds: time.unixNanoseconds.addingSaturated(try integer()))
            node.pause = Incident.Pause(until: end, reason: "")
        }
        if try bool() { _ = try integer(Int64.self) }  // how long it was still to be kept without a verdict
        guard try bool() else { return node }
        // An unstable node: the count and the span of its restarts, and of its suspicions.
        for _ in 0..<2 {
            node.failures = max(node.failures, Flapping.minFailures, try tally())
            _ = try integer(Int64.self)
        }
        node.longestPhase = Flapping.steadyTimes.upperBound
        return node
    }
}

extension NodeTroubles {
    /// That version kept a node that was down in its incident of unstable nodes too.
    mutating func removeFormerDuplicates() {
        for slot in outages.table.causes.keys { unstable.remove(slot, .merged, in: fleet) }
    }
}
