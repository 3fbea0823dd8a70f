/// Rows that were read ahead, with a link from each to the next one of its node.
struct RowQueue {
    /// A node's next rows are looked for among this many.
    static let capacity = 1 << 18

    private var entries: [(row: RawRow, next: Int)] = []  // next: a position; -1: none
    private var base = 0  // the position of the first entry; positions count all rows that were ever queued
    private var head = 0  // a position
    private var nodes: [(first: Int, last: Int, count: Int)] = []

    @inline(__always) var isEmpty: Bool { head == base + entries.count }
    var isFull: Bool { base + entries.count - head >= Self.capacity }

    func count(of node: Int) -> Int { node < nodes.count ? nodes[node].count : 0 }

    mutating func append(_ row: RawRow) {
        while nodes.count <= row.node { nodes.append((0, 0, 0)) }
        let (position, known) = (base + entries.count, nodes[row.node])
        if known.count > 0 { entries[known.last - base].next = position }
        nodes[row.node] = (known.count > 0 ? known.first : position, position, known.count + 1)
        entries.append((row, -1))
    }

    mutating func removeFirst() -> RawRow {
        let (row, next) = entries[head - base]
        nodes[row.node].first = next
        nodes[row.node].count -= 1
        head += 1
        if (head - base) * 2 >= entries.count {
            entries.removeFirst(head - base)
            base = head
        }
        return row
    }

    /// The first rows of a node, without its failed checks.
    func first(_ limit: Int, of node: Int) -> [RawRow] {
        guard count(of: node) > 0 else { return [] }
        let linked = sequence(first: entries[nodes[node].first - base]) { $0.next < 0 ? nil : entries[$0.next - base] }
        return linked.prefix(limit).map(\.row).filter { !$0.isFailedCheck }
    }
}
