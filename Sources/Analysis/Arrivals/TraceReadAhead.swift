import PhiPlatform
import Synchronization

/// Gives the items of a source, and meanwhile reads the next ones on a second thread.
package struct TraceReadAhead: ~Copyable {
    /// Names of the nodes in order of first appearance, at least of those in the items so far.
    package private(set) var nodes: [String] = []
    /// The share of the file that was read so far, 0 ... 1; nil if its length is unknown, as for a pipe.
    package var share: Double? { block.share }
    /// The same as `ArrivalSource.end`.
    package var end: Int64? { block.end }

    private let source: BlockSource
    private var work = BackgroundWork(name: "phi-trace")
    private var block = Block()
    private var position = 0  // in `block.items`

    package init(_ reader: sending any ArrivalSource) { source = BlockSource(reader) }

    /// The same as `ArrivalSource.next`.
    @inline(__always) package mutating func next() throws(TraceError) -> TraceItem? {
        while position == block.items.count {
            if let failure = block.failure { throw failure }
            guard !block.isLast else { return nil }
            advance()
        }
        position += 1
        return block.items[position - 1]
    }

    /// Dequeues the next block, and starts to read the one after it.
    private mutating func advance() {
        work.wait()
        (block, position) = (source.dequeue(), 0)
        nodes += block.newNodes
        guard !block.isLast else { return }
        work.start { [source] in source.prepare() }
    }
}

private struct Block {
    /// Enough that the start of a thread for each block does not count.
    static let capacity = 16_384

    var items: [TraceItem] = []
    var newNodes: [String] = []
    var share: Double?
    var end: Int64?
    var isLast = false
    /// It follows the items.
    var failure: TraceError?

    init() {}
    init(from reader: any ArrivalSource) {
        let (known, capacity) = (reader.nodes.count, Self.capacity)
        items.reserveCapacity(capacity)
        do {
            while items.count < capacity, let item = try reader.next() { items.append(item) }
        } catch {
            failure = error
        }
        (newNodes, share, isLast) = (Array(reader.nodes[known...]), reader.share, items.count < capacity)
        end = reader.end
    }
}

private final class BlockSource: Sendable {
    private let reader: Mutex<any ArrivalSource>
    private let prepared = Mutex<Block?>(nil)

    init(_ reader: sending any ArrivalSource) { self.reader = Mutex(reader) }

    func prepare() {
        let block = read()
        prepared.withLock { $0 = block }
    }
    func dequeue() -> Block { prepared.withLock { $0.take() } ?? read() }
    private func read() -> Block { reader.withLock { Block(from: $0) } }
}
