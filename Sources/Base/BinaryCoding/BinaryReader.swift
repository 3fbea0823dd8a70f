/// Reads what `BinaryWriter` wrote, in the same order.
@usableFromInline package struct BinaryReader: Sendable {
    @usableFromInline let source: ArraySlice<UInt8>
    /// Number of bytes that are read.
    @usableFromInline var position = 0
    /// Version of the layout that the bytes have, which the caller knows. A type reads an earlier layout by it; the
    /// newest unless set.
    @usableFromInline package var layout: UInt32 = .max
    @inlinable package init(_ bytes: some Collection<UInt8>) { source = ArraySlice(bytes) }
    @inlinable package init(_ bytes: ArraySlice<UInt8>) { source = bytes }  // without a copy

    @inlinable package var isAtEnd: Bool { remaining == 0 }
    @inlinable var remaining: Int { source.count - position }

    @inlinable package mutating func integer<Value: FixedWidthInteger>(
        _ type: Value.Type = Value.self
    ) throws(CorruptData) -> Value {
        let size = Value.bitWidth / 8
        guard remaining >= size else { throw CorruptData("it ends too early") }
        var value: Value = 0
        source.withUnsafeBytes { [position] source in
            let bytes = UnsafeRawBufferPointer(rebasing: source[position..<position + size])
            withUnsafeMutableBytes(of: &value) { $0.copyMemory(from: bytes) }
        }
        position += size
        return Value(littleEndian: value)
    }
    /// - Throws: Also if the value is outside `range`.
    @inlinable package mutating func integer<Value: FixedWidthInteger>(
        _ type: Value.Type = Value.self, in range: ClosedRange<Value>
    ) throws(CorruptData) -> Value {
        let value = try integer(type)
        guard range.contains(value) else { throw CorruptData(value, outside: range) }
        return value
    }
    /// - Throws: Also for NaN and infinities.
    @inlinable package mutating func float() throws(CorruptData) -> Float {
        let value = Float(bitPattern: try integer())
        guard value.isFinite else { throw CorruptData("a number in it is infinite or NaN") }
        return value
    }
    @inlinable package mutating func double() throws(CorruptData) -> Double {
        let value = Double(bitPattern: try integer())
        guard value.isFinite else { throw CorruptData("a number in it is infinite or NaN") }
        return value
    }
    @inlinable package mutating func float(in range: ClosedRange<Float>) throws(CorruptData) -> Float {
        let value = try float()
        guard range.contains(value) else { throw CorruptData(value, outside: range) }
        return value
    }
    @inlinable package mutating func double(in range: ClosedRange<Double>) throws(CorruptData) -> Double {
        let value = try double()
        guard range.contains(value) else { throw CorruptData(value, outside: range) }
        return value
    }
    /// A finite number that is at least 0.
    @inlinable package mutating func magnitude() throws(CorruptData) -> Float {
        try float(in: 0 ... .greatestFiniteMagnitude)
    }
    /// A running count. It is far enough below the end of the range that further counting never overflows.
    @inlinable package mutating func tally() throws(CorruptData) -> Int { try integer(in: 0...(.max / 2)) }
    /// The number of elements that follow, each of at least `size` bytes.
    /// - Throws: If there are fewer bytes: a number alone must not cause a large allocation.
    @inlinable package mutating func count(ofBytes size: Int) throws(CorruptData) -> Int {
        let count = Int(try integer(UInt32.self))
        guard count <= remaining / size else {
            throw CorruptData("it ends too early: a list in it has fewer than its \(count) elements")
        }
        return count
    }
    @inlinable package mutating func bool() throws(CorruptData) -> Bool { try integer(UInt8.self, in: 0...1) == 1 }
    @inlinable package mutating func bytes() throws(CorruptData) -> ArraySlice<UInt8> {
        let count = Int(try integer(UInt32.self))
        guard remaining >= count else { throw CorruptData("it ends too early") }
        defer { position += count }
        return source.dropFirst(position).prefix(count)
    }
    @inlinable package mutating func text() throws(CorruptData) -> String {
        guard let text = try bytes().withUnsafeBufferPointer({ String(validating: $0, as: UTF8.self) }) else {
            throw CorruptData("a string in it is not valid UTF-8")
        }
        return text
    }
    @inlinable package mutating func optional<Value>(
        _ body: (inout BinaryReader) throws(CorruptData) -> Value
    ) throws(CorruptData) -> Value? {
        try bool() ? try body(&self) : nil
    }
    package mutating func state<State: BinaryCodable>(_ type: State.Type = State.self) throws(CorruptData)
        -> State
    {
        try State(from: &self)
    }
}

extension BinaryReader {
    /// A time above zero, in nanoseconds.
    package mutating func optionalTime() throws(CorruptData) -> Int64? {
        try optional { reader throws(CorruptData) in try reader.integer(in: 1...Int64.max) }
    }
}
