/// A binary heap of instants, the earliest first. At equal instants the lower entry comes first, so the order does not
/// depend on the order of insertion.
struct InstantHeap: Sendable {
    struct Element: Sendable {
        var instant: Int64
        var entry: Int
        func precedes(_ other: Element) -> Bool { (instant, entry) < (other.instant, other.entry) }
    }
    private var elements: [Element] = []

    var first: Element? { elements.first }
    var count: Int { elements.count }

    mutating func insert(_ element: Element) {
        elements.append(element)
        var child = elements.count - 1
        while child > 0, element.precedes(elements[(child - 1) / 2]) {
            elements.swapAt(child, (child - 1) / 2)
            child = (child - 1) / 2
        }
    }

    /// Removes the entries from this one on.
    mutating func removeAll(from entry: Int) {
        guard elements.contains(where: { $0.entry >= entry }) else { return }
        let others = elements.filter { $0.entry < entry }
        elements = []
        for element in others { insert(element) }
    }

    mutating func removeFirst() {
        guard let last = elements.popLast(), !elements.isEmpty else { return }
        elements[0] = last
        var parent = 0
        while true {
            var least = parent
            for child in (2 * parent + 1)...(2 * parent + 2) where child < elements.count {
                if elements[child].precedes(elements[least]) { least = child }
            }
            guard least != parent else { return }
            elements.swapAt(parent, least)
            parent = least
        }
    }
}
