import Platform
import Synchronization

/// Gives the rows of a `TraceReader`, and meanwhile reads the next ones on a second thread.
///
/// A pipe is read row by row instead: its next row may come much later.
package struct TraceReadAhead: ~Copyable {
    /// Names of the nodes in order of first appearance, at least of those in the rows so far.
    package private(set) var nodes: [String] = []
    /// The share of the file that was read so far, 0 ... 1; nil if its length is unknown, as for a pipe.
    package var share: Double? { block.share }

    private let source: BlockSource
    private var work = BackgroundWork(name: "phi-trace")
    private var block = Block()
    private var position = 0  // in `block.rows`

    package init(_ reader: consuming sending TraceReader) { source = BlockSource(reader) }

    /// The same as `TraceReader.next`.
    @inline(__always) package mutating func next() throws(TraceError) -> TraceRow? {
        while position == block.rows.count {
            if let failure = block.failure { throw failure }
            guard !block.isLast else { return nil }
            advance()
        }
        position += 1
        return block.rows[position - 1]
    }

    /// Dequeues the next block, and starts to read the one after it.
    private mutating func advance() {
        work.wait()
        (block, position) = (source.dequeue(), 0)
        nodes += block.newNodes
        guard !block.isLast, block.share != nil else { return }
        work.start { [source] in source.prepare() }
    }
}

private struct Block {
    /// Enough that the start of a thread for each block does not count.
    static let capacity = 16_384

    var rows: [TraceRow] = []
    var newNodes: [String] = []
    var share: Double?
    var isLast = false
    /// It follows the rows.
    var failure: TraceError?

    init() {}
    init(from reader: inout TraceReader) {
        let (known, capacity) = (reader.nodes.count, reader.share == nil ? 1 : Self.capacity)
        rows.reserveCapacity(capacity)
        do {
            while rows.count < capacity, let row = try reader.next() { rows.append(row) }
        } catch {
            failure = error
        }
        (newNodes, share, isLast) = (Array(reader.nodes[known...]), reader.share, rows.count < capacity)
    }
}

private final class BlockSource: Sendable {
    private let reader: Mutex<TraceReader>
    private let prepared = Mutex<Block?>(nil)

    init(_ reader: consuming sending TraceReader) { self.reader = Mutex(reader) }

    func prepare() {
        let block = read()
        prepared.withLock { $0 = block }
    }
    func dequeue() -> Block { prepared.withLock { $0.take() } ?? read() }
    private func read() -> Block { reader.withLock { Block(from: &$0) } }
}
