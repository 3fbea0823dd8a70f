import HeapModule
import PhiAccrual

/// At most one deadline per key. Equal deadlines come in the order in which they were set.
struct Timers<Key: Hashable & Sendable>: Sendable {
    private struct Entry: Comparable {
        var at: Instant
        var number: Int
        var key: Key

        static func < (a: Entry, b: Entry) -> Bool { (a.at, a.number) < (b.at, b.number) }
    }
    private var entries: [Key: Entry] = [:]
    /// Also has entries that were replaced, but never at its top.
    private var heap = Heap<Entry>()
    private var lastNumber = 0

    var next: Instant? { heap.min?.at }
    var count: Int { entries.count }
    var keys: some Sequence<Key> { entries.keys }
    /// The earliest first.
    var keysInOrder: [Key] { entries.values.sorted().map(\.key) }

    subscript(key: Key) -> Instant? {
        get { entries[key]?.at }
        set {
            guard newValue != entries[key]?.at else { return }
            lastNumber += 1
            let entry = newValue.map { Entry(at: $0, number: lastNumber, key: key) }
            entries[key] = entry
            if let entry { heap.insert(entry) }
            if heap.count > 2 * entries.count + 64 { heap = Heap(entries.values) }
            while let top = heap.min, entries[top.key]?.number != top.number { heap.removeMin() }
        }
    }

    mutating func popDue(at now: Instant) -> Key? {
        guard let top = heap.min, top.at <= now else { return nil }
        self[top.key] = nil
        return top.key
    }
}

func earliest(_ instants: Instant?...) -> Instant? { instants.compactMap { $0 }.min() }
