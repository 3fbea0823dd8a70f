/// An array whose elements can be packed while they are rarely needed. Packing changes no value.
///
/// The other elements lie side by side in *rows*, in any order. So their memory follows their own number, and not that of all elements.
struct PackableArray<Element: Sendable>: Sendable {
    private static var noRow: Int32 { -1 }

    private(set) var rows: [Element] = []
    /// By row.
    private var indexOfRow: [Int32] = []
    /// By index.
    private var rowOfIndex: [Int32] = []
    /// By index; nil for an element that has a row.
    private var packed: [PackedValue<Element>?] = []

    var count: Int { rowOfIndex.count }

    /// A copy of the element, which stays packed if it is.
    subscript(index: Int) -> Element { packed[index]?.unpacked ?? rows[Int(rowOfIndex[index])] }

    /// The same without a copy, unless the element is packed.
    @inline(always) func withElement<Result>(_ index: Int, _ body: (borrowing Element) -> Result) -> Result {
        let row = rowOfIndex[index]
        return row == Self.noRow ? body(self[index]) : body(rows[Int(row)])
    }

    @inline(always) subscript(row row: Int) -> Element {
        _read { yield rows[row] }
        _modify { yield &rows[row] }
    }

    @inline(always) func prefetch(_ index: Int) { rows.prefetch(Int(rowOfIndex[index])) }

    mutating func append(_ element: Element) {
        packed.append(nil)
        rowOfIndex.appendForRandomAccess(Self.noRow)
        addRow(element, of: count - 1)
    }

    /// - Returns: The element's row, which is valid until any element is packed or removed.
    @inline(always) mutating func unpack(_ index: Int) -> Int {
        if rowOfIndex[index] == Self.noRow { restoreRow(of: index) }
        return Int(rowOfIndex[index])
    }

    /// It has no effect if the element is packed, or cannot be.
    mutating func pack(_ index: Int) {
        guard rowOfIndex[index] != Self.noRow, let value = PackedValue(self[index]) else { return }
        packed[index] = value
        removeRow(of: index)
    }

    /// Removes the elements from this one on, and gives their memory back.
    mutating func release(from end: Int) {
        for index in (min(end, count)..<count).reversed() where rowOfIndex[index] != Self.noRow { removeRow(of: index) }
        rowOfIndex.release(from: end)
        packed.release(from: end)
    }

    @inline(never) private mutating func restoreRow(of index: Int) {
        addRow(self[index], of: index)
        packed[index] = nil
    }

    private mutating func addRow(_ element: Element, of index: Int) {
        rowOfIndex[index] = Int32(rows.count)
        rows.appendForRandomAccess(element)
        indexOfRow.append(Int32(index))
    }

    /// The last row takes its place.
    private mutating func removeRow(of index: Int) {
        let row = Int(rowOfIndex[index])
        rows.swapAt(row, rows.count - 1)
        indexOfRow.swapAt(row, rows.count - 1)
        rowOfIndex[Int(indexOfRow[row])] = Int32(row)
        rowOfIndex[index] = Self.noRow
        rows.removeLast()
        indexOfRow.removeLast()
        guard rows.capacity > 2 * rows.count + 64 else { return }
        var smaller = [Element](reservingForRandomAccess: rows.count + rows.count / 4)
        smaller += rows
        rows = smaller
    }
}

/// The memory of a value without its words that are zero. Most of a model's histogram is.
private struct PackedValue<Value>: Sendable {
    private typealias Word = UInt32
    private static var wordCount: Int { MemoryLayout<Value>.stride / MemoryLayout<Word>.size }

    /// For each 32 words of the value: a word whose bits say which of them are not zero, and then those.
    private let words: [Word]

    /// Nil if the value has references, which a copy of its memory would not keep alive.
    init?(_ value: Value) {
        guard _isPOD(Value.self), MemoryLayout<Value>.stride.isMultiple(of: MemoryLayout<Word>.size) else { return nil }
        var all = [Word](repeating: 0, count: Self.wordCount)
        all.withUnsafeMutableBytes { $0.storeBytes(of: value, as: Value.self) }
        var words: [Word] = []
        words.reserveCapacity(all.count { $0 != 0 } + (all.count + Word.bitWidth - 1) / Word.bitWidth)
        var mask = 0
        for (place, word) in all.enumerated() {
            if place.isMultiple(of: Word.bitWidth) {
                mask = words.count
                words.append(0)
            }
            guard word != 0 else { continue }
            words[mask] |= 1 << (place % Word.bitWidth)
            words.append(word)
        }
        self.words = words
    }

    var unpacked: Value {
        var all = [Word](repeating: 0, count: Self.wordCount)
        var rest = words[...]
        var mask: Word = 0
        for place in all.indices {
            if place.isMultiple(of: Word.bitWidth) { mask = rest.removeFirst() }
            if mask >> (place % Word.bitWidth) & 1 == 1 { all[place] = rest.removeFirst() }
        }
        return all.withUnsafeBytes { $0.loadUnaligned(as: Value.self) }
    }
}
