extension Sequence where Element: Comparable {
    /// The middle element in order, or the higher of the two middle ones; nil if there is none.
    @inlinable package var median: Element? {
        let ascending = sorted()
        return ascending.isEmpty ? nil : ascending[ascending.count / 2]
    }
}
