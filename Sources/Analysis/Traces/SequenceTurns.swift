/// Continues sequence numbers of 8 or 16 bits where they begin anew.
///
/// A number that falls by more than half of a range that all numbers so far fit in has turned over. One that falls by less is
/// out of order.
struct SequenceTurns {
    private struct Node {
        var newest: Int64
        var turns: Int64 = 0  // added to each number
        var range: Int64 = 0  // 256 or 65,536 once it turned over
    }
    private var nodes: [Node] = []

    /// - Parameter node: New nodes get the next index.
    @inline(__always) mutating func number(_ number: Int64, of node: Int) -> Int64 {
        guard node < nodes.count else {
            nodes.append(Node(newest: number))
            return number
        }
        if number >= nodes[node].newest, nodes[node].range == 0 {
            nodes[node].newest = number
            return number
        }
        return unusual(number, of: node)
    }

    private mutating func unusual(_ number: Int64, of node: Int) -> Int64 {
        var known = nodes[node]
        let newest = known.newest
        if known.range == 0, number >= 0, newest < 65_536 {
            let range: Int64 = newest < 256 ? 256 : 65_536
            if newest - number > range / 2 { known.range = range }
        }
        defer { nodes[node] = known }
        guard known.range > 0, (0..<known.range).contains(number) else {
            known.newest = max(newest, number)
            return number.addingReportingOverflow(known.turns).partialValue
        }
        if newest - number > known.range / 2 {
            (known.newest, known.turns) = (number, known.turns + known.range)
        } else if number - newest > known.range / 2, known.turns > 0 {
            return number + known.turns - known.range  // from before the turn
        } else {
            known.newest = max(newest, number)
        }
        return number + known.turns
    }
}
