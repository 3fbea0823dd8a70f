import PhiArrivals
import PhiBasics

/// Watches the times of a file, in its own order, for what cannot be meant. `checkPace` judges the sorted result.
struct Plausibility {
    /// Steps in one direction, from an arrival of a node to its next one in the file.
    private struct Steps {
        var count = 0
        var sum = 0.0  // ns
        var longest: (length: Double, line: Int) = (0, 0)

        @inline(__always) mutating func add(_ length: Double, in line: Int) {
            count += 1
            sum += length
            if length > longest.length { longest = (length, line) }
        }
        var mean: Double { sum / Double(max(1, count)) }
    }

    private(set) var rows = 0
    private var last: [Int64] = []  // ns, by node
    private var latest: Int64 = 0  // ns, of the row before
    private var sum = 0.0  // ns, of all arrivals
    private var forwards = Steps()
    private var backwards = Steps()
    private var hasFractions = false  // of seconds

    /// - Parameter node: New nodes get the next index.
    @inline(__always) mutating func note(_ arrival: Int64, of node: Int, in line: Int) {
        rows += 1
        latest = arrival
        sum += Double(arrival)
        guard node < last.count else { return last.append(arrival) }
        let before = last[node]
        last[node] = arrival
        if arrival > before {
            forwards.add(Double(UInt64(truncatingIfNeeded: arrival &- before)), in: line)
        } else if arrival < before {
            backwards.add(Double(UInt64(truncatingIfNeeded: before &- arrival)), in: line)
        }
        if !hasFractions, arrival % 1_000_000_000 != 0 { hasFractions = true }
    }

    var nodeCount: Int { last.count }

    /// Whether it is the sum of all arrivals so far, in the digits that a spreadsheet keeps.
    func isSum(_ arrival: Int64) -> Bool {
        rows >= 10 && sum > 1.5 * abs(Double(latest)) && abs(Double(arrival) - sum) <= sum * 1e-9
    }

    func isFractionOfLast(_ arrival: Int64) -> Bool {
        rows > 0 && backwards.count == 0 && arrival >= 0 && arrival < latest / 5
    }

    /// Adds warnings to the summary.
    ///
    /// - Parameter isOwnFormat: Such a file says what it means. Only one without arrivals is refused.
    func check(_ summary: inout TraceSummary, isUnitAssumed: Bool, isOwnFormat: Bool) throws(TraceError) {
        guard rows > 0 else {
            let advice = summary.columns?.status.map {
                " (by the column \(quoted($0)); --status-column none keeps them)"
            }
            let cause = summary.droppedRows.map { ", and dropped: \($0)" + (advice ?? "") } ?? ""
            throw TraceError("the file has no heartbeats: read as \(summary.title)\(cause)")
        }
        let gaps = rows - last.count
        let steps = forwards.count + backwards.count
        guard gaps < 3 || steps * 100 > gaps || isOwnFormat else {
            throw TraceError(
                "the interval is 0, because \(gaps - steps) of \(rows) heartbeats have the same time as the one before of their node: "
                    + "the times may be rounded to too few digits, or the columns wrong (--time-column, --node-column)")
        }
        let (usual, other) = forwards.count >= backwards.count ? (forwards, backwards) : (backwards, forwards)
        if other.count > 0, other.count * 4 <= usual.count, other.longest.length > 5 * usual.mean {
            summary.remarks.append(
                "the times of a node jump by \((other.longest.length / 1e9).formattedDuration) against the order of the file "
                    + "in line \(other.longest.line), and the rows were sorted: if a clock was set back or started again, "
                    + "split the file there; for summer time, use --timezone")
        }
        // Counters of milliseconds are whole numbers.
        if isUnitAssumed, usual.mean >= (hasFractions ? 95e9 : 9.5e9) {
            summary.remarks.append(
                "the times name no unit and were read as seconds, which gives an interval of "
                    + "\((usual.mean / 1e9).formattedDuration): if that is wrong, use --unit")
        }
    }
}
