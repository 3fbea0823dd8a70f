extension RandomAccessCollection where Index == Int {
    /// The first index from which on all elements satisfy the predicate; `endIndex` if none does. It bisects.
    @inlinable package func partitioningIndex(where predicate: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = low + (high - low) / 2
            if predicate(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
